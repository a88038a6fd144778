package backup

import (
	"cmp"
	"encoding/json"
	"slices"
	"time"

	"github.com/redraftdb/redraft/cluster"
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/slots"
)

const (
	// maxStepGap is the longest time between two steps of one flush. It allows for an election, and for a move of slots.
	maxStepGap = 30 * time.Second
	// maxConcurrent is how many flushes may run at the same time, and still be told apart.
	maxConcurrent = 8
)

// A Flush is a FLUSHALL, FLUSHDB or SWAPDB that can be undone with the files of a Catalog.
type Flush struct {
	Command string
	Time    time.Time // when it began
	Keys    uint64    // that it has deleted or swapped, in the groups of which there are files
	Entries []string  // the names of its entries, the oldest first; see EntryName

	steps []*flushStep
	slots slots.Set // of all steps
}

// A flushStep is an entry of a Flush. In a spread cluster each group has one, or several while slots move.
type flushStep struct {
	group int
	cluster.KeptFlush
	fsm.Flush
}

func (s *flushStep) isInRoot() bool { return s.group == 0 }

// Flushes returns the flushes that have affected keys, or may have done so in other groups. The oldest comes first.
func (c *Catalog) Flushes() (all []*Flush) {
	for _, s := range c.flushSteps() {
		recent := all[max(0, len(all)-maxConcurrent):]
		if i := slices.IndexFunc(recent, s.continues); i >= 0 {
			recent[i].add(s)
			continue
		}
		f := &Flush{Command: s.Command, Time: time.UnixMilli(s.Time).UTC()}
		f.add(s)
		all = append(all, f)
	}
	return slices.DeleteFunc(all, func(f *Flush) bool { return f.Keys == 0 && f.slots == slots.All() })
}

// flushSteps returns the steps in all histories, once each, the oldest first.
func (c *Catalog) flushSteps() (steps []*flushStep) {
	for group, files := range c.groups {
		seen := map[uint64]bool{}
		for _, h := range files.histories {
			for _, kept := range h.Flushes {
				if s := (&flushStep{group: group, KeptFlush: kept}); !seen[kept.Index] && json.Unmarshal(kept.Details, &s.Flush) == nil {
					steps, seen[kept.Index] = append(steps, s), true
				}
			}
		}
	}
	slices.SortFunc(steps, func(a, b *flushStep) int {
		return cmp.Or(cmp.Compare(a.Time, b.Time), cmp.Compare(a.group, b.group), cmp.Compare(a.Index, b.Index))
	})
	return steps
}

// continues reports whether s belongs to an earlier flush. The logs do not say so. But a flush empties each slot exactly once, so a step
// that empties a slot again belongs to another one.
func (s *flushStep) continues(f *Flush) bool {
	last := f.steps[len(f.steps)-1]
	if !s.Part || !last.Part || s.Time-last.Time > maxStepGap.Milliseconds() || !s.Slots.Intersect(f.slots).IsEmpty() {
		return false
	}
	if s.isInRoot() && slices.ContainsFunc(f.steps, (*flushStep).isInRoot) {
		return s.Command != fsm.CommandFlushAll // only the first step in group 0 empties the other databases
	}
	return s.Command == f.Command
}

func (f *Flush) add(s *flushStep) {
	f.steps, f.Entries = append(f.steps, s), append(f.Entries, EntryName(s.group, s.Index))
	f.Keys, f.slots = f.Keys+s.Keys, f.slots.Union(s.Slots)
}

// beforeFlush is a Machine that leaves out a flush, and the rest of its entry. The writes before it in the same entry were acknowledged
// too, and must not be lost.
type beforeFlush struct {
	cluster.Machine
	flush *cluster.KeptFlush
}

// Apply implements cluster.Machine.
func (m beforeFlush) Apply(index, term uint64, timestamp int64, seed uint64, items [][]byte, sinks []any) int {
	if index == m.flush.Index {
		items = items[:min(m.flush.Item, len(items))]
	}
	return m.Machine.Apply(index, term, timestamp, seed, items, sinks)
}
