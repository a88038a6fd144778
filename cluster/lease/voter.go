package lease

import (
	"log/slog"
	"sync"
	"time"
)

// Voter grants leases to the leader, and decides whether Raft may see a vote. Raft itself knows nothing of leases: the
// transport asks the Voter before it passes a vote on, in either direction. The package comment has the rules.
//
// The methods may be called from any goroutine.
type Voter struct {
	now         func() time.Duration // BootTime, except in tests
	maxDuration time.Duration        // the longest lease that it grants
	log         *slog.Logger
	warned      sync.Once // limits the warning about leases that are too long to one line

	mu         sync.Mutex
	startupEnd time.Duration // until then this node votes for nobody, because it may have granted a lease before it started
	last       Request       // the newest request or release that was accepted
	expires    time.Duration // when the grant to last.Leader ends
	openVotes  int           // vote requests that were passed to Raft and are not answered yet
}

// NewVoter returns the Voter of a node that has just started. maxDuration is the longest lease that it grants. startupDelay
// is the longest lease that it may have granted before its start: for that long it votes for nobody. now is BootTime.
func NewVoter(now func() time.Duration, maxDuration, startupDelay time.Duration, log *slog.Logger) *Voter {
	return &Voter{now: now, maxDuration: maxDuration, log: log, startupEnd: now() + startupDelay}
}

// Grant grants a lease if the rules allow it, and reports whether it did.
//
// currentTerm returns Raft's current term. It is called while the mutex is held, so no vote can slip in between the check and the grant: an
// earlier vote has either changed the term or is still counted in openVotes, and for a later vote AdmitVote sees the grant.
func (v *Voter) Grant(r Request, currentTerm func() uint64) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	now := v.now()
	switch {
	case r.Leader == "" || r.Duration <= 0:
		return false
	case r.Duration > v.maxDuration:
		v.warned.Do(func() {
			v.log.Warn("the leader requests longer leases than this node grants, and has to read without a lease: "+
				"start all nodes with the same profile and lease-timeout", "leader", r.Leader, "requested", r.Duration, "granted", v.maxDuration)
		})
		return false
	case now < v.startupEnd || v.openVotes > 0:
		return false
	case r.Leader != v.last.Leader && now < v.expires:
		return false
	case !v.isNewer(r):
		return false
	case currentTerm() != r.Term:
		return false
	}
	v.last = r
	v.expires = max(v.expires, now+r.Duration) // a shorter lease does not end a longer one
	return true
}

// isNewer reports whether r is newer than the last request or release, if that came from the same leader. The caller holds mu.
func (v *Voter) isNewer(r Request) bool {
	if r.Leader != v.last.Leader {
		return true
	}
	return r.Term > v.last.Term || (r.Term == v.last.Term && r.Sequence > v.last.Sequence)
}

// Release ends the grant to a leader. A release that is older than the last request does nothing: the leader may hold a
// lease that rests on that request.
func (v *Voter) Release(r Request) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if r.Leader == v.last.Leader && v.isNewer(r) {
		v.last, v.expires = r, 0
	}
}

// AdmitVote reports whether Raft may see a request for a vote or a pre-vote from a candidate. If so, no lease is granted
// until the caller calls VoteAnswered. The caller must do so once Raft has answered the request, or is certain never to see it.
func (v *Voter) AdmitVote(candidate string) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	now := v.now()
	holdsLease := candidate != "" && candidate == v.last.Leader
	boundToOther := now < v.expires && !holdsLease
	if now < v.startupEnd || boundToOther {
		return false
	}
	v.openVotes++
	return true
}

// VoteAnswered ends a vote that AdmitVote has admitted.
func (v *Voter) VoteAnswered() {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.openVotes--
}

// StartupEnd returns the time, on the clock of the Voter, at which the startup delay ends.
func (v *Voter) StartupEnd() time.Duration {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.startupEnd
}

// CampaignDelay returns how long this node, whose id is self, must wait before it asks for votes, because of the startup delay or a grant
// to another node.
func (v *Voter) CampaignDelay(self string) time.Duration {
	v.mu.Lock()
	defer v.mu.Unlock()
	until := v.startupEnd
	if v.last.Leader != self {
		until = max(until, v.expires)
	}
	return max(0, until-v.now())
}
