package server

import (
	"bytes"
	"context"
	"io"
	"math"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/server/forward"
	"github.com/redraftdb/redraft/server/internal/errs"
)

// TestRevocationReachesFollowers: a follower has not applied a change of a user yet, and accepts a write that the change forbids.
// The leader must return the write, and the follower must check it again when it has applied the change.
func TestRevocationReachesFollowers(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		f := n.follower()
		f.dial().expect("config set read-consistency stale", "+OK") // so that only the leader's refusal makes the follower catch up
		n.dial().expect("acl setuser u on nopass +set +acl|whoami ~*", "+OK")
		n.dial().expect("acl setuser v on nopass +set ~*", "+OK")
		f.cluster.catchUp()
		c, d := f.dial(), f.dial()
		c.expect("auth u x", "+OK")
		d.expect("auth v x", "+OK")
		c.expect("set k 1", "+OK")

		f.lagBehind()
		n.dial().expect("acl setuser u -set", "+OK")
		d.expect("set k 2", "+OK") // this user has not changed, but the follower must catch up first
		c.expect("set k 3", "-NOPERM this user has no permissions to run the 'set' command")
		n.dial().expect("get k", "2")
		n.dial().expect("acl setuser u +set resetkeys ~a", "+OK")
		// The follower has not applied the change yet.
		c.expect("set k 4", "-NOPERM this user has no permissions to run the 'set' command")
		d.expect("set k 5", "+OK")
		c.expect("set k 6", "-NOPERM this user has no permissions to access one of the keys used as arguments")
		n.dial().expect("acl setuser u resetkeys ~b", "+OK")
		c.expect("set a 7", "-"+errs.Rights)
		c.expect("set a 7", "-NOPERM this user has no permissions to access one of the keys used as arguments")
		n.dial().expect("acl deluser u", ":1")
		n.dial().expect("acl setuser u on nopass +@all ~*", "+OK")
		_, _ = io.WriteString(c.conn, request("set", "b", "8"))
		if got, err := readReply(c.in); err == nil && got != "-"+errs.Rights { // the node may already have closed the connection
			t.Errorf("the write of a deleted user was answered with %s", got)
		}
		n.dial().expect("get b", "(nil)")
	})
}

// TestForwardedPermissions: the leader must check permissions of forwarded commands only if ACL users have changed since the
// sender checked them. A node's own proposals are never checked.
func TestForwardedPermissions(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		n.dial().expect("acl setuser u on", "+OK")
		for index, want := range map[uint64]forward.Outcome{
			0: forward.StaleACL, n.cluster.m.Access().Index: forward.Applied, math.MaxUint64: forward.Applied,
		} {
			f := forward.Frame{Node: "n2", User: "default", ACLIndex: index, Protocol: 2, Items: [][]byte{logitem.Append(nil, 0, [][]byte{[]byte("get"), []byte("a")})}}
			var a forward.Answer
			if err := a.Decode(n.srv.HandleForward(t.Context(), 0, "n2", f.Append(nil))); err != nil || a.Outcome != want {
				t.Errorf("permissions checked up to entry %d: the answer is %+v, %v, want outcome %v", index, a, err, want)
			}
		}
	})
}

// TestPasswordsAreHashed: a password must not appear in the log.
func TestPasswordsAreHashed(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		entries := n.cluster.recordEntries()
		n.dial().expect("acl setuser u on >sesame", "+OK")
		for _, entry := range entries() {
			for _, item := range entry {
				if strings.Contains(string(item), "sesame") {
					t.Errorf("the log contains the password: %q", item)
				}
			}
		}
	})
}

// TestDeletedUserIsDisconnectedEverywhere: the deletion of a user must disconnect its clients on all nodes.
func TestDeletedUserIsDisconnectedEverywhere(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		f := n.follower()
		n.dial().expect("acl setuser u on nopass +@all", "+OK")
		c, d, other := n.dial(), f.dial(), f.dial()
		c.expect("auth u x", "+OK")
		d.expect("auth u x", "+OK")
		d.expect("ping", "+PONG")
		n.dial().expect("acl deluser u", ":1")
		c.expectClosed()
		d.expectClosed()
		other.expect("ping", "+PONG")
	})
}

// TestSnapshotDisconnectsUsers: a node installs a snapshot. Clients of a user that is a different one in the snapshot must be
// disconnected. Clients of an unchanged user must stay connected.
func TestSnapshotDisconnectsUsers(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		n.dial().expect("acl setuser stays on nopass +@all", "+OK")
		n.dial().expect("acl setuser goes on nopass +@all", "+OK")
		image := n.image()
		n.dial().expect("acl deluser goes", ":1")
		n.dial().expect("acl setuser goes on nopass +@all", "+OK")
		stays, goes := n.dial(), n.dial()
		stays.expect("auth stays x", "+OK")
		goes.expect("auth goes x", "+OK")
		if err := n.cluster.m.Restore(strings.NewReader(image)); err != nil {
			t.Fatal(err)
		}
		goes.expectClosed()
		stays.expect("ping", "+PONG")
	})
}

