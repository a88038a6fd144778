package diskspace

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Admission decides which proposals a leader accepts. It implements proposal.Space.
//
// A proposal for which there is no room waits for the next check of the disks, and tries again. It is refused once it has waited for
// Patience. While Limits.Refusing is set, a proposal that may make the data larger is refused at once. All methods may be called from any
// goroutine.
type Admission struct {
	leads      func() bool
	needsSpace func(item []byte) bool
	check      func()

	limits   atomic.Pointer[Limits] // nil while another node leads, and until a new leader has checked the disks
	proposed atomic.Int64
	waiting  atomic.Int32 // number of proposals that wait for space
	timedOut atomic.Bool  // a proposal has waited for Patience since the last Update

	mu      sync.Mutex
	checked chan struct{} // closed by the next call of Checked
}

// NewAdmission returns an Admission without limits. leads reports whether this node leads. needsSpace reports whether an item may make the
// data larger; if it is nil, no item does. check requests a check of the disks, and must not wait for it.
func NewAdmission(leads func() bool, needsSpace func(item []byte) bool, check func()) *Admission {
	return &Admission{leads: leads, needsSpace: needsSpace, check: check, checked: make(chan struct{})}
}

// Proposed adds the size of an entry that this node proposes to the total that ProposedBytes returns.
func (a *Admission) Proposed(size int) { a.proposed.Add(int64(size)) }

// ProposedBytes returns the size of all entries that this node has proposed since its start.
func (a *Admission) ProposedBytes() int64 { return a.proposed.Load() }

// HasRoom reports whether there is space for a proposal of size bytes, in addition to the bytes that are already queued.
func (a *Admission) HasRoom(queued, size int, items [][]byte) bool {
	l := a.limits.Load()
	if l == nil { // a new leader has to check the disks first; if another node leads, the proposer refuses the proposal
		return !a.leads()
	}
	total := a.proposed.Load() + int64(queued) + int64(size)
	return l.Allow(total, int64(size), func() bool { return a.anyNeedsSpace(items) })
}

// anyNeedsSpace reports whether one of the items may make the data larger.
func (a *Admission) anyNeedsSpace(items [][]byte) bool {
	return a.needsSpace != nil && slices.ContainsFunc(items, a.needsSpace)
}

// Wait waits for the next check of the disks. A proposal for which there was no room calls it before it tries again. firstTry is the time
// of its first attempt. Wait returns false if the proposal is to be refused: because it needs space and this leader refuses such proposals,
// because it has waited for Patience, or because done is closed.
func (a *Admission) Wait(firstTry time.Time, items [][]byte, done <-chan struct{}) bool {
	if a.Refuses() && a.anyNeedsSpace(items) {
		return false
	}
	if time.Since(firstTry) >= Patience {
		a.timedOut.Store(true)
		a.check()
		return false
	}
	a.mu.Lock()
	checked := a.checked
	a.mu.Unlock()
	a.waiting.Add(1)
	defer a.waiting.Add(-1)
	a.check()
	select {
	case <-checked:
		return true
	case <-done:
		return false
	}
}

// HasWaiting reports whether a proposal waits for space.
func (a *Admission) HasWaiting() bool { return a.waiting.Load() > 0 }

// Checked wakes the proposals that wait. It is called after each check of the disks.
func (a *Admission) Checked() {
	a.mu.Lock()
	defer a.mu.Unlock()
	close(a.checked)
	a.checked = make(chan struct{})
}

// Update replaces the limits, and returns the new ones. The arguments are the same as for NewLimits and Limits.Follow.
func (a *Admission) Update(now time.Time, reported []Voter, voters int, proposed, resumeAbove int64) *Limits {
	l := NewLimits(reported, voters, proposed)
	l.Follow(a.limits.Load(), now, proposed, resumeAbove, a.timedOut.Swap(false))
	a.limits.Store(l)
	return l
}

// Reset forgets the limits, because this node no longer leads, or has just been elected.
func (a *Admission) Reset() { a.limits.Store(nil) }

// Limits returns the current limits, or nil while another node leads, and until a new leader has checked the disks. The caller must not
// modify the result.
func (a *Admission) Limits() *Limits { return a.limits.Load() }

// Refuses reports whether this node leads and refuses proposals that need space. It costs only an atomic load.
func (a *Admission) Refuses() bool {
	l := a.limits.Load()
	return l != nil && l.Refusing
}
