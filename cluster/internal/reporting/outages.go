package reporting

import (
	"errors"
	"log/slog"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/event"
	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/internal/raftstate"
	"github.com/redraftdb/redraft/cluster/internal/roster"
	"github.com/redraftdb/redraft/cluster/link"
)

// A silent member or a missing leader is logged after outageAfter, or after outageTimeouts heartbeat timeouts if that is longer. An
// election or a quick restart takes less time.
const (
	outageAfter    = 3 * time.Second
	outageTimeouts = 5
)

// absenceAfter is how long a node that is running may stay silent in a data group before a warning is logged. A new member has to create
// its files first, and a node that starts opens its groups last.
const absenceAfter = time.Minute

// Outages logs one warning when a member stops answering the leader, and one line when it is back. On the other nodes it does the
// same when they lose the leader. In group 0, it also logs an event on every node when another node goes down or is back (presence.go).
// Only the group's housekeeping goroutine uses it.
type Outages struct {
	Self             protocol.Self
	State            *raftstate.State
	Members          *roster.Members
	Peers            *roster.Peers
	Names            *roster.Names
	Log              *slog.Logger
	HeartbeatTimeout time.Duration

	// LastAnswer returns when a member last answered one of Raft's messages.
	LastAnswer func(raft.ServerID) time.Time

	followers map[raft.ServerID]outage // the other members, while this node leads
	// leader records when this node last knew of any leader. Nothing is logged here before the first leader is known, because until then
	// the caller of cluster.Open logs what the node is waiting for.
	leader   outage
	presence map[raft.ServerID]presence // the other members; only in group 0
}

// outage records when a node was last heard from, and whether its silence since then was logged.
type outage struct {
	heard  time.Time
	logged bool
	// These are for a node that is running but silent in a data group. noted is set once that has been logged as a notice, and absent once
	// it has been logged as a warning.
	noted, absent bool
}

// Check logs the outages that have begun or ended since the previous call. It is called once a second.
func (o *Outages) Check(now time.Time) {
	maxSilence := max(outageAfter, outageTimeouts*o.HeartbeatTimeout)
	o.checkLeader(now, maxSilence)
	o.checkFollowers(now, maxSilence)
	if o.Self.Group == 0 && !o.leader.heard.IsZero() && !o.Members.WasRemoved() {
		o.checkPresence(now, maxSilence)
	}
}

// checkFollowers updates o.followers. It sets them to nil unless this node leads.
func (o *Outages) checkFollowers(now time.Time, maxSilence time.Duration) {
	before := o.followers
	if o.State.Leadership() == nil {
		o.followers = nil
		return
	}
	o.followers = map[raft.ServerID]outage{}
	for _, s := range o.Members.All() {
		if state, ok := before[s.ID]; ok {
			o.followers[s.ID] = o.checkPeer(s, state, now, maxSilence)
		} else if s.ID != o.Self.RaftID() {
			o.followers[s.ID] = outage{heard: now}
		}
	}
}

// checkPeer logs a line if a member has stopped answering or is back. It returns the member's updated state.
func (o *Outages) checkPeer(s raft.Server, state outage, now time.Time, maxSilence time.Duration) outage {
	if answered := o.LastAnswer(s.ID); answered.After(state.heard) {
		if state.logged || state.absent {
			o.Log.Info(o.Names.Of(s)+" answers again", "after", answered.Sub(state.heard).Round(time.Second))
		}
		return outage{heard: answered}
	}
	silence := now.Sub(state.heard)
	if state.logged || silence < maxSilence {
		return state
	}
	log := o.Log
	err := o.Peers.Failure(string(s.ID))
	if err != nil {
		log = log.With("error", err)
	}
	nodeIsUp := o.Self.Group != 0 && (err == nil || errors.Is(err, link.ErrRemote))
	switch {
	case nodeIsUp && !state.noted:
		state.noted = true
		log.Info(o.Names.Of(s) + " runs, but takes no part in " + event.Subject(o.Self.Group) + " yet")
	case nodeIsUp && !state.absent && silence >= absenceAfter:
		state.absent = true
		log.Warn(o.Names.Of(s) + " runs, but still takes no part in " + event.Subject(o.Self.Group) + ": see its log")
	case !nodeIsUp && (roster.IsPlaceholder(s) || errors.Is(err, link.ErrWrongNode)):
		state.logged = true
		log.Warn(o.Names.Of(s) + " does not answer, and another node has its address. If it is gone for good, run `redraft member replace`")
	case !nodeIsUp:
		state.logged = true
		log.Warn(o.Names.Of(s) + " does not answer: check that it runs and can be reached. If it is gone for good, run `redraft member replace`")
	}
	return state
}

// checkLeader logs a line if this node has been without a leader for maxSilence, or has a leader again.
func (o *Outages) checkLeader(now time.Time, maxSilence time.Duration) {
	_, id := o.State.Leader()
	switch {
	case id != "":
		if o.leader.logged {
			o.Log.Info("this node reaches a leader again", "leader", o.Names.OfID(id), "after", now.Sub(o.leader.heard).Round(time.Second))
		}
		o.leader = outage{heard: now}
	case o.leader.heard.IsZero() || o.leader.logged || o.Members.WasRemoved():
	case now.Sub(o.leader.heard) >= maxSilence:
		o.leader.logged = true
		var silent []string
		for _, s := range o.Members.Voters() {
			if o.Peers.Failure(string(s.ID)) != nil {
				silent = append(silent, string(s.ID))
			}
		}
		o.Log.Warn("this node reaches no leader"+event.Of(o.Self.Group)+", so it refuses writes: check that a majority of the voters runs "+
			"and can be reached", "unreachable", o.Names.List(silent))
	}
}
