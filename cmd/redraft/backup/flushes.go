package backup

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/redraftdb/redraft/cluster"
	"github.com/redraftdb/redraft/cmd/redraft/internal/flushes"
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/slots"
)

// A Flush is a FLUSHALL, FLUSHDB or SWAPDB that can be undone with the files of a Catalog.
type Flush struct {
	Command string
	Time    time.Time // when it began
	Keys    uint64    // keys that it deleted or swapped, in the groups for which there are files
	Entries []string  // the names of its entries, the oldest first; see EntryName

	steps []*flushStep
	slots slots.Set // the slots of all steps
}

// A flushStep is one of the log entries that make up a Flush. In a sharded cluster, each group has one step, or several while slots move.
type flushStep struct {
	group int
	cluster.KeptFlush
	fsm.Flush
}

func (s *flushStep) isInRoot() bool { return s.group == 0 }

// Flushes returns the flushes that have affected keys, or may have affected keys in groups whose files are missing. The oldest comes first.
func (c *Catalog) Flushes() (all []*Flush) {
	for _, steps := range flushes.Collect(c.flushSteps(), (*flushStep).step) {
		f := &Flush{Command: steps[0].Command, Time: time.UnixMilli(steps[0].Time).UTC()}
		for _, s := range steps {
			f.add(s)
		}
		all = append(all, f)
	}
	return slices.DeleteFunc(all, func(f *Flush) bool { return f.Keys == 0 && f.slots == slots.All() })
}

// flushSteps returns the steps in all histories, once each.
func (c *Catalog) flushSteps() (steps []*flushStep) {
	for group, files := range c.groups {
		seen := map[uint64]bool{}
		for _, h := range files.histories {
			for _, kept := range h.Flushes {
				if seen[kept.Index] {
					continue
				}
				s := &flushStep{group: group, KeptFlush: kept}
				if err := json.Unmarshal(kept.Details, &s.Flush); err == nil {
					steps = append(steps, s)
					seen[kept.Index] = true
				}
			}
		}
	}
	return steps
}

func (s *flushStep) step() flushes.Step {
	return flushes.Step{Group: s.group, Index: s.Index, Time: time.UnixMilli(s.Time), Command: s.Command, Part: s.Part, Slots: s.Slots}
}

func (f *Flush) add(s *flushStep) {
	f.steps = append(f.steps, s)
	f.Entries = append(f.Entries, EntryName(s.group, s.Index))
	f.Keys += s.Keys
	f.slots = f.slots.Union(s.Slots)
}

// String describes the flush for users.
func (f *Flush) String() string {
	return fmt.Sprintf("%s (keys: %d) at %s", f.Command, f.Keys, f.Time.Format(TimeLayout))
}

// Caveats returns the reasons why the state before f may lack keys that the user wants back. all is the result of Catalog.Flushes.
func (f *Flush) Caveats(all []*Flush) (caveats []string) {
	if f.Command == fsm.CommandFlushAll && !slices.ContainsFunc(f.steps, (*flushStep).isInRoot) {
		caveats = append(caveats, "the file has only database 0, because these files have no such flush in group 0. "+
			"That is right for a client in cluster mode. Otherwise export on another node too")
	}
	const maxNamed = 3
	others := slices.DeleteFunc(slices.Clone(all), func(o *Flush) bool { return !f.mayBeMistakenFor(o) })
	slices.SortFunc(others, func(a, b *Flush) int { return cmp.Or(cmp.Compare(b.Keys, a.Keys), b.Time.Compare(a.Time)) })
	for _, other := range others[:min(maxNamed, len(others))] {
		caveats = append(caveats, fmt.Sprintf("there was also %v. For its keys, export with --before-flush %s too; --list shows all",
			other, other.Entries[0]))
	}
	return caveats
}

// mayBeMistakenFor reports whether other came before f and affected more keys, or was so close in time that their steps may be mixed up.
func (f *Flush) mayBeMistakenFor(other *Flush) bool {
	isClose := f.steps[0].Part && other.steps[0].Part && f.Time.Sub(other.Time).Abs() <= flushes.MaxGap
	isEarlierAndLarger := other.Keys > f.Keys && !other.Time.After(f.Time)
	return other != f && other.Keys > 0 && (isClose || isEarlierAndLarger)
}

// beforeFlush is a Machine that skips a flush, and the items after it in the same entry. The writes before the flush in that entry were
// acknowledged too, and must not be lost.
type beforeFlush struct {
	cluster.Machine
	flush *cluster.KeptFlush
}

// ApplyAt implements cluster.Machine.
func (m beforeFlush) ApplyAt(index, term uint64, timestamp int64, times []int64, seed uint64, items [][]byte, sinks []any) int {
	if index == m.flush.Index {
		if queues, ok := m.Machine.(interface{ HoldBackFlushes() }); ok { // the flush may have been logged in an earlier entry
			queues.HoldBackFlushes()
		}
		items = items[:min(m.flush.Item, len(items))]
	}
	return m.Machine.ApplyAt(index, term, timestamp, times, seed, items, sinks)
}
