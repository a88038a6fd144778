package diskspace

import (
	"math"
	"slices"
	"time"
)

const (
	// Patience is how long disks have to be short of space before writes are refused. Until then writes wait, because a
	// snapshot may be about to free space.
	Patience = 3 * time.Second
	// SmallProposal is the largest size in bytes of a proposal that may use the reserve, which is the space that a node keeps free for its
	// next snapshot and for the log (Usage.Reserved).
	SmallProposal = 256 << 10
)

// Voter says how much a leader may propose before a voter has no space left. The figures count all bytes that the leader has proposed since
// its start, not only those that are still to come. So they remain valid even if they arrive late: whatever was proposed in the meantime
// counts against them.
type Voter struct {
	ID                     string
	Spare, SpareForDeletes int64
}

// Limits say how much a leader may propose before a majority of the voters has no space left. Like the figures of Voter, they
// count all bytes since the leader's start.
//
// A write needs only a majority. One of three disks may fill up and stop its node, but a second one must not. So the voters are ranked by
// free space, and the last voter needed for a majority sets the limit. With three voters, that is the voter with the second most space.
type Limits struct {
	// Spare is the limit for all proposals, and SpareForDeletes is the limit for small proposals that do not make the data larger.
	Spare, SpareForDeletes int64
	// Short lists the IDs of the voters that have no space to spare.
	Short []string
	// Refusing says that proposals are refused at once if they may make the data larger.
	Refusing bool

	shortSince time.Time // when Spare was reached; zero while there is space to spare
}

// NewLimits calculates the limits from the figures of the voters that have reported recently, including the leader. voters is the total
// number of voters, and proposed is how many bytes the leader has proposed.
func NewLimits(reported []Voter, voters int, proposed int64) *Limits {
	l := &Limits{Spare: math.MaxInt64, SpareForDeletes: math.MaxInt64}
	if len(reported) == 0 {
		return l
	}
	var spare, deletes []int64
	for _, v := range reported {
		spare = append(spare, v.Spare)
		deletes = append(deletes, v.SpareForDeletes)
		if v.Spare <= proposed {
			l.Short = append(l.Short, v.ID)
		}
	}
	slices.Sort(spare)
	slices.Sort(deletes)
	limiting := max(0, len(reported)-(voters/2+1)) // the voter with the least space among those needed for a majority
	l.Spare = spare[limiting]
	l.SpareForDeletes = deletes[limiting]
	return l
}

// Follow sets l.Refusing, given the previous limits, which may be nil. Refusing begins when there has been no space for Patience, or when
// timedOut says that a proposal has waited that long. It ends when the remaining space exceeds resumeAbove bytes.
func (l *Limits) Follow(before *Limits, now time.Time, proposed, resumeAbove int64, timedOut bool) {
	if before == nil {
		before = &Limits{}
	}
	left := l.Spare - proposed
	if left <= 0 {
		l.shortSince = before.shortSince
		if l.shortSince.IsZero() {
			l.shortSince = now
		}
	}
	stillShort := (before.Refusing || timedOut) && left <= resumeAbove
	fullForLong := left <= 0 && now.Sub(l.shortSince) >= Patience
	l.Refusing = stillShort || fullForLong
}

// Allow reports whether there is space for a proposal of size bytes. total is the number of bytes proposed so far, including this proposal.
// needsSpace reports whether the proposal may make the data larger.
//
// A proposal that may grow the data never uses the reserve, not even before such proposals are refused. Otherwise a fast writer would use
// it up within Patience, and there would be no room for the snapshot that frees space.
func (l *Limits) Allow(total, size int64, needsSpace func() bool) bool {
	if total <= l.Spare {
		return true
	}
	return size <= SmallProposal && total <= l.SpareForDeletes && !needsSpace()
}
