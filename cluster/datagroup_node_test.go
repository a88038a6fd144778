package cluster

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/datadir"
	"github.com/redraftdb/redraft/cluster/entry"
	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/internal/roster"
	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/cluster/internal/skipping"
	"github.com/redraftdb/redraft/cluster/proposal"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestSkippedEntryOfDataGroup: a panic in a data group stops the node. The name of the entry, with the number of the group, lets it go on.
func TestSkippedEntryOfDataGroup(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 1, nil)
		n := c.nodes[0]
		g := newTestGroup(t, 3, n)
		g.put(c, "k=v")
		var unknown *proposal.UnknownError
		if _, err := n.Propose(testContext(t), 3, [][]byte{[]byte("!boom")}, nil); !errors.As(err, &unknown) {
			t.Fatalf("the entry that panics has returned %v", err)
		}
		redistest.Eventually(t, "the node to end", func() bool { return len(n.fatalErrors()) > 0 })
		if err := n.fatalErrors()[0]; !strings.HasPrefix(err.Error(), "group 3: ") || !n.groups()[0].transport.Silenced() {
			t.Errorf("the error is %q; group 0 is silenced: %v", err, n.groups()[0].transport.Silenced())
		}
		l, _, err := n.groups()[1].stores.Log.LastCommand()
		check(t, err)
		name := n.groups()[1].skipper.Qualified(entry.Name(l.Index, l.Data))
		n.kill()
		c.restart(n, skip(name))
		g.mustOpen(n, false)
		g.expect(n, "k", "v")
		if names := n.dir.Identity().SkipEntries; len(names) > 0 {
			t.Errorf("group 0 is to skip %v", names)
		}
		for _, wrong := range []string{"x/1:00000000", "-1/1:00000000", "3/", "1/2/3:00000000"} {
			if _, err := skipping.EntriesOf(0, []string{wrong}); err == nil {
				t.Errorf("%q is taken for a name", wrong)
			}
		}
	})
}

// TestSlowEntryOfDataGroup checks that the log names a slow entry with its group. Given a name without a group, --skip-entry would look for
// the entry in group 0.
func TestSlowEntryOfDataGroup(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		advice := &lineCounter{wanted: skipping.Advice}
		c := newTestCluster(t, 1, func(o *Options) { o.Log = advice.logger() })
		n := c.nodes[0]
		g := newTestGroup(t, 3, n)
		g.put(c, "k=v")

		applying := &g.machines[n].applying
		applying.Lock()
		time.AfterFunc(15*time.Second, applying.Unlock) // an entry counts as slow after 10 s
		g.put(c, "k=slow")

		l, _, err := n.groups()[1].stores.Log.LastCommand()
		check(t, err)
		want := "3/" + entry.Name(l.Index, l.Data)
		if got := advice.attr("entry"); got != want {
			t.Errorf("the advice names the entry %q, want %q", got, want)
		}
	})
}

// TestGroupsShareTheDisk: together the groups may write no more than one group could, and their snapshots take turns.
func TestGroupsShareTheDisk(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		const free, maxLog = 1 << 30, 64 << 20
		c := newTestCluster(t, 1, func(o *Options) {
			o.MaxLogBytes = maxLog
			o.Disk = withSpace(func(string) (int64, int64, error) { return free, 2 * free, nil })
		})
		n := c.nodes[0]
		newTestGroup(t, 1, n).put(c, "k=v")
		redistest.Eventually(t, "the groups to divide the spare space", func() bool {
			a, b := n.groups()[0].space.Measure(), n.groups()[1].space.Measure()
			return a.Spare() > 0 && 2*(a.Spare()+b.Spare())+a.Need()+b.Need() <= free
		})
		if sum := n.Disk(0).MaxLog + n.Disk(1).MaxLog; sum != maxLog {
			t.Errorf("the logs may have %d bytes together, want %d", sum, maxLog)
		}

		n.snapshotTurn <- struct{}{} // as another group does
		n.groups()[1].snapshotter.Request()
		for range 20 {
			n.put("time=passes")
		}
		if s := n.Status(1); s.Snapshots > 0 || !s.SnapshotBegan.IsZero() {
			t.Error("a snapshot was taken out of turn")
		}
		<-n.snapshotTurn
		redistest.Eventually(t, "the snapshot", func() bool { return n.Status(1).Snapshots == 1 })
	})
}

// TestOldRemovalIsIgnored: a node that has joined a data group again passes its earlier removal while it catches up.
func TestOldRemovalIsIgnored(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 1, nil)
		n := c.nodes[0]
		newTestGroup(t, 1, n)
		g := n.groups()[1]
		for _, caughtUp := range []bool{false, true} {
			check(t, g.dir.Save(func(id *datadir.Identity) {
				id.Confirmed.Index = 1000
				if caughtUp {
					id.Confirmed.Index = 1
				}
			}))
			m := &roster.Members{Self: protocol.Self{ID: "another", Group: 1}, State: g.state, Dir: g.dir, Log: g.log}
			m.Applied(raft.Configuration{Servers: []raft.Server{{ID: "another"}}})
			m.Applied(raft.Configuration{Servers: m.All()})
			if m.WasRemoved() != caughtUp {
				t.Errorf("caught up: %v, removed: %v", caughtUp, m.WasRemoved())
			}
		}
	})
}

// TestDemotedNodeDoesNotAsk: a node that gets its vote and loses it again before it has noticed stops asking. A replica says what it is.
func TestDemotedNodeDoesNotAsk(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 1, avoidElections)
		leader, ctx := c.leader(), testContext(t)
		n := c.add(func(o *Options) { o.WantsVote = func() bool { return false } })
		redistest.Eventually(t, "the promotion", func() bool { return leader.Promote(ctx, 0, n.ID()) == nil })
		redistest.Eventually(t, "the demotion", func() bool { return leader.Demote(ctx, 0, n.ID()) == nil })
		redistest.Eventually(t, "the node to stop asking", func() bool { return !n.dir.Identity().Joining })

		replica := c.add(func(o *Options) { o.Replica = true })
		redistest.Eventually(t, "the leader to know which node is a replica", func() bool {
			return !slices.ContainsFunc(leader.Status(0).Peers, func(p Peer) bool {
				return !p.Known || p.Replica != (p.ID == replica.ID())
			})
		})
	})
}
