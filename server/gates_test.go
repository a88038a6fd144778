package server

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server/consistency"
	"github.com/redraftdb/redraft/server/internal/errs"
)

func TestErrorTexts(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		c := start(t).dial()
		for _, step := range []struct{ line, want string }{
			{"FOO bar baz", "-ERR unknown command 'FOO', with args beginning with: 'bar' 'baz' "},
			{"foo", "-ERR unknown command 'foo', with args beginning with: "},
			{"redraft.digest", "-ERR unknown command 'redraft.digest', with args beginning with: "},
			{"config foo", "-ERR unknown subcommand 'foo'. Try CONFIG HELP."},
			{"config", "-ERR wrong number of arguments for 'config' command"},
			{"config get", "-ERR wrong number of arguments for 'config|get' command"},
			{"client id x", "-ERR wrong number of arguments for 'client|id' command"},
			{"get", "-ERR wrong number of arguments for 'get' command"},
			{"auth a", "-" + errs.NoPassword},
			{"auth a b", "-" + errs.WrongPass},
			{"auth default whatever", "+OK"},
			{"auth a b c", "-ERR syntax error"},
			{"hello a", "-" + errs.Protover},
			{"hello 4", "-" + errs.NoProto},
			{"hello 3 setname", "-ERR Syntax error in HELLO option 'setname'"},
			{"hello 3 auth a", "-ERR Syntax error in HELLO option 'auth'"},
			{`hello 3 setname "a b"`, "-" + errs.ClientName},
			{"hello", "[server redis version 7.0.15 proto :2 id :1 mode standalone role master modules []]"},
			{"hello 3 setname me", "{server redis version 7.0.15 proto :3 id :1 mode standalone role master modules []}"},
			{"client getname", "me"},
			{"hello 2", "[server redis version 7.0.15 proto :2 id :1 mode standalone role master modules []]"},
			{"select a", "-ERR value is not an integer or out of range"},
			{"select 99", "-ERR DB index is out of range"},
			{"select 3", "+OK"},
			{"set k v", "+OK"},
			{"reset", "+RESET"},
			{"get k", "(nil)"},
			{"client getname", "(nil)"},
			{"echo x", "x"},
			{"ping x", "x"},
			{"debug sleep 0", "-" + errs.Debug},
			{"debug nonsense", "-" + errs.Debug},
			{"function flush", "+OK"},
			{"function flush async", "+OK"},
			{"function flush foo", "-ERR FUNCTION FLUSH only supports SYNC|ASYNC option"},
			{"function flush async sync", "-ERR unknown subcommand or wrong number of arguments for 'flush'. Try FUNCTION HELP."},
			{"readonly", "+OK"},
			{"shutdown abort", "-ERR No shutdown in progress."},
			{"shutdown foo", "-ERR syntax error"},
			{"bgsave foo", "-ERR syntax error"},
			{"wait 0 0", ":0"},
			{"wait 1 x", "-ERR timeout is not an integer or out of range"},
			{"wait 1 -1", "-ERR timeout is negative"},
			{"wait 1 5", ":0"},
			{"raft consistency", "linearizable"},
			{"raft consistency bounded:20", "+OK"},
			{"raft consistency", "bounded:20"},
			{"raft consistency sometimes", "-ERR " + consistency.ErrLevel.Error()},
			{"command getkeys mset a 1 b 2", "[a b]"},
			{"command getkeys foo a", "-ERR Invalid command specified"},
			{"command getkeys ping x", "-ERR The command has no key arguments"},
			{"command getkeysandflags set a b", "[[a [+OW +update]]]"},
			{"command info nosuch", "[(nil)]"},
			{"command list filterby pattern config|*", "[config|get config|set config|resetstat config|rewrite config|help]"},
			{"command list filterby foo bar", "-ERR syntax error"},
			{"command docs nosuch", "[]"},
			{"quit", "+OK"},
		} {
			c.expect(step.line, step.want)
		}
		c.expectClosed()
	})
}

func TestAuthentication(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		before := n.dial()
		before.expect("config set requirepass sesame", "+OK")
		before.expect("set a 1", "+OK") // clients that are connected already remain authenticated
		c := n.dial()
		for _, step := range []struct{ line, want string }{
			{"ping", "-" + errs.NoAuth},
			{"foo", "-ERR unknown command 'foo', with args beginning with: "},
			{"get", "-ERR wrong number of arguments for 'get' command"},
			{"get a", "-" + errs.NoAuth},
			{"hello", "-" + errs.HelloNoAuth},
			{"hello 3", "-" + errs.HelloNoAuth},
			{"hello 3 auth default wrong", "-" + errs.WrongPass},
			{"auth wrong", "-" + errs.WrongPass},
			{"auth other sesame", "-" + errs.WrongPass},
			{"auth sesame", "+OK"},
			{"get a", "1"},
			{"reset", "+RESET"},
			{"get a", "-" + errs.NoAuth},
			{"auth default sesame", "+OK"},
			{"config get requirepass", "[requirepass sesame]"},
			{"reset", "+RESET"},
		} {
			c.expect(step.line, step.want)
		}
		before.expect(`config set requirepass ""`, "+OK")
		c.expect("get a", "1")
	})
}

