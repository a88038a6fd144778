package reporting

import (
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/event"
	"github.com/redraftdb/redraft/cluster/internal/protocol"
)

// This file logs an event on every node when another node goes down, and when it is back. Only group 0 does so, because it has all nodes.
//
// The leader knows which members answer it, and tells its followers (protocol.Attendance). A node without a leader asks all members for
// their status, and so finds out for itself. A node keeps its opinion until it has evidence to the contrary. So an election, after which the
// new leader knows nothing for a few seconds, neither repeats an event nor brings a dead node back.

// A verdict is what a node has learned about a member since the previous check.
type verdict int

const (
	undecided verdict = iota
	isUp
	isDown
)

// presence is what this node has concluded about another member.
type presence struct {
	down         bool
	failingSince time.Time // when this node, without a leader, first failed to reach the member; zero otherwise
}

// checkPresence logs the members that have gone down or come back, and publishes the result for the followers.
func (o *Outages) checkPresence(now time.Time, maxSilence time.Duration) {
	_, leader := o.State.Leader()
	leads := o.followers != nil
	told := o.Peers.Attendance.Take(leader)
	before := o.presence
	o.presence = map[raft.ServerID]presence{}
	own := new(protocol.Attendance)
	for _, s := range o.Members.All() {
		if s.ID == o.Self.RaftID() {
			continue
		}
		p := presence{down: before[s.ID].down}
		var v verdict
		switch {
		case leads:
			v = o.judgeFollower(s.ID)
		case string(s.ID) == leader:
			v = isUp
		case leader != "":
			v = leadersVerdict(told, s.ID)
		default:
			v, p.failingSince = o.judgeAlone(s.ID, before[s.ID].failingSince, now, maxSilence)
		}
		if v == isDown && !p.down {
			p.down = true
			o.Log.Info(o.Names.Of(s)+" is down, or cannot be reached", event.Outage.Attr())
		} else if v == isUp && p.down {
			p.down = false
			o.Log.Info(o.Names.Of(s)+" is back", event.Outage.Attr())
		}
		o.presence[s.ID] = p
		if p.down {
			own.Down = append(own.Down, string(s.ID))
		} else if v == undecided || !leads { // this node may be elected before the next check
			own.Undecided = append(own.Undecided, string(s.ID))
		}
	}
	o.Peers.Attendance.Publish(own)
}

// judgeFollower returns the verdict of a node that leads.
func (o *Outages) judgeFollower(id raft.ServerID) verdict {
	switch {
	case o.followers[id].logged:
		return isDown
	case o.Peers.Follows(id):
		return isUp
	}
	return undecided
}

// leadersVerdict returns what the leader has said about a member. told is nil if it has said nothing since the previous check.
func leadersVerdict(told *protocol.Attendance, id raft.ServerID) verdict {
	switch {
	case told == nil || slices.Contains(told.Undecided, string(id)):
		return undecided
	case slices.Contains(told.Down, string(id)):
		return isDown
	}
	return isUp
}

// judgeAlone returns the verdict of a node that knows no leader, and the new value of presence.failingSince.
func (o *Outages) judgeAlone(id raft.ServerID, failingSince, now time.Time, maxSilence time.Duration) (verdict, time.Time) {
	status, _ := o.Peers.Last(string(id))
	switch {
	case o.Peers.Failure(string(id)) == nil && status.RequestedAt.After(o.leader.heard):
		return isUp, time.Time{}
	case failingSince.IsZero():
		return undecided, now
	case now.Sub(failingSince) >= maxSilence:
		return isDown, failingSince
	}
	return undecided, failingSince
}
