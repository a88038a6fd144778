package server

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/internal/errs"
)

// replayPassword applies an entry that sets requirepass.
func (n *node) replayPassword(word string) {
	n.replay(fsm.SetParameters(fsm.Setting{Name: fsm.ParamRequirePass, Value: word}))
}

// replay applies an entry with one item, as a node does that catches up.
func (n *node) replay(item []byte) { n.cluster.applyItems(item) }

// TestShortStart: clients that connect during a short start must get the replies of a node that is ready.
func TestShortStart(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := startLoading(t)
		setStartWait(n.srv, time.Minute)
		known, stranger := n.dial(), n.dial()
		known.send("auth sesame", "set a 1")
		stranger.send("config get masterauth")
		redistest.Eventually(t, "two sessions", func() bool { return clientCount(n.srv) == 2 })
		_ = known.conn.SetReadDeadline(time.Now().Add(50 * time.Millisecond))
		if early, err := known.in.Peek(1); err == nil {
			t.Fatalf("a reply before the node is ready begins with %q", early)
		}
		_ = known.conn.SetReadDeadline(time.Now().Add(time.Minute))
		n.replayPassword("sesame")
		n.srv.Attach(n.cluster)
		n.srv.Ready()
		known.expectReplies("+OK", "+OK")
		stranger.expectReplies("-" + errs.NoAuth)
	})
}

// TestConfiguredUsersDuringStart: a node that does not know the users of its cluster yet must use those of its configuration.
func TestConfiguredUsersDuringStart(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		for name, value := range map[string]string{"requirepass": "sesame", "user": "default on >sesame +@all"} {
			n := startBehind(t, name, value)
			c := n.dial()
			c.expect("config set protected-mode no", "-"+errs.NoAuth)
			c.expect("auth wrong", "-"+errs.WrongPass)
			c.expect("auth sesame", "+OK")
			c.expect("ping", "+PONG")
			if text := n.remoteRefusal(); text != "" {
				t.Errorf("with %s, a remote client got %q, want no error", name, text)
			}
			n.replayPassword("newer")
			c.expect("ping", "-"+errs.NoAuth)
		}
		if text := startLoading(t).remoteRefusal(); text != errs.Loading {
			t.Errorf("a node that cannot know yet whether there is a password answers %q, want errLoading", text)
		}
	})
}

// TestPasswordDuringLongStart: a password that the node is about to learn must not be called wrong.
func TestPasswordDuringLongStart(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		startLoading(t).dial().expect("auth sesame", "-"+errs.Loading)
		n := startBehind(t)
		n.cluster.changeStatus(func(s *Status) { s.LeaderID = "n1" })
		right, wrong := n.dial(), n.dial()
		right.send("auth sesame")
		wrong.send("hello 2 auth nobody x")
		awaitArrival() // until the commands wait for Ready
		n.replayPassword("sesame")
		n.srv.Ready()
		right.expectReplies("+OK")
		wrong.expectReplies("-" + errs.WrongPass)
	})
}

// TestNoMessagesWithoutPassword: a client must not begin to get messages before the node knows whether it needs a password.
func TestNoMessagesWithoutPassword(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		for _, line := range []string{"monitor", "subscribe c", "psubscribe *", "ssubscribe c", "client tracking on bcast"} {
			n := startBehind(t, "request-timeout", "10")
			n.dial().expect(line, "-"+errs.NoLeader)
		}
	})
}

// TestOldUsersDoNotOpenTheNode: the configured password must stay in force while the node replays a time in which there was none.
func TestOldUsersDoNotOpenTheNode(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := startBehind(t, "requirepass", "sesame")
		n.replay(fsm.SetUser("other", []string{"on"}))
		n.dial().expect("config set protected-mode no", "-"+errs.NoAuth)
		n.dial().expect("auth sesame", "+OK")
	})
}

// TestConfiguredUserStaysConnected: a client that has logged in as a user of the configuration must go on as the cluster's user of that
// name, if its password is right for that one too.
func TestConfiguredUserStaysConnected(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := startBehind(t, "user", "app on >right >revoked +@all")
		right, revoked := n.dial(), n.dial()
		right.expect("auth app right", "+OK")
		revoked.expect("auth app revoked", "+OK")
		n.replay(fsm.SetUser("app", []string{"on", "#" + acl.Hash([]byte("right")), "+@all"}))
		n.srv.Ready()
		right.expect("acl whoami", "app")
		revoked.expect("acl whoami", "-"+errs.NoAuth)
		n.replay(fsm.DeleteUsers("app"))
		right.expectClosed()
	})
}

// TestClientLeavesDuringStart: a blocking command must take nothing if its client has left while the node was starting.
func TestClientLeavesDuringStart(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := startLoading(t)
		n.replay(logitem.Append(nil, 0, bytes.Fields([]byte("rpush jobs one"))))
		n.srv.Attach(n.cluster)
		c := n.dial()
		c.send("set heartbeat 1", "blpop jobs 0")
		c.closeWrite()
		redistest.Eventually(t, "the session to wait", func() bool { return hasBegunRequest(n.srv) })
		n.srv.Ready()
		c.expectReplies("+OK")
		c.expectClosed()
		n.dial().expect("llen jobs", ":1")
	})
}

// TestNothingOutlastsTheStart: a command that was accepted without a password, and waits until the node is ready, must be refused if the
// cluster turns out to have one.
func TestNothingOutlastsTheStart(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		for _, lines := range [][]string{
			{"multi", "acl setuser first on", "config get requirepass", "exec"},
			{"raft consistency stale", "xread block 5000 streams s 0"},
			{"acl list"},
		} {
			n := startBehind(t)
			c, last := n.dial(), len(lines)-1
			for _, line := range lines[:last] {
				c.do(line)
			}
			c.send(lines[last])
			awaitArrival() // until the commands wait for Ready
			n.replayPassword("sesame")
			n.srv.Ready()
			if got := c.read(); !strings.HasPrefix(got, "-") || !strings.Contains(got, "NOAUTH") {
				t.Errorf("%q: got %s, want NOAUTH", lines, got)
			}
		}
	})
}
