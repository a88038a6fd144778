package server

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/server/internal/errs"
)

// TestLostRightsEndCommands: a command that goes on must end when its user loses the right to it, and only then.
func TestLostRightsEndCommands(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		admin := n.dial()
		for _, c := range []struct{ line, reply, rule string }{
			{"blpop jobs 0", "", "-blpop"},
			{"blpop other jobs 0", "", "resetkeys ~other"},
			{"xread block 0 streams s $", "", "resetkeys"},
			{"xread block 0 streams s $", "", "db=1"},
			{"subscribe c", "[subscribe c :1]", "-@pubsub"},
			{"psubscribe c*", "[psubscribe c* :1]", "-psubscribe"},
			{"subscribe c", "[subscribe c :1]", "resetchannels (&* +get)"},
			{"client tracking on bcast", "+OK", "-client|tracking"},
			{"monitor", "+OK", "-monitor"},
			{"sync", "", "-sync"},
		} {
			admin.expect("acl setuser u reset on nopass ~* &* +@all", "+OK")
			user := n.dial()
			user.expect("auth u x", "+OK")
			user.send(c.line)
			if c.reply != "" {
				user.expectReplies(c.reply)
			}
			awaitArrival()
			admin.expect("acl setuser u -flushall", "+OK")
			synctest.Wait()
			if list := admin.do("client list"); !strings.Contains(list, "user=u ") {
				t.Errorf("%s has ended, although it is still allowed", c.line)
			}
			admin.expect("acl setuser u "+c.rule, "+OK")
			synctest.Wait()
			if list := admin.do("client list"); strings.Contains(list, "user=u ") {
				t.Fatalf("%s goes on after %s", c.line, c.rule)
			}
		}
		admin.expect("rpush jobs one", ":1")
		admin.expect("llen jobs", ":1")
	})
}

// TestLostRightsLoseNoElement: a blocked client's node learns of a push and a change of the users at the same time. An element that was pushed
// before the change must reach the client. One that was pushed afterwards must stay.
func TestLostRightsLoseNoElement(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		leader := start(t)
		n := leader.follower()
		admin := leader.dial()
		for _, change := range []string{"acl setuser u -blpop", "acl deluser u"} {
			for _, pushesFirst := range []bool{true, false} {
				admin.expect("acl setuser u on nopass ~* +@all", "+OK")
				user := n.dial()
				user.expect("auth u x", "+OK")
				user.send("blpop jobs 0")
				n.waitBlocked(1)
				n.lagBehind()
				if pushesFirst {
					admin.expect("rpush jobs one", ":1")
					admin.do(change)
				} else {
					admin.do(change)
					admin.expect("rpush jobs one", ":1")
					admin.expect("lpop jobs", "one")
				}
				n.cluster.applier.release()
				if pushesFirst {
					user.expectReplies("[jobs one]")
				} else {
					user.expectClosed()
				}
			}
		}
	})
}

// TestKilledClientPopsNothing: an element that is pushed after CLIENT KILL has answered must stay in its list.
func TestKilledClientPopsNothing(t *testing.T) {
	t.Parallel()
	onLeaderAndFollower(t, func(t testing.TB, _, n *node) {
		admin := n.dial()
		for range 10 {
			worker := n.dial()
			id := strings.TrimPrefix(worker.do("client id"), ":")
			worker.send("blpop jobs 0")
			n.waitBlocked(1)
			admin.send("client kill id "+id, "rpush jobs one", "lpop jobs")
			admin.expectReplies(":1", ":1", "one")
			worker.expectClosed()
		}
	})
}

// TestStreamDoesNotPassToAnotherUser: a client must not keep a stream by logging in as a user that has no right to it.
func TestStreamDoesNotPassToAnotherUser(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		c := start(t).dial()
		c.expect("acl setuser u on nopass +ping", "+OK")
		c.expect("client tracking on bcast", "+OK")
		c.expect("auth default x", "+OK")
		c.expect("auth u x", "+OK")
		c.expectClosed()
	})
}

// TestCutOffNode: a node that reaches no leader must alert its listeners, and give no more data to users that only the cluster knows. A
// short outage must go unnoticed.
func TestCutOffNode(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		f := n.follower()
		n.dial().expect("acl setuser u on nopass ~* &* +@all", "+OK")
		n.dial().expect("set k v", "+OK")
		subscriber, cache, user, monitor, configured := f.dial(), f.dial(), f.dial(), f.dial(), f.dial()
		subscriber.do("subscribe c")
		cache.do("hello 3")
		cache.expect("client tracking on", "+OK")
		cache.expect("get k", "v")
		user.expect("auth u x", "+OK")
		user.expect("raft consistency stale", "+OK")
		configured.expect("raft consistency stale", "+OK")

		f.cluster.failReads(&clusterError{})
		time.Sleep(8 * time.Second)
		user.expect("get k", "v")
		f.cluster.failReads(nil)
		time.Sleep(20 * time.Second)
		subscriber.expect("ping", "[pong ]")
		cache.expect("ping", "+PONG")

		monitor.expect("auth u x", "+OK")
		monitor.expect("monitor", "+OK")
		f.cluster.failReads(&clusterError{})
		time.Sleep(13 * time.Second)
		subscriber.expectClosed()
		monitor.expectClosed()
		if got := cache.read(); !strings.HasPrefix(got, ">[invalidate") {
			t.Errorf("the client with a cache got %s", got)
		}
		configured.expect("get k", "v")
		user.expect("get k", "-"+errs.NoLeader)
		user.expect("monitor", "-"+errs.NoLeader)
		user.expect("config get appendonly", "-"+errs.NoLeader)
		user.expect("ping", "+PONG")
		configured.expect("config get appendonly", "[appendonly yes]")

		f.cluster.failReads(nil)
		user.expect("get k", "v")
	})
}

