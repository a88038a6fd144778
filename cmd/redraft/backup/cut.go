package backup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/snapshot"
)

// The states that a Rebuild has reached may not fit together: one group's clock is behind, or its files reach further, so that it has a
// message that its sender has not sent yet. It may then have half of a transaction.
//
//  1. While a group is replayed, a receipt is noted for each entry that makes it depend on a later state of another group.
//  2. A group that has a receipt beyond the other group's state goes back to just before that entry. This is repeated until no group
//     has such a receipt, and only then are the groups replayed again. The result is the latest consistent cut.
//  3. The transactions that are pending in that cut are finished (settle.go).

// maxReceipts limits the receipts that are kept for each pair of groups. If older ones are needed, the group is replayed once more.
const maxReceipts = 1 << 18

// A receipt records that, from entry on, a group depends on the state needs of another group. If older receipts were dropped, the dependency
// may have begun earlier.
type receipt struct {
	entry fsm.GroupPosition
	needs fsm.GroupPosition
}

// receipts has the receipts of one group, by the number of the other group, the oldest first.
type receipts struct {
	byGroup map[int][]receipt
	scratch []fsm.GroupPosition
}

// note is called when the machine has applied an entry.
func (r *receipts) note(m *fsm.Machine, entry fsm.GroupPosition) {
	r.scratch = m.AppendDependencies(r.scratch[:0])
	for _, needs := range r.scratch {
		list := r.byGroup[needs.Group]
		if len(list) > 0 && list[len(list)-1].needs == needs {
			continue
		}
		if len(list) == maxReceipts {
			list = slices.Delete(list, 0, maxReceipts/2)
		}
		if r.byGroup == nil {
			r.byGroup = map[int][]receipt{}
		}
		r.byGroup[needs.Group] = append(list, receipt{entry, needs})
	}
}

// limit returns the latest state, up to own, that does not depend on anything after other.
func (r *receipts) limit(own, other fsm.GroupPosition) fsm.GroupPosition {
	for _, receipt := range slices.Backward(r.byGroup[other.Group]) {
		if !receipt.needs.IsAfter(other) {
			break
		}
		if receipt.entry.Index <= own.Index {
			own = receipt.entry
			own.Index--
		}
	}
	return own
}

// latestCut is step 2, without the replays. It returns a position for each group.
func latestCut(groups []*groupState) []fsm.GroupPosition {
	cut := make([]fsm.GroupPosition, len(groups))
	for i, g := range groups {
		cut[i] = g.position()
	}
	for changed := true; changed; {
		changed = false
		for i, g := range groups {
			for _, other := range cut {
				limit := g.receipts.limit(cut[i], other)
				changed = changed || limit != cut[i]
				cut[i] = limit
			}
		}
	}
	return cut
}

// makeWhole rolls groups back and settles them, so that each transaction is in all its groups or in none. If a group has several states, it
// uses the one that State.group returns. isLatest says that each group was brought to the end of its files.
func (r *Rebuild) makeWhole(ctx context.Context, s *State, isLatest bool) error {
	all := slices.DeleteFunc(slices.Clone(s.groups), func(g *groupState) bool { return g != s.group(g.Group) })
	if !slices.ContainsFunc(all, func(g *groupState) bool { return g.hasSpannedGroups }) {
		return nil
	}
	for {
		groups := slices.DeleteFunc(slices.Clone(all), func(g *groupState) bool { return (isLatest || g.endsEarly) && g.isSuperseded(all) })
		changed := false
		for i, limit := range latestCut(groups) {
			if limit.Index == groups[i].Index {
				continue
			}
			if err := r.goBack(ctx, groups[i], limit.Index); err != nil {
				return fmt.Errorf("group %d has transactions that another group's files lack, and cannot go back to entry %d: %w",
					limit.Group, limit.Index, err)
			}
			changed = true
		}
		if !changed {
			return r.settle(groups)
		}
	}
}

// isSuperseded reports whether the files of a data group end early, and later states of other groups have all its slots. That happens when a
// group is dropped before its last entries are archived. The others need not go back for such a group.
func (g *groupState) isSuperseded(all []*groupState) bool {
	own := g.position()
	left := g.slots
	lacksEntries := false
	for _, other := range all {
		lacksEntries = lacksEntries || other.receipts.limit(other.position(), own) != other.position()
		if other.Time.After(g.Time) {
			left = left.Minus(other.slots)
		}
	}
	return g.Group != 0 && lacksEntries && left.IsEmpty()
}

func (g *groupState) position() fsm.GroupPosition {
	return fsm.GroupPosition{Group: g.Group, Index: g.Index, Clock: g.Time.UnixMilli()}
}

// notableStep is how far a group must go back for a warning.
const notableStep = time.Second

// goBack replaces g with an earlier state of its group.
func (r *Rebuild) goBack(ctx context.Context, g *groupState, index uint64) error {
	if err := os.Remove(g.path); err != nil {
		return err
	}
	earlier, err := r.replay(ctx, Target{Index: index, Group: g.Group}, nil)
	if err != nil {
		return err
	}
	if g.Time.Sub(earlier.Time) > notableStep {
		r.Warn(fmt.Errorf("group %d goes back from %s to %s, because its later entries depend on some that another group's files lack",
			g.Group, g.Time.Format(TimeLayout), earlier.Time.Format(TimeLayout)))
	}
	earlier.slots = earlier.slots.Minus(g.ownership.Owned.Minus(g.slots))
	*g = *earlier
	return nil
}

// settle is step 3. It replaces the file of each group that has pending transactions.
func (r *Rebuild) settle(groups []*groupState) error {
	var all groupSnapshots
	defer func() { all.close() }()
	for _, g := range groups {
		file, err := os.Open(g.path)
		if err != nil {
			return err
		}
		p, err := readTransactions(file)
		p.file, p.used = file, slots.All()
		all = append(all, p)
		if err != nil {
			return err
		}
	}

	var rewrites []*rewrite
	defer func() {
		for _, w := range rewrites {
			_ = w.file.Close() // only after another error
		}
	}()
	for i, p := range all {
		if !(groupSnapshots{p}).hasPending() {
			continue
		}
		file, err := os.CreateTemp(r.Dir, "group")
		if err != nil {
			return err
		}
		w := &rewrite{group: groups[i], source: groupSnapshots{p}, file: file}
		rewrites = append(rewrites, w)
		if err := w.begin(r.Catalog.Cluster); err != nil {
			return err
		}
	}
	broken, err := all.settle()
	if err != nil {
		return err
	}
	if broken > 0 {
		r.Warn(fmt.Errorf("up to %d transactions may be restored in part, because one of their groups is missing or has lost data", broken))
	}
	for _, w := range rewrites {
		if err := w.finish(); err != nil {
			return err
		}
	}
	return nil
}

// A rewrite is a new file for a group that has pending transactions.
type rewrite struct {
	group  *groupState
	source groupSnapshots // only the old file
	file   *os.File
	out    *snapshot.Writer
}

func (w *rewrite) begin(cluster string) (err error) {
	p := w.source[0]
	fields := [][2]string{{auxOwnership, string(w.group.ownership.Encode())}}
	if p.group != 0 { // p.fields lacks it
		fields = append(fields, [2]string{auxClock, strconv.FormatInt(p.clock, 10)})
	}
	w.out, err = w.source.writeUnheld(w.file, cluster, fields...)
	return err
}

func (w *rewrite) finish() error {
	err := w.source.writeSettled(w.out)
	err = errors.Join(err, w.file.Close(), os.Remove(w.group.path))
	w.group.path = w.file.Name()
	return err
}