// image returns a snapshot of the node's data.
func (n *node) image() string {
	n.t.Helper()
	write, release, err := n.cluster.m.Snapshot()
	if err != nil {
		n.t.Fatal(err)
	}
	defer release()
	var b strings.Builder
	if err := write(&b); err != nil {
		n.t.Fatal(err)
	}
	return b.String()
}

// TestStartWithUsers: clients log in before the node has applied all of its log. When it has caught up, it must check again
// whether their users exist and their passwords are valid.
func TestStartWithUsers(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := startLoading(t)
		apply := n.cluster.applyItems
		apply(fsm.SetUser("u", []string{"on", "nopass", "+@all"}), fsm.SetUser("v", []string{"on", "nopass", "+@all"}), fsm.SetUser("w", []string{"on", "nopass", "+@all"}))
		n.srv.Attach(n.cluster)
		u, v, w := n.dial(), n.dial(), n.dial()
		u.expect("auth u one", "+OK")
		v.expect("auth v one", "+OK")
		w.expect("auth w one", "+OK")
		apply(fsm.SetUser("u", []string{"#" + strings.Repeat("0", 64)}), fsm.DeleteUsers("w"))
		n.srv.Ready()
		u.expect("ping", "-"+errs.NoAuth)
		v.expect("acl whoami", "v")
		w.expectClosed()
		u.expect("auth default x", "+OK")
		u.expect("acl whoami", "default")
	})
}

// TestPipelineChangesItsUser: a pipeline changes the permissions of its own user. Each command must be checked with the
// permissions that are valid at its position.
func TestPipelineChangesItsUser(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		for name, n := range map[string]*node{"leader": start(t), "follower": start(t).follower()} {
			c := n.dial()
			c.expect("acl setuser u on nopass +@all ~*", "+OK")
			c.expect("auth u x", "+OK")
			c.send("set k 1", "set k 2", "acl setuser u -set", "set k 3", "get k", "acl setuser u -get +set", "set k 4", "get k", "acl setuser u +get", "get k")
			for _, want := range []string{"+OK", "+OK", "+OK", "-NOPERM this user has no permissions to run the 'set' command", "2", "+OK", "+OK",
				"-NOPERM this user has no permissions to run the 'get' command", "+OK", "4"} {
				if got := c.read(); got != want {
					t.Errorf("%s: %s, want %s", name, got, want)
				}
			}
		}
	})
}

func TestProtectedModeAndUsers(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		if text := n.remoteRefusal(); text != errs.Denied {
			t.Errorf("a remote client without a password got %q, want errDenied", text)
		}
		c := n.dial()
		c.expect("acl setuser default off", "+OK")
		if text := n.remoteRefusal(); text != errs.Denied { // Redis refuses such clients as well
			t.Errorf("with a disabled default user, a remote client got %q, want errDenied", text)
		}
		c.expect("acl setuser default on >x", "+OK")
		if text := n.remoteRefusal(); text != "" {
			t.Errorf("with a password, a remote client got %q, want no error", text)
		}
		c.expect("config set requirepass y", "+OK")
		c.expect("config set requirepass ''", "+OK")
		if text := n.remoteRefusal(); text != errs.Denied {
			t.Errorf("after the password was removed, a remote client got %q, want errDenied", text)
		}
		c.expect("config set protected-mode no", "+OK")
		if text := n.remoteRefusal(); text != "" {
			t.Errorf("without protected mode, a remote client got %q, want no error", text)
		}
	})
}

// TestUserChangesBeforeProposal: a user changes after its command was checked, and before the leader proposes it. The leader must
// check the command again.
func TestUserChangesBeforeProposal(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		for _, test := range []struct{ user, line, want, exists string }{
			{"another", "set a marker", "+OK", ":1"},
			{"default", "set a marker", "-" + errs.Rights, ":0"},
			{"another", `eval "return redis.call('set', 'a', 'marker')" 0`, "+OK", ":1"},
			{"default", `eval "return redis.call('set', 'a', 'marker')" 0`, "-" + errs.Rights, ":0"},
		} {
			n := start(t)
			n.overtakeWrite(fsm.SetUser(test.user, []string{"-set"}))
			c := n.dial()
			c.expect(test.line, test.want)
			c.expect("exists a", test.exists)
		}
	})
}

// overtakeWrite refuses the first proposal with the word marker, and applies another item instead.
func (n *node) overtakeWrite(first []byte) {
	var refused atomic.Bool
	n.cluster.onPropose(func(_ context.Context, _ int, items [][]byte) error {
		if refused.Load() || !bytes.Contains(slices.Concat(items...), []byte("marker")) {
			return nil
		}
		refused.Store(true)
		n.cluster.applyItems(first)
		return &clusterError{}
	})
}