// TestLaggingNodeShowsNothingAfterRevocation: a listener's node has not applied a revocation that the leader has acknowledged. The listener
// must not get the commands that are sent afterwards, to whichever node. The other listeners must get them.
func TestLaggingNodeShowsNothingAfterRevocation(t *testing.T) {
	t.Parallel()
	for _, listen := range []string{"monitor", "subscribe __keyevent@0__:keymiss"} {
		for _, change := range []string{"acl deluser u", "acl setuser u -monitor resetchannels"} {
			for _, readsAtLeader := range []bool{true, false} {
				t.Run(fmt.Sprint(listen, ", ", change, ", ", readsAtLeader), func(t *testing.T) {
					simulate(t, func(t testing.TB) {
						leader := start(t)
						n := leader.follower()
						admin := leader.dial()
						admin.expect("config set notify-keyspace-events Em", "+OK")
						admin.expect("acl setuser u on nopass ~* &* +@all", "+OK")
						reader := admin
						if !readsAtLeader {
							reader = n.dial()
							reader.expect("raft consistency stale", "+OK")
						}
						user, other := n.dial(), n.dial()
						user.expect("auth u x", "+OK")
						other.do(listen)
						user.do(listen)
						n.lagBehind()
						admin.do(change)
						reader.expect("get secret", "(nil)")
						synctest.Wait()
						n.cluster.applier.release()
						if got, _ := io.ReadAll(user.in); strings.Contains(string(got), "secret") {
							t.Errorf("the user got %q", got)
						}
						for !strings.Contains(other.read(), "secret") {
						}
					})
				})
			}
		}
	}
}

// TestMonitorWithoutLeader: a user from the node's configuration can monitor a node that is cut off. Other users get nothing.
func TestMonitorWithoutLeader(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		c, user, configured := n.dial(), n.dial(), n.dial()
		c.expect("acl setuser u on nopass +@all", "+OK")
		user.expect("auth u x", "+OK")
		user.expect("monitor", "+OK")
		configured.expect("monitor", "+OK")
		synctest.Wait()
		n.cluster.failReads(&clusterError{})
		c.expect("echo secret", "secret")
		if got, _ := io.ReadAll(user.in); strings.Contains(string(got), "secret") {
			t.Errorf("the user got %q", got)
		}
		configured.expectMonitored(`"echo" "secret"`)
	})
}

// TestOtherGroupsShowNothingAfterRevocation: a node that lags in group 0 gets the events and invalidations of a data group from a member.
func TestOtherGroupsShowNothingAfterRevocation(t *testing.T) {
	t.Parallel()
	for _, listen := range []string{"subscribe __keyevent@0__:set", "client tracking on bcast"} {
		t.Run(listen, func(t *testing.T) {
			simulate(t, func(t testing.TB) {
				groups, spread := startBeforeSpread(t)
				spread()
				groups.move(slots.Range(8192, 16383), 2, 1) // group 2 would belong to the follower
				n, admin := groups.node.follower(), groups.client
				admin.expect("config set notify-keyspace-events E$", "+OK")
				admin.expect("acl setuser u on nopass ~* &* +@all", "+OK")
				shared, _ := groups.m.SharedItem()
				groups.apply(1, shared)
				n.cluster.catchUp()
				user, other := n.dial(), n.dial()
				user.do("hello 3 auth u x")
				other.do("hello 3")
				user.do(listen)
				other.do(listen)
				n.cluster.applier.set(func(a *testApplier) { a.delay = 200 * time.Millisecond })
				groups.apply(0, fsm.DeleteUsers("u")) // ACL DELUSER would wait for group 2
				shared, _ = groups.m.SharedItem()
				groups.apply(1, shared)
				admin.expect("set secret v", "+OK")
				if n.srv.node.Access().Users.Named("u") == nil {
					t.Fatal("the follower does not lag")
				}
				if got, _ := io.ReadAll(user.in); strings.Contains(string(got), "secret") {
					t.Errorf("the user got %q", got)
				}
				if got := other.read(); !strings.Contains(got, "secret") {
					t.Errorf("the other client got %s", got)
				}
			})
		})
	}
}
