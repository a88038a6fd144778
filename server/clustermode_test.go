package server

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/topology"
)

const movedFoo = "-MOVED 12182 127.0.0.1:7001"

// startShard starts the leader n1 and the follower n2, which has a vote, in cluster mode. Their map has the addresses for clients in addrs.
func startShard(t testing.TB, addrs [2]string, settings ...string) (leader, follower *node) {
	settings = append([]string{"cluster-enabled", "yes"}, settings...)
	leader = start(t, settings...)
	leader.cluster.applyItems(fsm.SetNode("n1", addrs[0]), fsm.SetNode("n2", addrs[1]))
	follower = leader.follower(settings...)
	leader.promote(follower)
	return leader, follower
}

// loseLeader makes a follower hear nothing of its leader. It takes the node with the ID believed for the leader, or none.
func (n *node) loseLeader(believed string) {
	n.cluster.failReads(&clusterError{})
	n.cluster.changeStatus(func(s *Status) { s.LeaderID, s.Contact = believed, -1 })
}

func startUsualShard(t testing.TB, settings ...string) (leader, follower *node) {
	return startShard(t, [2]string{"127.0.0.1:7001", "127.0.0.1:7002"}, settings...)
}

// TestClusterModeElection: while the leader does not answer, a follower must not name it. It waits, and cluster_state stays ok.
func TestClusterModeElection(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		for _, believed := range []string{"n1", ""} {
			leader, f := startUsualShard(t, "request-timeout", "600000")
			c, other := f.dial(), f.dial()
			other.do("cluster nodes")
			f.loseLeader(believed)
			waits := f.cluster.recordWaits()
			c.send("set foo 1", "get foo")
			redistest.Eventually(t, "the command to wait", func() bool { return len(waits()) > 3 })
			if got := other.do("cluster info"); !strings.HasPrefix(got, "cluster_state:ok\r\n") {
				t.Errorf("CLUSTER INFO during an election:\n%s", got)
			}
			if believed == "" {
				if got := other.do("cluster slots"); !strings.HasPrefix(got, "[[:0 :16383 [127.0.0.1 :7001 ") {
					t.Errorf("CLUSTER SLOTS during an election: %s", got)
				}
			}
			f.cluster.changeStatus(func(s *Status) { s.LeaderID = "n2" })
			leader.transferTo(f)
			f.cluster.failReads(nil)
			c.expectReplies("+OK", "1")
		}
	})
}

// TestClusterModeWithoutLeader: after request-timeout commands fail, a pipeline after one wait, and cluster_state says so.
func TestClusterModeWithoutLeader(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		_, f := startUsualShard(t, "request-timeout", "100")
		c := f.dial()
		f.loseLeader("")
		c.send(slices.Repeat([]string{"get foo"}, 1000)...) // one wait for each would take longer than the client waits
		c.expectReplies(slices.Repeat([]string{"-" + errs.NoLeader}, 1000)...)
		c.expect("cluster failover force", "-"+errs.FailoverNoLeader)
		redistest.Eventually(t, "the state fail", func() bool { return strings.HasPrefix(c.do("cluster info"), "cluster_state:fail") })

		// A follower that is far behind cannot read, but it hears the leader.
		f.cluster.onRead(func(context.Context, int) error {
			time.Sleep(time.Millisecond)
			return context.DeadlineExceeded
		})
		f.cluster.changeStatus(func(s *Status) { s.LeaderID, s.Contact = "n1", 0 })
		c.expect("get foo", movedFoo)
		if got := c.do("cluster info"); !strings.HasPrefix(got, "cluster_state:ok") {
			t.Errorf("CLUSTER INFO with a leader:\n%s", got)
		}
	})
}

// TestClusterModeLeaderChanges: commands that a node has taken must be executed correctly when it no longer leads.
func TestClusterModeLeaderChanges(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		leader, f := startUsualShard(t, "read-consistency", "stale")
		leader.transferTo(f)
		c, transaction := f.dial(), f.dial()
		transaction.send("multi", "incr foo")
		transaction.expectReplies("+OK", "+QUEUED")
		c.send("xread block 0 streams {foo}s $", "set foo 1", "get foo")
		redistest.Eventually(t, "the client to block", func() bool { return blockedCount(f.srv) == 1 })

		f.transferTo(leader)
		waits := f.cluster.recordWaits()
		leader.dial().expect("xadd {foo}s 1-1 f v", "1-1")
		c.expectReplies("[[{foo}s [[1-1 [f v]]]]]", "+OK", "1")
		if len(waits()) == 0 {
			t.Error("the read was not linearizable")
		}
		c.expect("get foo", movedFoo)
		transaction.expect("exec", movedFoo)
		transaction.expect("exec", "-"+errs.ExecWithout)
		leader.dial().expect("get foo", "1")
	})
}

