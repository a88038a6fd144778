package server

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/forward"
	"github.com/redraftdb/redraft/server/internal/errs"
)

// startInContainer starts a leader in a large, empty container. fill makes the container full.
func startInContainer(t testing.TB, root string) (n *node, fill func()) {
	const limit = 40 << 30
	if err := os.CopyFS(root, containerWith(limit, 0)); err != nil {
		t.Fatal(err)
	}
	n = startWith(t, Options{Config: config.New(), systemRoot: os.DirFS(root)}, fsm.NewestLevel)
	n.srv.Attach(n.cluster)
	n.srv.Ready()
	return n, func() {
		if err := os.WriteFile(filepath.Join(root, "cg", "memory.stat"), fmt.Appendln(nil, "anon", limit), 0o600); err != nil {
			t.Fatal(err)
		}
		time.Sleep(1500 * time.Millisecond)
	}
}

// TestShortBuffersNeedMemory: in a container that is about to be killed, many clients cannot take more memory even in small amounts. It is
// not parallel, because the server sets the soft memory limit of the process.
func TestShortBuffersNeedMemory(t *testing.T) {
	root := t.TempDir()
	simulate(t, func(t testing.TB) {
		n, fill := startInContainer(t, root)
		long := strings.Repeat("x", 30_000)
		n.dial().expect("set k "+long, "+OK")
		remote := n.follower().dial()
		clients := make([]*client, 20)
		for i := range clients {
			clients[i] = n.dial()
		}
		fill()
		expect := func(what, got, want string) {
			t.Helper()
			if !strings.Contains(got, want) {
				t.Errorf("%s: got %.100s, want %s", what, got, want)
			}
		}
		const starved = "needs more memory than this node has free"
		expect("a request", clients[1].do("exists "+long), starved)
		expect("a reply", clients[2].do("get k"), errs.RepliesWithoutMemory)
		expect("a forwarded write", remote.do("set k "+long), starved)
		expect("a forwarded delete", remote.do("del "+long), ":0")
		clients[3].expect("multi", "+OK")
		last := "+QUEUED"
		for i := 0; i < 200 && last == "+QUEUED"; i++ {
			last = clients[3].do("exists k")
		}
		expect("a queue", last, "OOM")
		expect("a connection", n.dial().read(), "OOM")

		// What needs no more memory still works.
		clients[4].expect("strlen k", ":30000")
		clients[4].expect("del k", ":1")
	})
}

// TestQueueOfReadsNeedsMemory: the queue of a transaction counts in a sharded cluster too. It is not parallel, because the server sets the
// soft memory limit of the process.
func TestQueueOfReadsNeedsMemory(t *testing.T) {
	simulate(t, func(t testing.TB) {
		n := startWith(t, Options{Config: config.New(), systemRoot: containerWith(40<<30, 40<<30)}, fsm.NewestLevel)
		_, spread := attachThreeGroups(n)
		spread()
		c := n.dial()
		c.expect("multi", "+OK")
		for range 20 {
			if got := c.do("exists " + strings.Repeat("k", 10_000)); got == "-"+errs.RequestWithoutMemory {
				return
			}
		}
		t.Error("the queue has grown to 200 kB")
	})
}

// TestWholeWritesNeedRoom: a long write that is not split into parts needs room for its copies on all members.
func TestWholeWritesNeedRoom(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		c := startWithRoom(t, 6<<20).dial()
		c.expect("config set max-upload-bytes 1mb", "+OK")
		c.write(request("set", "k", strings.Repeat("x", 4<<20)))
		if got := c.read(); !strings.HasPrefix(got, "-"+errs.OOM) {
			t.Errorf("got %.100s", got)
		}
		c.write(request("set", "k", strings.Repeat("x", 3<<19)))
		c.expectReplies("+OK")
	})
}

// TestClaimIndexHasRoom: the container keeps room for the index that XREADGROUP with CLAIM may build. It is not parallel, because the
// server sets the soft memory limit of the process.
func TestClaimIndexHasRoom(t *testing.T) {
	root := t.TempDir()
	simulate(t, func(t testing.TB) {
		n, _ := startInContainer(t, root)
		c := n.dial()
		c.expect("xgroup create s g 0 mkstream", "+OK")
		c.expect(`eval "for i = 1, 1000 do redis.call('xadd', 's', i, 'f', 'v') end return 1" 0`, ":1")
		c.do("xreadgroup group g a streams s >")
		if got := n.srv.groups.LatentMemory(); got != 40*1000 {
			t.Errorf("%d bytes are kept for the index", got)
		}
		c.do("xreadgroup group g b count 1 claim 0 streams s >")
		if got := n.srv.groups.LatentMemory(); got != 0 {
			t.Errorf("%d bytes are kept although the index exists", got)
		}
	})
}

// TestLongAnswersNeedRoom: the leader does not send long replies to a member that may lack the memory. The client still gets them.
func TestLongAnswersNeedRoom(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := startWithRoom(t, 2<<20)
		c, long := n.follower().dial(), strings.Repeat("x", 200_000)
		c.expect("set k "+long, "+OK")
		frame := forward.Frame{Node: "n2", Client: 1, Protocol: 2, ACLIndex: math.MaxInt32,
			Items: [][]byte{logitem.Append(nil, 0, [][]byte{[]byte("getex"), []byte("k")})}}
		if answer := n.srv.HandleForward(t.Context(), 0, "n2", frame.Append(nil)); answer != nil {
			t.Errorf("the answer has %d bytes", len(answer))
		}
		c.expect("getdel k", long)
	})
}
