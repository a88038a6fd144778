package joining

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redraftdb/redraft/cluster/link"
	"github.com/redraftdb/redraft/cluster/memnet"
	"github.com/redraftdb/redraft/server/node/internal/setup"
	"github.com/redraftdb/redraft/server/resp/client"
)

// TestSetupAdvice: each reason why a node cannot join must name what to change, and where.
func TestSetupAdvice(t *testing.T) {
	const file, remote = "/etc/redraft/6379.conf", "10.0.0.1:6379"
	closed := fmt.Errorf("%w; %w", errNoClusterPort, syscall.ECONNREFUSED)
	for _, c := range []struct {
		own  string
		err  error
		want string
	}{
		{"10.0.0.2", syscall.ECONNREFUSED, "start it with the lines `bind 0.0.0.0` and `cluster-secret SECRET`"},
		{"10.0.0.2", errors.Join(client.Error("NOAUTH"), link.ErrSecret), "put the line `cluster-secret SECRET` into " + file},
		{"10.0.0.2", errors.Join(client.Error("DENIED"), closed), "the first address in its `bind`"},
		{"10.0.0.2", errLoopbackMember, "the first address in its `bind`"},
		{"10.0.0.2", ErrOwnAddress, "without replicaof"},
		{"127.0.0.1", link.ErrSecret, "put the line `bind 0.0.0.0` into " + file},
	} {
		o := &setup.Options{ConfigFile: file, Addresses: setup.Addresses{Advertise: c.own + ":16379"}}
		if got := setupAdvice(o, remote, c.err); !strings.Contains(got, c.want) {
			t.Errorf("%v: the advice is %q, want %q", c.err, got, c.want)
		}
		if noneIsRedraft(errors.Join(&Error{remote, c.err, c.want})) {
			t.Errorf("%v makes the node give up", c.err)
		}
	}
}

// TestAdviceAboutJoiningRedis: whoever starts a node with replicaof and the address of Redis wants to migrate.
func TestAdviceAboutJoiningRedis(t *testing.T) {
	if advice := joinAdvice(client.Error("ERR unknown command 'RAFT'")); !strings.Contains(advice, "send the command REPLICAOF") {
		t.Error(advice)
	}
}

// TestJoinErrorIsStable: the log repeats a reason only if its text changes, so the text must not depend on which target answers first.
func TestJoinErrorIsStable(t *testing.T) {
	find := func(slow string) string {
		j := &joiner{options: &setup.Options{}}
		_, err := j.findAny(t.Context(), []string{"127.0.0.1:1", "127.0.0.1:2"}, func(_ context.Context, addr string) (string, error) {
			if addr == slow {
				time.Sleep(50 * time.Millisecond)
			}
			return "", syscall.ECONNREFUSED
		})
		return err.Error()
	}
	if first, second := find("127.0.0.1:10001"), find("127.0.0.1:10002"); first != second {
		t.Errorf("the errors differ:\n%s\n%s", first, second)
	}
}

// TestDistantMembersAreFound: after all nodes have moved, each has to find the others. If the nearest member always won, two zones would
// never meet. A target that is silent may delay only a few calls.
func TestDistantMembersAreFound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const near, far, late, silent = "127.0.0.1:10001", "127.0.0.1:10002", "127.0.0.1:10003", "127.0.0.1:10004"
		began := time.Now()
		delays := map[string]time.Duration{near: time.Millisecond, far: 2 * time.Second, late: time.Second, silent: time.Hour}
		ask := func(ctx context.Context, addr string) (string, error) {
			if addr == late && time.Since(began) < 15*time.Second {
				return "", syscall.ECONNREFUSED
			}
			select {
			case <-time.After(delays[addr]):
				return strings.Replace(addr, ":1000", ":", 1), nil
			case <-ctx.Done():
				return "", ctx.Err()
			}
		}
		j := &joiner{options: &setup.Options{}}
		j.options.Network = memnet.New().Host("joiner")
		found, slowCalls := map[string]bool{}, 0
		for time.Since(began) < 40*time.Second {
			called := time.Now()
			addr, err := j.findAny(t.Context(), []string{"127.0.0.1:1", "127.0.0.1:2", "127.0.0.1:3", "127.0.0.1:4"}, ask)
			if err != nil {
				t.Fatal(err)
			}
			found[addr] = true
			if time.Since(called) > delays[near] {
				slowCalls++
				if called.Sub(began) < slowTargetInterval {
					t.Errorf("a call after %v has not returned the nearest member at once", called.Sub(began))
				}
			}
			time.Sleep(200 * time.Millisecond)
		}
		if len(found) != 3 || slowCalls > 9 {
			t.Errorf("found %v, with %d slow calls", found, slowCalls)
		}
	})
}

func TestNodeNames(t *testing.T) {
	lookup := func(_ context.Context, _, host string) (ips []netip.Addr, err error) {
		for _, text := range map[string][]string{"all": {"10.0.0.2", "::ffff:10.0.0.1", "fd00::1"}, "six": {"fd00::2"}, "one": {"10.0.0.1"}}[host] {
			ips = append(ips, netip.MustParseAddr(text))
		}
		if ips == nil {
			err = errors.New("no such host")
		}
		return ips, err
	}
	for _, test := range []struct {
		join, own string
		raftPort  int64
		want      string
		fails     bool
	}{
		{join: "all:6379", own: "pod:16379", want: "10.0.0.1:16379 10.0.0.2:16379"},
		{join: "all:6379", own: "[fd00::1]:16379", want: "[fd00::1]:16379"},
		{join: "six:6379,one:7000", own: "10.0.0.1:17000", want: "10.0.0.1:17000 [fd00::2]:16379"},
		{join: "all:6379,one:6379", raftPort: 9, want: "10.0.0.1:9 10.0.0.2:9"},
		{join: "one:6379,missing:6379", want: "10.0.0.1:16379", fails: true},
	} {
		names := joinResolver{targets: strings.Split(test.join, ","), raftPort: test.raftPort, own: test.own, lookup: lookup}
		got, err := names.clusterAddresses(context.Background())
		if strings.Join(got, " ") != test.want || (err != nil) != test.fails {
			t.Errorf("%+v: got %q and %v", test, got, err)
		}
	}
}
