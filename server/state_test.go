package server

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/internal/errs"
)

// lagBehind lets a follower catch up. From then on it applies entries only while a read waits for them.
func (n *node) lagBehind() {
	n.cluster.catchUp()
	n.cluster.applier.set(func(a *testApplier) { a.held = true })
}

// TestFollowersAnswerWithNewState: a command at a follower must show what was changed before, through whichever node and connection.
func TestFollowersAnswerWithNewState(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		for _, through := range []string{"the leader", "the same follower"} {
			n := start(t)
			f := n.follower()
			f.lagBehind()
			change, ask := n.dial(), f.dial()
			if through != "the leader" {
				change = f.dial()
			}
			for _, c := range []struct{ change, ask, want string }{
				{"set a 1", "get a", "1"},
				{"config set maxmemory 111mb", "config get maxmemory", "[maxmemory 116391936]"},
				{"config set maxmemory 0", "info memory", "maxmemory:0\r\n"},
				{"function load '#!lua name=lib\nredis.register_function(\"f\", function() return 1 end)'", "function stats", "libraries_count :1"},
				{"select 3", "ping", "PONG"},
				{"set b 1", "info keyspace", "db3:keys=1"},
				{"acl setuser u on >first +ping", "auth u first", "OK"},
				{"acl setuser u +get ~b", "get b", "(nil)"},
				{"acl setuser u -get +auth", "get b", "NOPERM this user has no permissions to run the 'get' command"},
				{"acl setuser u +set", "set b 2", "OK"},
				{"config set requirepass secret", "auth secret", "OK"},
				{"acl setuser v on nopass", "client kill user v", ":0"},
			} {
				if got := change.do(c.change); strings.HasPrefix(got, "-") {
					t.Fatalf("%s: %s", c.change, got)
				}
				if got := ask.do(c.ask); !strings.Contains(got, c.want) {
					t.Errorf("%q through %s, then %q at the follower: got %s, want %s", c.change, through, c.ask, got, c.want)
				}
			}
		}
	})
}

// TestSessionLevelCoversNode: at the level session, a read must see the writes of all clients of the node, and wait only if one of
// them may be missing.
func TestSessionLevelCoversNode(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		f := n.follower()
		f.lagBehind()
		writes, reads := f.dial(), f.dial()
		reads.expect("raft consistency session", "+OK")
		writes.expect("ping", "+PONG")
		waits := f.cluster.recordWaits() // after those of the new connections
		var want []string
		for _, value := range []string{"1", "2"} {
			writes.expect("set a "+value, "+OK")
			want = append(want, fmt.Sprint("WaitApplied ", n.applied()))
			reads.expect("get a", value)
		}
		n.dial().expect("set a 3", "+OK")
		reads.expect("get a", "2")
		if got := waits(); !slices.Equal(got, want) {
			t.Errorf("the reads waited with %q, want %q", got, want)
		}
	})
}

// TestLevelDoesNotWeaken: a client that was connected to a leader must go on with linearizable reads when that node follows.
func TestLevelDoesNotWeaken(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t, "read-consistency", "stale")
		before := n.dial()
		before.expect("ping", "+PONG")
		idle := n.dial()
		redistest.Eventually(t, "the session of the idle client", func() bool { return clientCount(n.srv) == 2 })
		n.cluster.follows.Store(true)
		after := n.dial()
		for _, c := range []struct {
			name   string
			client *client
			want   string
		}{
			{"a client that was connected before", before, "linearizable"},
			{"one that has sent nothing before", idle, "linearizable"},
			{"one that has connected since", after, "stale"},
		} {
			if got := c.client.do("raft consistency"); got != c.want {
				t.Errorf("%s reads at the level %s, want %s", c.name, got, c.want)
			}
		}
		waits := n.cluster.recordWaits()
		before.do("get a")
		after.do("get a")
		if got := waits(); len(got) != 1 || got[0] != "WaitLinearizable strict=false" {
			t.Errorf("the reads waited with %q, want once for a linearizable state", got)
		}
		before.expect("raft consistency default", "+OK")
		before.expect("raft consistency", "stale")
		n.cluster.follows.Store(false)
		after.expect("raft consistency", "linearizable")
		n.cluster.follows.Store(true)
		after.expect("raft consistency", "linearizable")
		after.expect("raft consistency session", "+OK")
		after.expect("raft consistency", "session")
	})
}

// TestNewConnectionNeedsNewPassword: a client that connects to a follower after a password was set must not get in without it.
func TestNewConnectionNeedsNewPassword(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		f := n.follower()
		f.lagBehind()
		n.dial().expect("config set requirepass secret", "+OK")
		f.dial().expect("get a", "-"+errs.NoAuth)
	})
}

// TestNewPasswordDoesNotDisturb: a client that has authenticated must not notice that the passwords of its user change.
func TestNewPasswordDoesNotDisturb(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		f := n.follower()
		f.lagBehind()
		c, admin := f.dial(), n.dial()
		c.expect("ping", "+PONG")
		for _, rule := range []string{">first", ">second", "<first"} {
			admin.expect("acl setuser default "+rule, "+OK")
			c.expect("set a 1", "+OK")
		}
	})
}

// TestEmptyTransactionSeesChange: EXEC at a follower must notice the change of a watched key, even if it reads nothing.
func TestEmptyTransactionSeesChange(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		f := n.follower()
		f.lagBehind()
		c := f.dial()
		c.expect("watch a", "+OK")
		n.dial().expect("incr a", ":1")
		c.expect("multi", "+OK")
		c.expect("exec", "(nil)")
	})
}

// TestMonitorShowsForwardedScript: MONITOR at a follower must show what a script calls, before the client's next command.
func TestMonitorShowsForwardedScript(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		f := n.follower()
		f.lagBehind()
		monitor, c := f.dial(), f.dial()
		monitor.expect("monitor", "+OK")
		c.expect(`eval 'return redis.call("incr", "a")' 0`, ":1")
		c.expect("ping", "+PONG")
		for _, want := range []string{`"eval"`, `lua] "incr" "a"`, `"ping"`} {
			if got := monitor.read(); !strings.Contains(got, want) {
				t.Fatalf("MONITOR shows %s, want %s", got, want)
			}
		}
	})
}
