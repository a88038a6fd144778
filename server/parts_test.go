package server

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/internal/errs"
)

const smallItems = "1048576" // the least value of max-item-bytes

var largeValue = strings.Repeat("0123456789", 350_000)

// largeRestore returns a RESTORE of largeValue to the key k, as it is sent. It needs four parts.
func largeRestore(t testing.TB) string {
	if restore := knownRestore.Load(); restore != nil {
		return *restore
	}
	c := start(t).dial()
	c.write(request("set", "k", largeValue))
	c.expectReplies("+OK")
	restore := request("restore", "k", "0", c.do("dump k"))
	knownRestore.Store(&restore)
	return restore
}

// knownRestore is the result of largeRestore, once a test has computed it.
var knownRestore atomic.Pointer[string]

// startIntercepted starts a server that calls before with the number of each proposal, from 1. If that returns an error, the proposal
// fails with it. apply applies the items nevertheless.
func startIntercepted(t testing.TB, before func(n *node, proposal int, apply func()) error) *node {
	n := start(t, "max-item-bytes", smallItems)
	var count atomic.Int32
	n.cluster.onPropose(func(ctx context.Context, _ int, items [][]byte) error {
		ctx.Done() // other sessions get their turns
		return before(n, int(count.Add(1)), func() { n.cluster.applyItems(items...) })
	})
	return n
}

func TestRestoreInParts(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		restore := largeRestore(t)
		leader := start(t, "max-item-bytes", smallItems)
		entries := leader.cluster.recordEntries()
		f := leader.follower("max-item-bytes", smallItems)
		for _, n := range []*node{leader, f} {
			c := n.dial()
			c.write(request("select", "3"), request("set", "k", "old"), restore, request("del", "k"), restore, request("append", "k", "x"))
			c.expectReplies("+OK", "+OK", "-BUSYKEY Target key name already exists.", ":1", "+OK", ":3500001")
			if c.do("get k") != largeValue+"x" {
				t.Error("the value has changed")
			}
			c.write(request("del", "k"), request("client", "reply", "skip"), restore, request("strlen", "k"))
			c.expectReplies(":1", ":3500000")
			c.write(request("multi"), restore, request("exec"), strings.Replace(restore, "01234", "43210", 1))
			c.expectReplies("+OK", "+QUEUED", "[-BUSYKEY Target key name already exists.]", "-BUSYKEY Target key name already exists.")
			c.write(request("del", "k"), strings.Replace(restore, "01234", "43210", 1))
			c.expectReplies(":1", "-ERR DUMP payload version or checksum are wrong")
		}
		for _, items := range entries() {
			if size := len(items[0]); size > 1<<20 {
				t.Errorf("an item has %d bytes", size)
			}
		}
		c := f.dial()
		c.write(request("config", "set", "replica-writes", "readonly"), restore)
		c.expectReplies("+OK", "-"+errs.ReadOnly)
		if due := leader.cluster.m.Due(); due != 0 {
			t.Error("an upload is left")
		}
	})
}

func TestRestoreInPartsNeedsLevel(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		c := config.New()
		if err := c.Set("max-item-bytes", smallItems); err != nil {
			t.Fatal(err)
		}
		n := startAtLevel(t, c, fsm.LevelMigration-1)
		n.srv.Attach(n.cluster)
		n.srv.Ready()
		client := n.dial()
		client.write(largeRestore(t))
		client.expectReplies("-" + errs.ItemLength)
	})
}

// TestPartsSurviveLeaderChanges: proposals are refused, or end with an unknown outcome. The client must not notice.
func TestPartsSurviveLeaderChanges(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := startIntercepted(t, func(_ *node, proposal int, apply func()) error {
			switch proposal {
			case 2:
				apply()
				return &clusterError{unknown: true}
			case 4:
				return &clusterError{unknown: true}
			case 6, 9: // the ninth is the last item
				return &clusterError{}
			}
			return nil
		})
		c := n.dial()
		c.write(largeRestore(t), request("strlen", "k"))
		c.expectReplies("+OK", ":3500000")
	})
}

// TestPartsAreRefused: something changes after the first parts. The write must not be applied, and its parts must be dropped.
func TestPartsAreRefused(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		restore := largeRestore(t)
		for want, change := range map[string]func(n *node, admin *client){
			errs.DisksFull: func(n *node, _ *client) { n.cluster.full.Store(true) },
			errs.OOM: func(n *node, admin *client) {
				admin.expect(fmt.Sprint("config set maxmemory ", admin.infoNumber("memory", "used_memory_startup")+1<<20), "+OK")
			},
			errs.Rights: func(_ *node, admin *client) { admin.expect("acl setuser default -restore", "+OK") },
		} {
			reached, changed := make(chan struct{}), make(chan struct{})
			n := startIntercepted(t, func(_ *node, proposal int, _ func()) error {
				if proposal == 2 {
					close(reached)
					<-changed
				}
				return nil
			})
			c, admin := n.dial(), n.dial()
			c.write(restore)
			<-reached
			admin.expect("exists k", ":0")
			change(n, admin)
			close(changed)
			c.expectReplies("-" + want)
			admin.expect("exists k", ":0")
			if used := n.cluster.m.Used(); used != 0 {
				t.Errorf("after %s, %d bytes are used", want, used)
			}
		}
	})
}

// TestRestoreInPartsInvalidates: clients that cache the key are told, but not the author if it has NOLOOP.
func TestRestoreInPartsInvalidates(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t, "max-item-bytes", smallItems)
		author, other := n.dial(), n.dial()
		for _, c := range []*client{author, other} {
			c.do("hello 3")
			c.expect("client tracking on noloop", "+OK")
			c.expect("exists k", ":0")
		}
		author.write(largeRestore(t), request("ping"))
		author.expectReplies("+OK", "+PONG")
		if got := other.read(); !strings.Contains(got, "invalidate [k]") {
			t.Errorf("the other client got %s", got)
		}
	})
}
