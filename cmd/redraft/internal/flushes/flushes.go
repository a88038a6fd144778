// Package flushes finds out which log entries belong to the same FLUSHALL, FLUSHDB or SWAPDB.
//
// In a sharded cluster, a flush has a step in the log of each group, or several while slots move. The logs do not record which steps belong
// together. But a flush empties each slot exactly once, so a step that empties a slot again belongs to another flush. `redraft export` and
// the console both use this package, so they list the same flushes.
package flushes

import (
	"cmp"
	"slices"
	"time"

	"github.com/redraftdb/redraft/fsm/slots"
)

// MaxGap is the longest time between two steps of one flush. It leaves time for an election, and for a slot move.
const MaxGap = 30 * time.Second

// maxConcurrent is how many flushes may run at the same time, and still be told apart.
const maxConcurrent = 8

// A Step is a log entry that flushes.
type Step struct {
	Group   int
	Index   uint64
	Time    time.Time
	Command string    // such as "FLUSHALL" or "FLUSHDB of database 3"
	Part    bool      // the cluster is sharded, so the flush may have further steps
	Slots   slots.Set // the slots that the step has emptied
}

// flush is the state of a flush while its steps are collected.
type flush struct {
	first, last Step
	hasRoot     bool      // one of its steps is in group 0
	slots       slots.Set // the slots of all steps
}

// Collect sorts entries into the flushes that caused them. Both the flushes and their entries are ordered by time, the oldest first. It
// reorders entries.
func Collect[Entry any](entries []Entry, stepOf func(Entry) Step) (collected [][]Entry) {
	slices.SortFunc(entries, func(x, y Entry) int {
		a, b := stepOf(x), stepOf(y)
		return cmp.Or(a.Time.Compare(b.Time), cmp.Compare(a.Group, b.Group), cmp.Compare(a.Index, b.Index))
	})
	var all []flush
	for _, e := range entries {
		s := stepOf(e)
		i := max(0, len(all)-maxConcurrent)
		for i < len(all) && !all[i].isContinuedBy(s) {
			i++
		}
		if i == len(all) {
			all = append(all, flush{first: s})
			collected = append(collected, nil)
		}
		all[i].add(s)
		collected[i] = append(collected[i], e)
	}
	return collected
}

func (f *flush) add(s Step) {
	f.last = s
	f.hasRoot = f.hasRoot || s.Group == 0
	f.slots = f.slots.Union(s.Slots)
}

func (f *flush) isContinuedBy(s Step) bool {
	if !s.Part || !f.last.Part || s.Time.Sub(f.last.Time) > MaxGap || !s.Slots.Intersect(f.slots).IsEmpty() {
		return false
	}
	if s.Group == 0 && f.hasRoot {
		// Only the first step in group 0 empties the other databases, so a second FLUSHALL there belongs to another flush.
		return s.Command != "FLUSHALL"
	}
	return s.Command == f.first.Command
}
