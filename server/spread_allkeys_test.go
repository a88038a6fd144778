package server

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/server/internal/errs"
)

// The session takes the cluster for a single group, like a follower that is behind. The slots have moved when its request arrives.
func TestAllKeysWithOldMap(t *testing.T) {
	t.Parallel()
	refused := "-" + errs.ExecRefused(errs.SpreadMulti)
	for _, test := range []struct {
		lines, want string
		left        int
	}{
		{"FLUSHALL", "+OK", 0},
		{"FLUSHDB", "+OK", 0},
		{"SELECT 1, FLUSHALL", "+OK", 0},
		{"SELECT 1, FLUSHDB", "+OK", spreadKeyCount},
		{"MULTI, FLUSHALL, EXEC", refused, spreadKeyCount},
		{"MULTI, SET a 1, FLUSHDB, EXEC", refused, spreadKeyCount},
		{"MULTI, PUBLISH a 1, KEYS *, EXEC", refused, spreadKeyCount},
		{"MULTI, DBSIZE, EXEC", refused, spreadKeyCount},
		{"EVAL return(redis.call(ARGV[1])) 0 FLUSHALL", errScriptAllKeys, spreadKeyCount},
	} {
		t.Run(test.lines, func(t *testing.T) {
			simulate(t, func(t testing.TB) {
				c, spread := startBeforeSpread(t)
				c.client.expect(fmt.Sprint("DEBUG POPULATE ", spreadKeyCount), "+OK")
				lines := strings.Split(test.lines, ", ")
				for _, line := range lines[:len(lines)-1] {
					c.client.do(line)
				}
				c.onRequest(sync.OnceFunc(spread))
				if got := c.client.do(lines[len(lines)-1]); !strings.HasPrefix(got, test.want) || !c.m.ClusterMap().IsSpread() {
					t.Errorf("got %s, want %s", got, test.want)
				}
				c.client.expect("SELECT 0", "+OK")
				c.client.expect("DBSIZE", fmt.Sprint(":", test.left))
			})
		})
	}
}

// Below level 13, each group flushes by itself. A client writes while the flush waits for a move. The groups that have been
// flushed must not delete that write.
func TestFlushTakesEffectOnce(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		set := func(db int, key string) []byte {
			return logitem.Append(nil, db, [][]byte{[]byte("SET"), []byte(key), []byte("new")})
		}
		const key = "a" // in group 2
		for _, target := range []int{0, 2} {
			c, spread := startGroupsAtLevel(t, fsm.LevelProduction)
			spread()
			for i := range spreadKeyCount {
				c.client.expect(fmt.Sprint("SET key:", i, " old"), "+OK")
			}
			steps := c.moveSteps(slots.Range(0, 4000), 1, target)
			for _, step := range steps[:4] { // up to Take
				step()
			}
			requests := 0
			c.onRequest(func() {
				requests++
				if requests == 5 { // groups 0 and 2 have been flushed, and group 1 has refused
					c.apply(2, set(0, key))
					c.apply(0, set(1, key))
					steps[4]()
					steps[5]()
				}
			})
			c.client.expect("FLUSHALL", "+OK")
			c.onRequest(nil)
			for db := range 2 {
				c.client.expect(fmt.Sprint("SELECT ", db), "+OK")
				c.client.expect("KEYS *", "["+c.client.do("ECHO "+key)+"]")
			}
		}
	})
}

const errScriptAllKeys = "-ERR Commands on all keys of a spread cluster are not allowed from script"

func (c *threeGroups) expectScriptRefused(line string) {
	c.t.Helper()
	if got := c.client.do(line); !strings.HasPrefix(got, errScriptAllKeys) {
		c.t.Errorf("%s: got %s", line, got)
	}
}

func TestAllKeysInScripts(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		const call = "EVAL return(redis.call(unpack(ARGV))) "
		g := startThreeGroups(t)
		for _, line := range []string{"FLUSHALL", "FLUSHDB", "DBSIZE", "KEYS *", "SCAN 0", "RANDOMKEY"} {
			g.expectScriptRefused(call + "0 " + line)
			g.expectScriptRefused(call + "1 a " + line)
		}
		g.client.expect("SELECT 1", "+OK")
		g.client.expect("SET a 1", "+OK")
		g.client.expect(call+"0 DBSIZE", ":1")
		g.expectScriptRefused(call + "0 FLUSHALL")
		g.client.expect(call+"0 FLUSHDB", "+OK")
		g.client.expect("SELECT 0", "+OK")
		g.client.expect("DBSIZE", fmt.Sprint(":", spreadKeyCount))

		g = startThreeGroups(t, "cluster-enabled", "yes")
		g.groups[1].follows.Store(true)
		own := fmt.Sprint(":", len(populatedKeys(slots.Range(8192, 16383))))
		g.client.expect(call+"0 DBSIZE", own)
		g.client.expect("MULTI", "+OK")
		g.client.expect(call+"1 a DBSIZE", "+QUEUED")
		g.client.expect("EXEC", "["+own+"]")
		g.client.expect(call+"0 FLUSHDB", "+OK")
		g.client.expect("DBSIZE", ":0")
		g.groups[2].follows.Store(true) // so the script runs in group 0
		g.expectScriptRefused(call + "0 DBSIZE")
	})
}