// TestClusterModeKeepsOrder: once a write of a batch is redirected, the later ones must be too, even if the node has become the leader.
func TestClusterModeKeepsOrder(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		leader, f := startUsualShard(t)
		c, other := f.dial(), f.dial()
		id := c.do("client id")[1:]
		c.send("set foo 1", "wait 9 0", "set foo 2")
		redistest.Eventually(t, "the client to block", func() bool { return blockedCount(f.srv) == 1 })
		leader.transferTo(f)
		other.expect("client unblock "+id, ":1")
		c.expectReplies(movedFoo, ":1", movedFoo)
		c.expect("set foo 2", "+OK")
	})
}

// oneLink is a cluster whose only link has figures that do not change.
type oneLink struct{ *testCluster }

func (oneLink) Links() []topology.Link {
	return []topology.Link{{Node: "n2", Outgoing: true, Created: time.UnixMilli(1700000000000), Queued: 30}}
}

// TestClusterModeAtFollower has what a replica of Redis Cluster does not do.
func TestClusterModeAtFollower(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		leader, f := startUsualShard(t, "read-consistency", "stale")
		leader.dial().expect("set foo 1", "+OK")
		c := f.dial()
		c.expect("readonly", "+OK")
		f.cluster.catchUp()
		waits := f.cluster.recordWaits()
		c.expect("get foo", "1")
		if len(waits()) > 0 {
			t.Error("a stale read has waited")
		}
		c.expect("flushall", "+OK")
		c.expect("dbsize", ":0")
		c.expect("replicaof no one", "+OK")
		setCluster(f.srv, oneLink{f.cluster})
		c.expect("cluster links", "[[direction to node "+topology.Node{ID: "n2"}.Name()+
			" create-time :1700000000000 events rw send-buffer-allocated :30 send-buffer-used :30]]")
		c.expect("cluster meet 127.0.0.1 1", "-"+errs.ChangeJoin)
		c.expect("cluster forget x", "-ERR Unknown node x")
		c.expect("cluster delslots 1", "-"+errs.NoOwner)
		c.expect("cluster bumpepoch", "-"+errs.ChangeEpoch)

		f.cluster.setMembers(Member{ID: "n2"}) // the map lacks the leader, so the node forwards
		c.expect("set foo 2", "+OK")
		leader.dial().expect("get foo", "2")
	})
}

// The subcommands of CLUSTER must not spread a cluster that RAFT SPREAD would refuse to.
func TestClusterToolsCheckBeforeSpreading(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		leader, _ := startUsualShard(t)
		leader.cluster.applyItems(fsm.FollowSource("127.0.0.1:1"))
		leader.dial().expect("cluster setslot 0 migrating "+topology.Node{ID: "n2"}.Name(),
			"-ERR the cluster cannot be spread while it follows a Redis server: finish with REPLICAOF NO ONE first")
		if leader.cluster.m.ClusterMap().IsSpread() {
			t.Error("the cluster is spread")
		}
	})
}

// TestClusterModeLeavesApplyAlone: scripts and ACL rules must do the same on nodes with and without cluster mode.
func TestClusterModeLeavesApplyAlone(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		with, without := start(t, "cluster-enabled", "yes").dial(), start(t).dial()
		for _, line := range []string{
			`eval "return redis.call('asking')" 0`, `eval "return redis.call('failover')" 0`, "acl setuser u +asking", "acl cat connection",
			`eval "redis.call('mset', 'a', 1, 'b', 2) redis.call('select', 1) return redis.call('incr', 'a')" 0`, "debug digest", "info keyspace",
		} {
			with.expect(line, without.do(line))
		}
		without.expect("asking", "-ERR unknown command 'asking', with args beginning with: ")
		without.expect("cluster slots", "-"+errs.NoCluster)
	})
}

// warningCounter is a log handler that counts the warnings about databases.
type warningCounter struct {
	slog.Handler
	count atomic.Int32
}

func (w *warningCounter) Enabled(context.Context, slog.Level) bool { return true }

func (w *warningCounter) Handle(_ context.Context, r slog.Record) error {
	if r.Level == slog.LevelWarn && strings.Contains(r.Message, "databases other than 0") {
		w.count.Add(1)
	}
	return nil
}

func TestClusterModeWarnsOfOtherDatabases(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		log := &warningCounter{Handler: slog.DiscardHandler}
		n := startReady(t, Options{Config: configWith(t, "cluster-enabled", "yes"), Log: slog.New(log)})
		n.cluster.applyItems(logitem.Append(nil, 5, bytes.Fields([]byte("set k v"))))
		redistest.Eventually(t, "the warning", func() bool { return log.count.Load() == 1 })
	})
}

// TestClusterFailover: the reply is OK only if the node leads afterwards.
func TestClusterFailover(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		_, f := startUsualShard(t)
		changes := f.interceptMemberChanges()
		c := f.dial()
		c.expect("cluster failover", "-"+errs.FailoverFailed+"this node has not won the election; try again")
		got := changes.take()
		if got != "transfer n2" {
			t.Errorf("the cluster was asked for %q", got)
		}
		changes.fail(errors.New("no voter"))
		c.expect("cluster failover takeover", "-"+errs.FailoverFailed+"no voter")
		setCluster(f.srv, f.cluster)
		c.expect("cluster failover", "+OK")
		if !f.cluster.Leads(0) {
			t.Error("the node does not lead")
		}
	})
}