func TestLoading(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := startLoading(t)
		c := n.dial()
		c.expect("get a", "-"+errs.Loading)
		c.expect("ping", "-"+errs.Loading)
		c.expect("echo x", "x")
		if got := c.do("info replication"); got == "" {
			t.Error("no answer to INFO")
		}
		c.expect("role", "[slave ? :0 connect :0]")
		c.expect("raft members", "-"+errs.NotJoined)
		c.expect("config set requirepass x", "-"+errs.NotJoined)
		c.expect("bgsave", "-"+errs.Loading)
		if f := c.info("persistence"); f["loading"] != "1" || f["rdb_last_bgsave_time_sec"] != "-1" {
			t.Errorf("INFO of a node that has not joined: %v", f)
		}
	})
}

// startBehind starts a node that has loaded its data from disk, and has not caught up with the cluster. There is no leader.
func startBehind(t testing.TB, settings ...string) *node {
	n := startLoading(t, settings...)
	n.cluster.applyItems(itemOfLine("set a old"))
	n.cluster.follows.Store(true)
	n.cluster.changeStatus(func(s *Status) { s.State, s.LeaderID, s.Joined = "follower", "", false })
	n.srv.Attach(n.cluster)
	return n
}

// TestStartWithoutALeader: a node that has not caught up, and knows no leader, must answer stale reads. It must refuse all other
// commands after request-timeout.
func TestStartWithoutALeader(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := startBehind(t, "request-timeout", "10")
		c := n.dial()
		for _, step := range []struct{ line, want string }{
			{"ping", "+PONG"},
			{"get a", "-" + errs.NoLeader},
			{"set a 1", "-" + errs.NoLeader},
			{"raft remove n2", "-" + errs.NoLeader},
			{"raft digest", "-" + errs.NoLeader},
			{"config set requirepass x", "-" + errs.NoLeader},
			{"bgsave", "-" + errs.NoLeader},
			{"role", fmt.Sprintf("[slave ? :0 connect :%d]", n.applied())},
			{"raft consistency stale", "+OK"},
			{"get a", "old"},
			{"set a 1", "-" + errs.NoLeader},
			{"raft consistency linearizable", "+OK"},
			{"get a", "-" + errs.NoLeader},
		} {
			c.expect(step.line, step.want)
		}
		f := c.info("all")
		if f["loading"] != "0" || f["raft_joined"] != "0" || f["role"] != "slave" || f["master_link_status"] != "down" {
			t.Errorf("INFO of a node without a leader: %v", f)
		}
		startBehind(t, "read-consistency", "stale").dial().expect("get a", "old")
	})
}

// TestStartWithALeader: if there is a leader, commands must wait until the node has caught up, but not longer than
// request-timeout.
func TestStartWithALeader(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := startBehind(t, "request-timeout", "10")
		n.cluster.changeStatus(func(s *Status) { s.LeaderID = "n1" })
		c := n.dial()
		c.expect("get a", "-"+errs.CatchingUp)
		c.expect("set a 1", "-"+errs.CatchingUp)
		c.send("get a", "set b 1", "get b")
		awaitArrival()
		n.cluster.follows.Store(false)
		n.cluster.changeStatus(func(s *Status) { s.State, s.Joined = "leader", true })
		n.srv.Ready()
		c.expectReplies("old", "+OK", "1")
	})
}

// TestStartWithoutAPassword: clients connect before the node has applied all of its log, and the log contains changes of the
// password. The last password counts: a client must have authenticated with it when the node has caught up.
func TestStartWithoutAPassword(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := startBehind(t)
		n.cluster.changeStatus(func(s *Status) { s.LeaderID = "n1" })
		early, waits, sets := n.dial(), n.dial(), n.dial()
		early.expect("ping", "+PONG")
		waits.send("set a 1")
		sets.send("config set requirepass mine")
		awaitArrival() // until the commands wait for Ready
		n.replayPassword("former")
		former, right := n.dial(), n.dial()
		early.expect("ping", "-"+errs.NoAuth)
		former.expect("auth former", "+OK")
		right.expect("auth former", "+OK")
		former.expect("ping", "+PONG")
		n.replayPassword("sesame")
		former.expect("ping", "-"+errs.NoAuth)
		right.expect("auth sesame", "+OK")
		n.srv.Ready()
		for _, c := range []*client{waits, sets} {
			if got := c.read(); got != "-"+errs.NoAuth {
				t.Errorf("a command that waited got %q, want errNoAuth", got)
			}
		}
		early.expect("ping", "-"+errs.NoAuth)
		former.expect("ping", "-"+errs.NoAuth)
		right.expect("ping", "+PONG")
		n.replayPassword("later")
		right.expect("ping", "+PONG") // after that, authenticated clients remain so, as in Redis
	})
}

