package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/redraftdb/redraft/cluster"
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/ownership"
	"github.com/redraftdb/redraft/fsm/slots"
)

// The groups of a sharded cluster have no common index, so a point that is common to all of them must be a time:
//
//  1. Each group is brought to its last entry that is not after that time. Only one group at a time is in memory.
//  2. Each slot is taken from the group that owns it at that time.
//  3. A moving slot may have no owner: its source has given it away, and its target has not taken it yet. Nobody can write to it in
//     between, so it is taken from the source, as it was at the handover. The target's log is needed too, to prove that the target has
//     not taken the slot.
//  4. A moving slot may also have two owners, if the target's clock is behind. The target's clock then jumps past the time, and the source
//     counts as the owner.
//  5. If the groups have had transactions together, some may have to go back a little, so that no transaction is restored in part (cut.go).

// maxBehind is how much earlier a group's files may end than the other groups' files, when the latest state is wanted. Files that end even
// earlier are out of date: their node has left the group, or its archive has failed.
const maxBehind = time.Minute

// Rebuild reconstructs an earlier state of a whole cluster from the files of a Catalog.
type Rebuild struct {
	Catalog *Catalog
	// NewMachine returns an empty machine for a group.
	NewMachine func(group int) *fsm.Machine
	// Dir is an empty directory for a snapshot of each group. The caller removes it after the State has been written.
	Dir string
	// Skip names entries that are left out, as cluster.Options.SkipEntries does.
	Skip []string
	// Reading and Warn are passed on to Replay. Applied is called after each entry, with the machine's clock.
	Reading func(base Info, r io.Reader, size int64) io.Reader
	Applied func(group int, index uint64, timestamp int64)
	Warn    func(error)
}

// groupState is a state of one group, in a file.
type groupState struct {
	Result
	path      string
	ownership *fsm.Ownership
	slots     slots.Set  // the slots that this state may contribute to the result
	handovers []handover // the handovers since the base backup, the oldest first

	hasSpannedGroups bool
	hasPending       bool
	receipts         receipts
}

// A handover is an attempt to move slots, in which the source group has given the slots away. The group still had their keys after the
// entry at index.
type handover struct {
	fsm.Attempt
	index uint64
}

// To rebuilds the state at a target. If the target is an index, it names an entry of one group, and the other groups are brought to that
// entry's time.
func (r *Rebuild) To(ctx context.Context, target Target) (*State, error) {
	s := r.newState()
	target = r.Catalog.resolve(target)
	initial, err := r.replay(ctx, target, nil)
	switch {
	case err != nil && target.Group != 0:
		return nil, fmt.Errorf("group %d: %w", target.Group, err)
	case err != nil:
		return nil, err
	}
	s.groups = append(s.groups, initial)
	if target.Group == 0 && initial.slots == slots.All() && !initial.hasPending && !target.isLatest() {
		return s, nil
	}
	if target.Index != 0 {
		target = Target{Time: initial.Time}
	}
	for _, group := range slices.Sorted(maps.Keys(r.Catalog.groups)) {
		target.Group = group
		if group != initial.Group {
			r.add(ctx, s, target, nil)
		}
	}
	if target.isLatest() {
		if err := r.dropOutdated(s); err != nil {
			return nil, err
		}
	}
	if err := r.makeWhole(ctx, s, target.isLatest()); err != nil {
		return nil, err
	}
	s.groups = slices.DeleteFunc(s.groups, func(g *groupState) bool { return g.endsEarly }) // they prove nothing about moving slots
	// A slot is taken from the first group that has it, so put the latest states first. Groups whose clock has jumped past the target come
	// last (step 4 above).
	_, limit := target.limits()
	rank := func(g *groupState) int64 {
		if g.Time.UnixMilli() > limit {
			return 0
		}
		return g.Time.UnixMilli()
	}
	slices.SortStableFunc(s.groups, func(a, b *groupState) int { return cmp.Compare(rank(b), rank(a)) })
	r.addMovingSlots(ctx, s)
	return s, ctx.Err()
}

// Before rebuilds the state just before a flush. The state contains the groups that the flush reached, each as it was before its first step
// of the flush. If a group has a later step, the state before that step contributes the slots that moved to the group in between.
func (r *Rebuild) Before(ctx context.Context, f *Flush) (*State, error) {
	s := r.newState()
	s.needsSlots = f.steps[0].Part
	s.needsRoot = slices.ContainsFunc(f.steps, (*flushStep).isInRoot)
	var flushed slots.Set // emptied by earlier steps, so the state before a later step lacks their keys
	for _, step := range f.steps {
		if s.group(step.group) == nil || !step.Slots.Intersect(s.missing()).IsEmpty() {
			if g := r.add(ctx, s, Target{Index: step.Index, Group: step.group}, &step.KeptFlush); g != nil {
				g.slots = g.slots.Minus(flushed)
			}
		}
		flushed = flushed.Union(step.Slots)
	}
	if len(s.groups) == 0 {
		return nil, s.failures[0]
	}
	if err := r.makeWhole(ctx, s, false); err != nil {
		return nil, err
	}
	return s, ctx.Err()
}

func (r *Rebuild) newState() *State {
	for _, err := range r.Catalog.damaged {
		r.Warn(err)
	}
	return &State{catalog: r.Catalog, needsSlots: true, needsRoot: true}
}

