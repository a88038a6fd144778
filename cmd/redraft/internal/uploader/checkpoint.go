package uploader

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/bucket"
	"github.com/redraftdb/redraft/fsm/clustermap"
)

// neededGroups returns the groups that a checkpoint must cover: group 0, and each group that has had slots or may have some by now.
func neededGroups(m *clustermap.Map) (numbers []int) {
	for i := range m.Groups {
		g := &m.Groups[i]
		unused := g.Slots.IsEmpty() && g.Incoming.IsEmpty() && g.LastAttempt == 0
		if g.Number == 0 || !unused {
			numbers = append(numbers, g.Number)
		}
	}
	return numbers
}

// reports are the reports of a poll, by the number of the group.
type reports map[int]report

// reportsIn collects the reports in answers. Around an election, two nodes may report on one group. Then the later reach counts.
func reportsIn(answers []answer) reports {
	all := reports{}
	for _, a := range answers {
		for _, r := range a.Reports {
			if other, ok := all[r.Group]; !ok || r.Reach.Time > other.Reach.Time {
				all[r.Group] = r
			}
		}
	}
	return all
}

func (all reports) areDrained(groups []int) bool {
	return !slices.ContainsFunc(groups, func(number int) bool { return !all[number].Drained })
}

func (all reports) anyDiverged() bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(all)), func(r report) bool { return r.Diverged })
}

// uploaded returns the value of result.Uploaded.
func (all reports) uploaded() map[int]uint64 {
	indexes := map[int]uint64{}
	for number, r := range all {
		if r.Uploaded != 0 {
			indexes[number] = r.Uploaded
		}
	}
	return indexes
}

// problem returns the first problem of the groups. A missing report is normal during an election, so it counts only if isLate is set.
func (all reports) problem(groups []int, isLate bool) error {
	for _, number := range groups {
		r, ok := all[number]
		switch {
		case r.Problem != "":
			return fmt.Errorf("group %d: %s", number, r.Problem)
		case !ok && isLate:
			return fmt.Errorf("no node uploads group %d: check that the group has a leader, and that all nodes have the same backup-url", number)
		}
	}
	return nil
}

// commonTime returns the latest time to which all of the groups can be restored, and its age. The time is 0 if they have none in common.
func (all reports) commonTime(groups []int) (timestamp int64, age time.Duration) {
	timestamp = math.MaxInt64
	var from int64
	for _, number := range groups {
		r := all[number]
		timestamp = min(timestamp, r.Reach.Time)
		from = max(from, r.From)
		age = max(age, time.Duration(r.AgeMS)*time.Millisecond)
	}
	if timestamp < from {
		return 0, 0
	}
	return timestamp, age
}

// advanceCheckpoint gives h the checkpoint that follows from the reports, if that is later than the one it has. m is the cluster map from
// before the reports.
//
// A group that has left the cluster map gives no report, and its last entries may be missing. So the checkpoint moves only to a time after
// the group had left, when other groups had all its slots.
func (c *coordinator) advanceCheckpoint(h *held, m *clustermap.Map, all reports, needed []int) {
	old := h.Checkpoint
	departed := departedSince(&old, m, needed)
	if len(departed) > 0 && c.departure.IsZero() {
		c.departure = time.Now()
	}
	timestamp, age := all.commonTime(needed)
	asOf := time.Now().Add(-age)
	if timestamp <= old.Time || asOf.Before(c.departure) {
		return
	}
	next := bucket.Checkpoint{Time: timestamp, Groups: map[int]bucket.GroupRecord{}, LastGroup: m.LastGroup, Earliest: old.Earliest}
	for number, g := range old.Groups {
		if !c.retention.hasDeleted(number) {
			next.Groups[number] = g
		}
	}
	for _, number := range needed {
		next.Groups[number] = bucket.GroupRecord{Reach: all[number].Reach, Since: recordOf(&old, number).Since}
	}
	if old.Time != 0 {
		for _, number := range departed {
			g := recordOf(&old, number)
			g.Left = timestamp
			next.Groups[number] = g
		}
	} else if len(departed) > 0 { // these are all groups that the cluster has ever dropped, which may be too many to record
		next.Earliest = timestamp
	}
	for i := range m.Groups {
		if number := m.Groups[i].Number; !slices.Contains(needed, number) {
			next.Unused = append(next.Unused, number)
		}
	}
	h.Checkpoint = next
	h.asOf = asOf
	c.departure = time.Time{}
}

// recordOf returns a group's record in a checkpoint. A data group without a record has had no slots until then.
func recordOf(c *bucket.Checkpoint, number int) bucket.GroupRecord {
	g, isRecorded := c.Groups[number]
	if !isRecorded && number != 0 {
		g.Since = c.Time
	}
	return g
}

// departedSince returns the groups that have left the cluster since a checkpoint, including those that it has no record of.
func departedSince(c *bucket.Checkpoint, m *clustermap.Map, needed []int) (numbers []int) {
	for number, g := range c.Groups {
		if g.Left == 0 && !slices.Contains(needed, number) {
			numbers = append(numbers, number)
		}
	}
	for number := 1; number <= m.LastGroup; number++ {
		_, isRecorded := c.Groups[number]
		isNewOrUnused := number > c.LastGroup || slices.Contains(c.Unused, number)
		if !isRecorded && isNewOrUnused && hasLeft(m, number) {
			numbers = append(numbers, number)
		}
	}
	return numbers
}

// hasLeft reports whether a group has been removed from the cluster map.
func hasLeft(m *clustermap.Map, number int) bool {
	return number <= m.LastGroup && m.Group(number) == nil
}
