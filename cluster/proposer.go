package cluster

import (
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/internal/raftstate"
	"github.com/redraftdb/redraft/cluster/internal/roster"
	"github.com/redraftdb/redraft/cluster/internal/timekeeping"
	"github.com/redraftdb/redraft/cluster/proposal"
)

// proposalGroup is a group as its proposal.Proposer sees it.
type proposalGroup struct {
	machine Machine
	state   *raftstate.State
	stores  *raftstate.Stores
	peers   *roster.Peers
	clocks  *timekeeping.Clocks

	clock        *timekeeping.Group // this group, as clocks sees it
	initialItems func() [][]byte
	fatal        func(error)
}

// Leadership returns this node's current leadership, or nil.
func (g *proposalGroup) Leadership() *proposal.Leadership { return g.state.Leadership() }

// NotLeader returns the error for a proposal to a node that does not lead.
func (g *proposalGroup) NotLeader() error { return g.state.NotLeader() }

// BeginTerm starts the clock of a leadership, from the newest timestamp that is known and the clocks of the members. If the group has never
// had a command, BeginTerm returns the group's initial items, which go into the term's first entry.
func (g *proposalGroup) BeginTerm(l *proposal.Leadership) (items [][]byte, err error) {
	last, found, err := g.stores.LastTimestamp()
	if err != nil {
		return nil, err
	}
	newest := max(last, g.machine.Clock()) // read after the log, so that it covers the entries that were compacted meanwhile
	if !found && newest == 0 {
		items = g.initialItems()
	}
	g.peers.RequestAll() // the first writes may need the statuses, which arrive along with the clock readings
	l.StartClock(g.clocks.Start(g.clock, l, newest))
	return items, nil
}

// Apply hands an entry to Raft.
func (g *proposalGroup) Apply(data []byte, timeout time.Duration) raft.ApplyFuture {
	return raftstate.AbandonOnShutdown(g.state, g.state.Raft().Apply(data, timeout))
}

// NamesTerms reports whether the feature level is high enough for entries to include their term.
func (g *proposalGroup) NamesTerms() bool { return knowsRequests(g.machine) }

// TimesItems reports whether the feature level is high enough for entries to include the times of their items.
func (g *proposalGroup) TimesItems() bool {
	level, _ := g.machine.FeatureLevels()
	return level >= levelTimes
}

// Due returns the timestamp at which the Machine needs an entry even if nobody proposes one.
func (g *proposalGroup) Due() int64 { return g.machine.Due() }

// Clock returns the Machine's clock.
func (g *proposalGroup) Clock() int64 { return g.machine.Clock() }

// Fatal stops this node.
func (g *proposalGroup) Fatal(err error) { g.fatal(err) }

// TransferStuck is called if a leadership transfer never ends. It stops this node with an error that asks for a restart.
func (g *proposalGroup) TransferStuck() { g.fatal(&restartNeeded{cause: errTransferStuck}) }
