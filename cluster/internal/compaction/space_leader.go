package compaction

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/redraftdb/redraft/cluster/diskspace"
	"github.com/redraftdb/redraft/cluster/internal/roster"
)

// aloneLimit is how long the leader's disk must be the only one short of space before the leader transfers its leadership. It is also the
// time between two attempts.
const aloneLimit = 5 * time.Second

// updateLimits calculates how much this node may propose, if it leads.
func (s *SpaceMonitor) updateLimits(now time.Time, own *diskspace.Usage) {
	l := s.State.Leadership()
	if l == nil {
		s.Admission.Reset()
		return
	}
	if s.Admission.HasWaiting() || own.Spare() <= 0 { // what fills this disk may fill the others' too
		s.Peers.RequestAll()
	}
	proposed := s.Admission.ProposedBytes()
	voters := s.Members.Voters()
	reported := make([]diskspace.Voter, 0, len(voters))
	for _, v := range voters {
		if v.ID == s.Self.RaftID() {
			reported = append(reported, diskspace.Voter{ID: s.Self.ID, Spare: proposed + own.Spare(), SpareForDeletes: proposed + own.SpareForDeletes()})
			continue
		}
		status, ok := s.Peers.Last(string(v.ID))
		switch {
		case !ok || now.Sub(status.RequestedAt) > roster.MaxStatusAge || status.RequestedAt.Before(l.ElectedAt()):
			// The voter does not answer, or its last status is from before this node was elected: another leader may have sent it entries
			// since.
		case !status.Space.Known:
			reported = append(reported, diskspace.Voter{ID: string(v.ID), Spare: math.MaxInt64, SpareForDeletes: math.MaxInt64})
		default:
			reported = append(reported, diskspace.Voter{ID: string(v.ID), Spare: status.ProposedBytes + status.Space.Spare,
				SpareForDeletes: status.ProposedBytes + status.Space.SpareForDeletes})
		}
	}
	limits := s.Admission.Update(now, reported, len(voters), proposed, own.Segment/2)
	onlyLeaderIsShort := own.Spare() <= 0 && limits.Spare-proposed > 4*own.Segment
	s.transferIfAlone(now, reported, onlyLeaderIsShort)
}

// transferIfAlone transfers the leadership to the voter with the most space when this node's disk has been short of space for aloneLimit,
// while a majority of the voters has had enough. Otherwise the leader's disk could fill up, which would leave the others without a leader
// for a moment. onlyLeaderIsShort says whether that condition holds now.
func (s *SpaceMonitor) transferIfAlone(now time.Time, reported []diskspace.Voter, onlyLeaderIsShort bool) {
	if !onlyLeaderIsShort {
		s.aloneSince = time.Time{}
		return
	}
	if s.aloneSince.IsZero() {
		s.aloneSince = now
	}
	if now.Sub(s.aloneSince) < aloneLimit {
		return
	}
	s.aloneSince = now
	best := slices.MaxFunc(reported, func(a, b diskspace.Voter) int { return cmp.Compare(a.Spare, b.Spare) })
	s.Tasks.Spawn(func() {
		s.Log.Warn("this node's disk is nearly full: it transfers its leadership", "to", s.Names.OfID(best.ID))
		if err := s.TransferLeadership(s.Tasks.Context(), best.ID); err != nil {
			s.Log.Warn("the leadership could not be transferred", "error", err)
		}
	})
}