// add adds the state of a group to s, and returns it, or nil if there is none. An error matters only if the group had slots; see State.Check.
func (r *Rebuild) add(ctx context.Context, s *State, target Target, flush *cluster.KeptFlush) *groupState {
	g, err := r.replay(ctx, target, flush)
	if err != nil {
		s.failures = append(s.failures, fmt.Errorf("group %d: %w", target.Group, err))
	}
	if g != nil {
		s.groups = append(s.groups, g)
	}
	return g
}

// replay brings a new machine of a group to a target, and writes its snapshot. flush is passed on to Replay.
//
// If a data group has no slots when its files end, it has probably been dropped. replay then returns its last state together with the error,
// because only that state tells the outcome of transactions that are still pending in other groups.
func (r *Rebuild) replay(ctx context.Context, target Target, flush *cluster.KeptFlush) (*groupState, error) {
	runtime.GC() // free the memory of the previous machine for this one
	m := r.NewMachine(target.Group)
	g := new(groupState)
	replay := Replay{Catalog: r.Catalog, Target: target, Machine: m, Skip: r.skipIn(target.Group), Reading: r.Reading, Warn: r.Warn,
		flush: flush, Applied: func(index uint64) {
			g.noteHandover(m.Ownership(), index)
			g.receipts.note(m, fsm.GroupPosition{Group: target.Group, Index: index, Clock: m.Clock()})
			r.Applied(target.Group, index, m.Clock())
		}}
	result, replayErr := replay.run(ctx)
	isDropped := result.endsEarly && result.Index > 0 && target.Index == 0 && target.Group != 0 && m.Ownership().Owned.IsEmpty()
	if replayErr != nil && !isDropped {
		return nil, replayErr
	}
	g.Result = result
	g.ownership, g.slots = m.Ownership(), m.Ownership().Owned
	g.noteHandover(g.ownership, g.Index)
	g.receipts.note(m, fsm.GroupPosition{Group: target.Group, Index: g.Index, Clock: m.Clock()})
	g.hasSpannedGroups = m.HasSpannedGroups()
	g.hasPending = len(m.Unsettled().Groups) > 0
	path, err := writeSnapshot(m, r.Dir)
	if err != nil {
		return nil, err
	}
	g.path = path
	return g, replayErr
}

// skipIn returns the names in Skip that belong to a group, without the prefix GROUP/. For group 0 it also returns the names of other
// groups, which keep their prefix and therefore match no entry.
func (r *Rebuild) skipIn(group int) (names []string) {
	for _, name := range r.Skip {
		if name, ok := strings.CutPrefix(name, fmt.Sprint(group, "/")); ok || group == 0 {
			names = append(names, name)
		}
	}
	return names
}

// noteHandover records the group's current handover, if there is one and it is new.
func (g *groupState) noteHandover(o *fsm.Ownership, index uint64) {
	if n := len(g.handovers); o.Stage == ownership.Given && (n == 0 || g.handovers[n-1].Number != o.Outgoing.Number) {
		g.handovers = append(g.handovers, handover{o.Outgoing, index})
	}
}

// writeSnapshot writes a snapshot of a machine to a new file in dir. It does not sync the file.
func writeSnapshot(m *fsm.Machine, dir string) (path string, err error) {
	write, release, err := m.Snapshot()
	if err != nil {
		return "", err
	}
	defer release()
	file, err := os.CreateTemp(dir, "group")
	if err != nil {
		return "", err
	}
	err = write(file)
	return file.Name(), errors.Join(err, file.Close())
}

// addMovingSlots adds the slots that a source has given away, and that their target has not taken.
func (r *Rebuild) addMovingSlots(ctx context.Context, s *State) {
	for _, source := range slices.Clone(s.groups) {
		wanted := s.missing()
		for _, h := range slices.Backward(source.handovers) {
			moving := h.Slots.Intersect(wanted)
			wanted = wanted.Minus(moving) // earlier handovers of these slots are out of date
			if target := s.group(h.To); moving.IsEmpty() || target == nil || mayHaveTaken(target.ownership, h.Attempt) {
				continue
			}
			if g := r.add(ctx, s, Target{Index: h.index, Group: h.From}, nil); g != nil {
				g.slots = moving
			}
		}
	}
}

// mayHaveTaken reports whether the target of an attempt may have taken its slots. A target remembers only the last attempt of each source.
func mayHaveTaken(target *fsm.Ownership, a fsm.Attempt) bool {
	arrival := target.ArrivalFrom(a.From)
	if arrival == nil {
		return false
	}
	taken := arrival.Number == a.Number && arrival.Outcome == ownership.Taken
	return taken || arrival.Number > a.Number
}

// dropOutdated removes the groups whose files end long before the other groups' files. It returns an error if a backup of the sharded
// cluster is newer than the files of all groups.
func (r *Rebuild) dropOutdated(s *State) error {
	newest := slices.MaxFunc(s.groups, func(a, b *groupState) int { return cmp.Compare(a.reach, b.reach) }).reach
	for _, b := range r.Catalog.groups[0].bases {
		if b.Groups > 0 && b.Time.UnixMilli() > newest && r.Catalog.hasLogsOfGroups() {
			return fmt.Errorf("the backup %s is newer than the archives: load it with `redraft --restore FILE`, or name only the archives", b.Path)
		}
	}
	s.groups = slices.DeleteFunc(s.groups, func(g *groupState) bool {
		outdated := newest-g.reach > maxBehind.Milliseconds()
		if outdated {
			s.failures = append(s.failures, fmt.Errorf("group %d: its files end at %s, long before those of other groups",
				g.Group, time.UnixMilli(g.reach).UTC().Format(TimeLayout)))
		}
		return outdated
	})
	return nil
}
