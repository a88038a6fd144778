package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cluster/datadir"
	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// unevenFork describes a fork of three directories, one of which was copied later than the others.
type unevenFork struct {
	elections     int  // of the original cluster between the copies
	snapshot      bool // the newer copy has a snapshot of its last entry
	emptyLog      bool // and no entries
	sameAddresses bool // the copies have the addresses of their originals
}

// laterWrites is how many writes only the newer copy has.
const laterWrites = 20

// copies returns an empty cluster, and the options that start the copies in it.
func (f unevenFork) copies(t *simtest.T) (fork *testCluster, older []Options, newer Options) {
	c := newTestCluster(t, 3, avoidElections)
	c.checkEqual()
	originals := append(c.followers(), c.leader())
	all := []Options{c.copyOf(originals[0]), c.copyOf(originals[1])}
	for range f.elections {
		time.Sleep(time.Second) // a node that has just started does not vote
		check(t, c.leader().TransferLeadership(testContext(t), 0, ""))
	}
	c.putMany("original", laterWrites)
	c.checkEqual()
	last := originals[2]
	if f.emptyLog {
		last.LimitLog(1)
	}
	if f.snapshot {
		check(t, last.TakeSnapshot(testContext(t), 0))
	}
	c.stopAll()
	all = append(all, c.copyOf(last))

	c.net.joinWhileRunning = true
	for i := range all {
		_, err := datadir.Fork(all[i].Dir, "test")
		check(t, err)
		if f.sameAddresses {
			all[i].Listen = originals[i].Addr()
		}
		all[i].Join = func(context.Context, AskFunc) (string, error) { return all[(i+1)%2].Listen, nil }
	}
	return c.sibling(), all[:2], all[2]
}

// putMany sets the key a, and then n-1 other keys, to a value.
func (c *testCluster) putMany(value string, n int) {
	c.t.Helper()
	c.put("a=" + value)
	for i := 1; i < n; i++ {
		c.put(fmt.Sprintf("%s%d=%s", value, i, value))
	}
}

// TestNewerCopyJoinsLate: the older copies have elected a leader, and have committed other entries than the newer copy has. That copy
// either drops its entries, or stops and keeps them.
func TestNewerCopyJoinsLate(t *testing.T) {
	t.Parallel()
	changesAddresses(t)
	const few, many = 1, 2 * laterWrites
	for name, test := range map[string]struct {
		unevenFork
		writes   int  // of the older copies
		reelect  bool // they elect a second leader afterwards
		mustJoin bool // the newer copy has no reason to stop
	}{
		"earlier term":                  {writes: few, mustJoin: true},
		"earlier term, snapshot":        {unevenFork: unevenFork{snapshot: true}, writes: many},
		"earlier term, only a snapshot": {unevenFork: unevenFork{snapshot: true, emptyLog: true, sameAddresses: true}, writes: few},
		"same term":                     {unevenFork: unevenFork{elections: 1}, writes: many},
		"same term, next leader":        {unevenFork: unevenFork{elections: 1}, writes: few, reelect: true},
		"same term, only a snapshot":    {unevenFork: unevenFork{elections: 1, snapshot: true, emptyLog: true}, writes: many},
		"later term":                    {unevenFork: unevenFork{elections: 4}, writes: few},
	} {
		t.Run(name, func(t *testing.T) {
			simtest.Run(t, func(t *simtest.T) {
				fork, older, newer := test.copies(t)
				fork.start(older...)
				for _, n := range fork.nodes {
					n.awaitConfirmed(0)
				}
				fork.putMany("fork", test.writes)
				if test.reelect {
					check(t, fork.leader().TransferLeadership(testContext(t), 0, fork.followers()[0].ID()))
				}
				late := fork.start(newer)
				fork.put("last=late")
				redistest.Eventually(t, "the newer copy to stop or catch up", func() bool {
					return len(late.fatalErrors()) > 0 || late.machine.get("last") == "late"
				})
				if len(late.fatalErrors()) > 0 && !test.mustJoin {
					late.mustStop(errDiverged)
					fork.mustRefuse(newer, errDiverged)
				}
				fork.expect("a", "fork")
			})
		})
	}
}

// TestNewerCopyOfDataGroup: one copy is newer only in a data group, and has a snapshot of entries that the others lack. The whole node stops.
func TestNewerCopyOfDataGroup(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, avoidElections)
		g := newTestGroup(t, 1, c.nodes...)
		g.put(c, "a=old")
		for _, n := range c.nodes {
			g.expect(n, "a", "old")
		}
		c.stopAll()
		older := []Options{c.copyOf(c.nodes[0]), c.copyOf(c.nodes[1])}
		newer := c.copyOf(c.nodes[2])
		c.restartAll()
		for _, n := range c.nodes {
			g.mustOpen(n, false)
		}
		for range laterWrites {
			g.put(c, "a=original")
		}
		g.expect(c.nodes[2], "a", "original")
		check(t, c.nodes[2].TakeSnapshot(testContext(t), 1))
		c.stopAll()
		groupDir := filepath.Join(newer.Dir, "group-1")
		check(t, os.RemoveAll(groupDir))
		copyDir(t, g.path(c.nodes[2]), groupDir)
		older[0].Listen = c.nodes[0].Addr()
		older[1].Listen = c.nodes[1].Addr()
		newer.Listen = c.nodes[2].Addr()

		restored := c.sibling()
		restored.start(older...)
		for _, n := range restored.nodes {
			g.mustOpen(n, false)
		}
		for range 2 * laterWrites {
			g.put(restored, "a=restored")
		}
		late := restored.start(newer)
		g.mustOpen(late, false)
		late.mustStop(errDiverged)
		if err := late.fatalErrors()[0]; !strings.Contains(err.Error(), "in group 1") {
			t.Errorf("the node stopped with %q, which does not name the data group", err)
		}
		restored.mustRefuse(newer, errDiverged)
		newer.Machine = newTestMachine()
		if _, err := TakeSurvey(testContext(t), newer); !errors.Is(err, errDiverged) {
			t.Errorf("TakeSurvey returned %v, although the node cannot be recovered yet", err)
		}
		g.put(restored, "b=later")
		g.expect(restored.nodes[0], "a", "restored")
	})
}

// TestNewerCopyLeads: the newer copy takes part in the first election, and the others fetch its writes.
func TestNewerCopyLeads(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		changesAddresses(t)
		fork, older, newer := unevenFork{elections: 1, snapshot: true}.copies(t)
		older[0].Join = fork.start(newer).contact
		fork.start(older[0])
		fork.expect("a", "original")
		fork.start(older[1])
		fork.expect("a", "original")
	})
}

// TestNewerCopyDeposesLeader: the newer copy needs no new address, and wins an election with its later term. The others have applied entries
// that it lacks. They stop, and can go on without it.
func TestNewerCopyDeposesLeader(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		fork, older, newer := unevenFork{elections: 4, sameAddresses: true}.copies(t)
		for i := range older {
			avoidElections(&older[i]) // or they might elect one of themselves again before the newer copy campaigns
		}
		fork.start(older...)
		fork.put("a=fork")
		fork.checkEqual()
		late := fork.start(newer)
		for _, n := range fork.nodes[:2] {
			n.mustStop(errDiverged)
		}
		late.kill()
		for _, n := range fork.nodes[:2] {
			check(t, os.Remove(filepath.Join(n.options.Dir, divergedFile)))
			fork.restart(n, nil)
		}
		fork.expect("a", "fork")
	})
}
