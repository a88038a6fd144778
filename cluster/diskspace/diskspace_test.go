package diskspace

import (
	"math"
	"testing"
	"time"
)

// TestNewLimits: the limit must be the space that a majority of the voters has.
func TestNewLimits(t *testing.T) {
	const proposed = 100
	for _, c := range []struct {
		voters int
		spare  []int64 // the space beyond what was proposed, of the voters that have reported
		want   int64
		short  int
	}{
		{1, []int64{5}, 5, 0},
		{2, []int64{5, 3}, 3, 0},
		{3, []int64{5, -3, 7}, 5, 1},      // one full disk does not matter
		{3, []int64{5, -3, -7}, -3, 2},    // two full disks leave no majority
		{3, []int64{5, -3}, -3, 1},        // the third voter has not reported
		{3, []int64{-5, 8, 8}, 8, 1},      // the full disk is this node's own
		{5, []int64{1, 2, 3, 4, 5}, 3, 0}, // a majority has at least 3
		{5, []int64{-1, -1, 3, 4, 5}, 3, 2},
		{5, []int64{-1, 3, 4, 5}, 3, 1},
		{5, []int64{9}, 9, 0}, // the other voters have not reported yet
	} {
		var reported []Voter
		for i, s := range c.spare {
			reported = append(reported, Voter{string(rune('a' + i)), proposed + s, proposed + s + 10})
		}
		l := NewLimits(reported, c.voters, proposed)
		if l.Spare-proposed != c.want || l.SpareForDeletes-proposed != c.want+10 || len(l.Short) != c.short {
			t.Errorf("NewLimits for %d voters with spare space %v: %+v, want %d spare bytes and %d short disks", c.voters, c.spare, l, c.want, c.short)
		}
	}
	if l := NewLimits(nil, 3, proposed); l.Spare != math.MaxInt64 {
		t.Errorf("limits without any report: %+v, want no limit", l)
	}
}

// TestDecodeReport: the numbers of another node must be limited, so that sums of them cannot overflow.
func TestDecodeReport(t *testing.T) {
	r, _ := DecodeReport(Report{Known: true, Spare: math.MaxInt64, SpareForDeletes: math.MinInt64}.Append(nil))
	if r.Spare != maxReported || r.SpareForDeletes != -maxReported {
		t.Errorf("decoded %+v, want both numbers limited to ±maxReported", r)
	}
}

// TestStage: Change must report once that a stage has begun, and once that it has been over for some time.
func TestStage(t *testing.T) {
	var s Stage
	now := time.Now()
	for i, c := range []struct {
		after        time.Duration
		on           bool
		began, ended bool
	}{
		{0, false, false, false},
		{1, true, true, false},
		{2, true, false, false},
		{3, false, false, false},
		{4, true, false, false},
		{4 + stageEndDelay - 1, false, false, false},
		{4 + stageEndDelay, false, false, true},
		{5 + stageEndDelay, false, false, false},
	} {
		if began, ended := s.Change(c.on, now.Add(c.after)); began != c.began || ended != c.ended {
			t.Errorf("step %d: Change returned %v, %v, want %v, %v", i, began, ended, c.began, c.ended)
		}
	}
}

// TestRefusing: writes must be refused after there has been no spare space for the time Patience, or after a proposal has timed
// out waiting for space. They must be accepted again when there is enough space.
func TestRefusing(t *testing.T) {
	const enough = 10
	now := time.Now()
	var before *Limits
	for i, c := range []struct {
		after    time.Duration
		left     int64
		timedOut bool
		refusing bool
	}{
		{0, 5, false, false},
		{1, 0, false, false},
		{Patience, 0, false, false},
		{Patience + 1, -1, false, true},
		{Patience + 2, enough, false, true},
		{Patience + 3, enough + 1, false, false},
		{Patience + 4, 1, true, true},
		{Patience + 5, 1, false, true},
		{Patience + 6, enough + 1, true, false},
		{Patience + 7, 0, false, false},
	} {
		l := &Limits{Spare: 100 + c.left}
		l.Follow(before, now.Add(c.after), 100, enough, c.timedOut)
		if l.Refusing != c.refusing {
			t.Errorf("step %d: Refusing is %v, want %v", i, l.Refusing, c.refusing)
		}
		before = l
	}
}
