package server

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/forward"
)

// startGroupsAtLevel is startBeforeSpread at a feature level.
func startGroupsAtLevel(t testing.TB, level uint64) (c *threeGroups, spread func()) {
	settings := config.New()
	if err := settings.Set("heartbeat-timeout", "30000"); err != nil { // so that a slow member does not count as failed
		t.Fatal(err)
	}
	return attachThreeGroups(startAtLevel(t, settings, level))
}

// beforeProposal calls do before the nth proposal of an item that contains a text.
func (c *threeGroups) beforeProposal(text string, n int32, do func()) {
	var seen atomic.Int32
	c.watchProposals(func(item []byte) {
		if bytes.Contains(item, []byte(text)) && seen.Add(1) == n {
			do()
		}
	})
}

// No controller runs here, so the data groups have only what the router gives them.
func TestIndexChangeInScriptReachesGroups(t *testing.T) {
	t.Parallel()
	const script = "EVAL return(redis.call(unpack(ARGV))) 0 "
	for name, form := range map[string]struct{ before, prefix, after string }{
		"script":      {prefix: script},
		"token":       {prefix: "RAFT ONCE token " + script},
		"function":    {prefix: "FCALL run 0 "},
		"transaction": {"MULTI", script, "EXEC"},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t testing.TB) {
				groups := startThreeGroups(t)
				for number := 1; number <= 2; number++ { // a group gets changes only after its first report
					groups.change(clustermap.Step{Report: &clustermap.Report{Group: number, Status: clustermap.Status{Leader: "n1"}}})
				}
				c := groups.client
				c.expect(`FUNCTION LOAD "#!lua name=l\nredis.register_function('run', function(_, a) return redis.call(unpack(a)) end)"`, "l")
				c.expect(script+"PING", "+PONG") // a new script would run alone
				lines := []string{form.before, form.prefix + "FT.CREATE i SKIPINITIALSCAN SCHEMA n NUMERIC", form.after, "HSET foo n 1", "HSET bar n 2"}
				lines = slices.DeleteFunc(lines, func(line string) bool { return line == "" })
				c.send(lines...)
				for range lines {
					c.read()
				}
				c.expect("FT.SEARCH i * LIMIT 0 0", "[:2]")
			})
		})
	}
}

// The cluster is sharded between the plan of a pipeline and its entry, so group 0 refuses the first command.
func TestNothingOvertakesAfterMissedSpread(t *testing.T) {
	t.Parallel()
	for _, level := range []uint64{fsm.LevelOnce, fsm.NewestLevel} {
		for _, later := range [][]string{
			{"PUBLISH news second"},
			{"MULTI", "PUBLISH news second", "EXEC"},
			{`RAFT ONCE token EVAL "return redis.call('publish', 'news', 'second')" 0`},
		} {
			t.Run(fmt.Sprint(level, later), func(t *testing.T) {
				simulate(t, func(t testing.TB) {
					c, spread := startGroupsAtLevel(t, level)
					var attempts atomic.Int32
					var followed atomic.Bool
					c.watchProposals(func(item []byte) {
						if bytes.Contains(item, []byte("second")) {
							followed.Store(attempts.Load() == 2)
						}
						if bytes.Contains(item, []byte("new-value")) && attempts.Add(1) == 1 {
							spread()
						}
					})
					c.client.send(append([]string{"SET foo new-value"}, later...)...)
					for range 1 + len(later) {
						if reply := c.client.read(); reply[0] == '-' {
							t.Error(reply)
						}
					}
					if !followed.Load() {
						t.Error("the message was published before the write was retried")
					}
				})
			})
		}
	}
}

// A follower that took the leader's answer could still believe that there are no data groups to wait for.
func TestSharedChangeIsAnsweredFromOwnLog(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		c, spread := startBeforeSpread(t)
		isAnswered := func(line string) bool {
			frame := forward.Frame{Node: "n2", Client: 1, Protocol: 2, ACLIndex: c.m.Access().Index, Items: [][]byte{itemOfLine(line)}}
			return c.srv.HandleForward(context.Background(), 0, "n2", frame.Append(nil)) != nil
		}
		if !isAnswered("FT.CREATE early SCHEMA n NUMERIC") {
			t.Error("no answer with one group")
		}
		spread()
		if !isAnswered("PUBLISH news hello") {
			t.Error("no answer to a command that leaves the shared state alone")
		}
		if isAnswered("FT.CREATE late SCHEMA n NUMERIC") {
			t.Error("the leader has answered a change of the shared state")
		}
	})
}

// Below level 12 a follower waits for the entry of a script, which may have changed an index. If it is cut off, it waits only once.
func TestCutOffFollowerWaitsOncePerProposal(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		leader, spread := startGroupsAtLevel(t, fsm.LevelOnce)
		spread()
		follower := leader.node.follower()
		c := follower.dial()
		c.expect("SELECT 1", "+OK") // group 0 has this database
		const script = `EVAL "return redis.call('del', KEYS[1])" 1 k`
		c.expect(script, ":0") // a new script would run alone
		follower.cluster.catchUp()
		follower.lagBehind()
		follower.cluster.failReads(&clusterError{})
		waits := follower.cluster.recordWaits()
		c.send(script, script, script)
		c.expectReplies(":0", ":0", ":0")
		if got := waits(); len(got) != 1 {
			t.Errorf("the follower has made these waits: %q", got)
		}
	})
}

// The data group gets the feature level only after it has refused the token once.
func TestNothingOvertakesRefusedToken(t *testing.T) {
	t.Parallel()
	for _, level := range []uint64{fsm.LevelOnce, fsm.NewestLevel} {
		for _, relayed := range []bool{false, true} {
			t.Run(fmt.Sprint("level ", level, " relayed ", relayed), func(t *testing.T) {
				simulate(t, func(t testing.TB) {
					upgraded := func() *threeGroups {
						c, spread := startGroupsAtLevel(t, fsm.LevelOnce-1)
						spread()
						c.apply(0, fsm.SetLevel(level))
						return c
					}
					member := upgraded()
					member.beforeProposal("first", 2, func() {
						shared, _ := member.m.SharedItem()
						member.apply(2, shared)
					})
					origin := member
					if relayed {
						origin = upgraded()
						setCluster(origin.srv, relayingTo{origin, member.srv})
						dropDataGroup(origin.srv, 2)
					}
					origin.client.send("RAFT ONCE token RPUSH foo first", "LLEN foo", "RPUSH foo second")
					origin.client.expectReplies(":1", ":1", ":2")
				})
			})
		}
	}
}

// itemOfLine returns the item of a command in database 0.
func itemOfLine(line string) []byte { return logitem.Append(nil, 0, bytes.Fields([]byte(line))) }