// formerLeader is threeGroups in which the node has lost the leadership of group 1. leader has it now, or is empty.
type formerLeader struct {
	*threeGroups
	leader string
}

func (c formerLeader) Leads(group int) bool { return group != 1 }

func (c formerLeader) Status(group int) Status {
	if group == 1 {
		return Status{NodeID: "n1", Term: 2, LeaderID: c.leader}
	}
	return c.threeGroups.Status(group)
}

// A master has lost one of its two groups. Until another node leads that group, clients ask only this one for its keys.
func TestAllKeysIncludeLeaderlessGroup(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		for leader, want := range map[string]slots.Set{"": slots.All(), "n3": slots.Range(8192, 16383)} {
			c := startThreeGroups(t, "cluster-enabled", "yes")
			c.change(clustermap.Step{Report: &clustermap.Report{Group: 1, Status: clustermap.Status{Term: 1, Leader: "n1"}}})
			setCluster(c.srv, formerLeader{c, leader})
			keys := len(populatedKeys(want))
			if got := c.client.info("keyspace")["db0"]; !strings.HasPrefix(got, fmt.Sprintf("keys=%d,", keys)) { // DBSIZE would wait
				t.Errorf("with the leader %q, INFO shows %q, want the %d keys of the slots %v", leader, got, keys, want)
			}
		}
	})
}

// passingLeader is threeGroups in which n3 has won an election in group 1. It passes the group on to the node when it has been asked twice.
type passingLeader struct {
	*threeGroups
	asked atomic.Int32
}

func (c *passingLeader) Leads(group int) bool { return group != 1 || c.asked.Load() >= 2 }

func (c *passingLeader) Status(group int) Status {
	return formerLeader{c.threeGroups, "n3"}.Status(group)
}

func (c *passingLeader) Ask(context.Context, int, string, []byte) ([]byte, error) {
	c.asked.Add(1)
	return []byte{1}, nil
}

// A replica has won the election in one of the two groups of a master. Clients do not know it, so the master must wait for the group.
func TestAllKeysWaitForPassedGroup(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		c := startThreeGroups(t, "cluster-enabled", "yes")
		passing := &passingLeader{threeGroups: c}
		setCluster(c.srv, passing)
		for _, line := range []string{"KEYS *", "SCAN 0 COUNT 1000"} {
			passing.asked.Store(2)
			want := c.client.do(line)
			passing.asked.Store(0)
			c.client.expect(line, want)
		}
		passing.asked.Store(0)
		c.client.expect("DBSIZE", fmt.Sprint(":", spreadKeyCount))
		passing.asked.Store(0)
		c.client.expect("FLUSHALL", "+OK")
		passing.asked.Store(2)
		c.client.expect("DBSIZE", ":0")
	})
}

// electingGroup is threeGroups in which group 1 has no leader. The node wins the election when it has looked at the group a few times.
type electingGroup struct {
	*threeGroups
	looks atomic.Int32
}

func (c *electingGroup) Leads(group int) bool { return group != 1 || c.looks.Load() >= 5 }

func (c *electingGroup) Status(group int) Status {
	if group == 1 && c.looks.Add(1) < 5 {
		return formerLeader{c.threeGroups, ""}.Status(group)
	}
	return c.threeGroups.Status(group)
}

// The only master has failed, and this node has won the first of the elections. It must not answer for that group alone.
func TestAllKeysWaitForElection(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		c := startThreeGroups(t, "cluster-enabled", "yes")
		c.change(clustermap.Step{Report: &clustermap.Report{Group: 1, Status: clustermap.Status{Term: 1, Leader: "n2"}}})
		setCluster(c.srv, &electingGroup{threeGroups: c})
		c.client.expect("DBSIZE", fmt.Sprint(":", spreadKeyCount))
	})
}

// A node that replays its log may have a cluster map from before the cluster was sharded, in which one node is the master of all slots.
func TestNoListOfMastersBeforeReady(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := startLoading(t, "cluster-enabled", "yes", "request-timeout", "100")
		n.srv.Attach(n.cluster)
		c := n.dial()
		c.expect("CLUSTER SLOTS", "-"+errs.CatchingUp)
		c.expect("CLUSTER SHARDS", "-"+errs.CatchingUp)
	})
}

// All nodes have restarted, and this one has won the first election. It must wait also for a group whose copy has not caught up.
func TestAllKeysWaitForUnservedGroup(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		c := startThreeGroups(t, "cluster-enabled", "yes", "request-timeout", "100")
		status := clustermap.Status{Term: 1, Leader: "n2", Voters: []string{"n1", "n2"}}
		c.change(clustermap.Step{Report: &clustermap.Report{Group: 1, Status: status}})
		setCluster(c.srv, formerLeader{c, ""})
		dropDataGroup(c.srv, 1)
		c.client.expect("DBSIZE", "-"+errs.SlotMoving)
	})
}
