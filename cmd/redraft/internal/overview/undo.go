package overview

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/flushes"
	"github.com/redraftdb/redraft/fsm/slots"
)

// Undo is the content of INFO undo: the flushes that the nodes can undo.
type Undo struct {
	Nodes   []*UndoNode // the node that was asked comes first; empty if that node runs an older version
	Flushes []*Flush    // the newest first
}

// An UndoNode is a member of the cluster that may keep undo files. Its strings are printable.
type UndoNode struct {
	Name      string
	Known     bool          // it has answered, so the following fields are set
	Dir       string        // its data directory
	Keep      time.Duration // undo-keep
	Truncated bool          // it has reported only its newest flushes
}

// A Flush is a FLUSHALL, FLUSHDB or SWAPDB. In a sharded cluster, it has an entry in the log of each group.
type Flush struct {
	Command string // such as "FLUSHDB of database 3" or "SWAPDB 0 1"
	Time    time.Time
	Keys    int64
	Entries []*FlushEntry // the oldest first

	isSharded bool
	slots     slots.Set // the slots that the entries have emptied
}

// A FlushEntry is a log entry of a Flush.
type FlushEntry struct {
	Name    string      // INDEX or GROUP/INDEX, as for `redraft export --before-flush`
	Keepers []*UndoNode // the nodes that have its undo files

	step flushes.Step
	keys int64
}

// An Export is one run of `redraft export`.
type Export struct {
	Node  *UndoNode
	Entry string // the value for --before-flush
}

// ParseUndo reads the undo section of an INFO reply. Like `redraft export --list`, it omits flushes that found no keys.
func ParseUndo(info string) (u Undo) {
	nodes := recordsNamed(info, "undo_node")
	slices.SortStableFunc(nodes, func(a, b record) int {
		return cmp.Or(cmp.Compare(b["self"], a["self"]), compareAddrs(a["addr"], b["addr"]))
	})
	kept := recordsNamed(info, "undo_flush")
	var entries []*FlushEntry
	byName := map[string]*FlushEntry{}
	for _, r := range nodes {
		n := &UndoNode{Name: cmp.Or(r["addr"], r["id"]), Known: r.is("known"), Dir: r["dir"],
			Keep: time.Duration(r.number("keep_hours")) * time.Hour, Truncated: r.is("truncated")}
		u.Nodes = append(u.Nodes, n)
		for _, k := range kept.where("node", r["id"]) {
			name := EntryName(k.number("group"), k.number("index"))
			if byName[name] == nil {
				byName[name] = &FlushEntry{Name: name, step: stepOf(k), keys: k.number("keys")}
				entries = append(entries, byName[name])
			}
			byName[name].Keepers = append(byName[name].Keepers, n)
		}
	}
	u.Flushes = slices.DeleteFunc(flushesOf(entries), func(f *Flush) bool { return f.Keys == 0 && f.MissingSlots() == 0 })
	slices.Reverse(u.Flushes)
	return u
}

// EntryName returns the name by which `redraft export` knows an entry of a group's log.
func EntryName(group, index int64) string {
	if group == 0 {
		return fmt.Sprint(index)
	}
	return fmt.Sprintf("%d/%d", group, index)
}

// recordsNamed returns the records in the lines of info whose names consist of prefix and a number.
func recordsNamed(info, prefix string) (list records) {
	for line := range strings.Lines(info) {
		name, value, _ := strings.Cut(strings.TrimRight(line, "\r\n"), ":")
		if strings.TrimRight(name, "0123456789") == prefix {
			list = append(list, parseRecord(value))
		}
	}
	return list
}

// stepOf reads a record named undo_flush.
func stepOf(r record) flushes.Step {
	emptied, _ := slots.Parse(r["slots"]) // after an error, the slots count as missing
	return flushes.Step{Group: int(r.number("group")), Index: uint64(r.number("index")), Time: time.UnixMilli(r.number("time")),
		Command: r["command"], Part: r.is("part"), Slots: emptied}
}

// flushesOf sorts entries into the flushes that caused them, the oldest first.
func flushesOf(entries []*FlushEntry) (all []*Flush) {
	for _, own := range flushes.Collect(entries, func(e *FlushEntry) flushes.Step { return e.step }) {
		first := own[0].step
		f := &Flush{Command: first.Command, Time: first.Time, Entries: own, isSharded: first.Part}
		for _, e := range own {
			f.Keys += e.keys
			f.slots = f.slots.Union(e.step.Slots)
		}
		all = append(all, f)
	}
	return all
}

// MissingSlots returns the number of slots for which no node has reported an entry of f. Either the flush has not reached these slots, or
// their undo files are not available.
func (f *Flush) MissingSlots() int {
	if !f.isSharded {
		return 0
	}
	return slots.Count - f.slots.Len()
}

// Exports returns exports that together cover all entries of f. It uses few nodes, and prefers those that come first in nodes.
func (f *Flush) Exports(nodes []*UndoNode) (exports []Export) {
	missing := slices.Clone(f.Entries)
	for range nodes {
		var best Export
		most := 0
		for _, n := range nodes {
			if covered := count(missing, n.keeps); covered > most {
				most = covered
				best = Export{n, missing[slices.IndexFunc(missing, n.keeps)].Name}
			}
		}
		if most > 0 {
			exports = append(exports, best)
			missing = slices.DeleteFunc(missing, best.Node.keeps)
		}
	}
	return exports
}

func (n *UndoNode) keeps(e *FlushEntry) bool { return slices.Contains(e.Keepers, n) }

// Expires returns the time until which every entry of f is kept by at least one node, according to undo-keep.
func (f *Flush) Expires() (first time.Time) {
	for _, e := range f.Entries {
		longest := slices.MaxFunc(e.Keepers, func(a, b *UndoNode) int { return cmp.Compare(a.Keep, b.Keep) })
		if end := e.step.Time.Add(longest.Keep); first.IsZero() || end.Before(first) {
			first = end
		}
	}
	return first
}

// Find returns the flush that has an entry with the given name, or nil.
func (u Undo) Find(entry string) *Flush {
	for _, f := range u.Flushes {
		if slices.ContainsFunc(f.Entries, func(e *FlushEntry) bool { return e.Name == entry }) {
			return f
		}
	}
	return nil
}