func TestDebug(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		c := start(t, "enable-debug-command", "local").dial()
		c.expect("debug sleep 0.01", "+OK")
		c.expect("debug sleep", "-ERR unknown subcommand or wrong number of arguments for 'sleep'. Try DEBUG HELP.")
		c.expect("debug error 'OOPS it broke'", "-OOPS it broke")
		c.expect("debug digest", "+0000000000000000000000000000000000000000")
		c.expect("debug protocol map", "[:0 :0 :1 :1 :2 :0]")
		c.expect("debug protocol push", "-ERR RESP2 is not supported by this command")
		c.expect("debug protocol attrib", "Some real reply following the attribute")
		c.expect("set a 1", "+OK")
		if one := c.do("debug digest"); one == "+0000000000000000000000000000000000000000" {
			t.Error("DEBUG DIGEST is the same with and without data")
		}
	})
}

func TestDebugAttribute(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		c := start(t, "enable-debug-command", "local").dial()
		c.do("hello 3")
		c.send("debug protocol attrib", "ping")
		const want = "|1\r\n$14\r\nkey-popularity\r\n*2\r\n$7\r\nkey:123\r\n:90\r\n$39\r\nSome real reply following the attribute\r\n+PONG\r\n"
		got := make([]byte, len(want))
		if _, err := io.ReadFull(c.in, got); err != nil || string(got) != want {
			t.Errorf("the reply with an attribute is %q, %v", got, err)
		}
	})
}

// TestCommandLevel: a command is unknown until the cluster has reached the feature level that introduces it.
func TestCommandLevel(t *testing.T) {
	// Not parallel: it changes the declaration of GETDEL, which all servers share.
	simulate(t, func(t testing.TB) {
		for line, unknown := range map[string]string{
			"GETDEL k":      "ERR unknown command 'GETDEL', with args beginning with: 'k' ",
			"OBJECT FREQ k": "ERR unknown subcommand 'FREQ'. Try OBJECT HELP.",
			"CLIENT ID":     "", // runs on one node
		} {
			ask := func(level uint64, ready bool) (refusal string) {
				n, l := startLoading(t), listenLocal(t)
				spec, _ := commandTable(n.srv).Lookup(bytes.Fields([]byte(line)))
				declared := spec.Level
				defer func() { spec.Level = declared }()
				spec.Level = level
				n.srv.Attach(n.cluster)
				if ready {
					n.srv.Ready()
				}
				n.srv.Serve(l) // its goroutine begins after the change of the table
				if text, refused := strings.CutPrefix(dialAddr(t, l.Addr().String()).do(line), "-"); refused {
					return text
				}
				return ""
			}
			for level, want := range map[uint64]string{fsm.NewestLevel: "", fsm.NewestLevel + 1: unknown} {
				if got := ask(level, true); got != want {
					t.Errorf("%s, introduced at level %d, with the cluster at %d: %q", line, level, fsm.NewestLevel, got)
				}
			}
			if got := ask(fsm.NewestLevel+1, false); unknown != "" && got != errs.Loading {
				t.Errorf("%s, on a node that loads and may have an old level: %q, want %q", line, got, errs.Loading)
			}
		}
	})
}

// TestGatesInARun: the later calls of a run skip some gates, but none that could refuse them.
func TestGatesInARun(t *testing.T) {
	t.Parallel()
	c := start(t, "cluster-enabled", "yes").dial()
	c.expect("acl setuser reader on nopass +get +auth ~a", "+OK")
	for _, pipeline := range [][]struct{ line, want string }{
		{{"get a", "nil"}, {"get a b", "-ERR wrong number of arguments"}, {"get a", "nil"}},
		{{"exists a a", ":0"}, {"exists a b", "-CROSSSLOT"}, {"exists a a", ":0"}},
		{{"get b", "nil"}, {"auth reader x", "+OK"}, {"get b", "-NOPERM"}, {"get a", "nil"}, {"get b", "-NOPERM"}},
	} {
		var lines []string
		for _, step := range pipeline {
			lines = append(lines, step.line)
		}
		c.send(lines...)
		for _, step := range pipeline {
			if got := c.read(); !strings.Contains(got, step.want) {
				t.Errorf("%q in %q: got %s, want %s", step.line, lines, got, step.want)
			}
		}
	}
}
