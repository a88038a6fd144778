package crossgroup

import (
	"fmt"
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/agreement"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/headroom"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/keyspace"
)

// A lender must store whatever changes it gets, because the borrower has applied its own by then. So the borrower checks that they fit:
//
//  1. A loan says how much room its group has, and how large the values are that the command may replace.
//  2. That room may be out of date, because the changes of other transactions may have been on their way. So each part counts what this
//     group has promised: whatever was in the outboxes when it was proposed, and what other parts have added to lenders since.
//  3. If the command adds more to a lender than remains, it fails as a whole.
//
// A promise counts twice if the loan was made after it was kept. So concurrent commands may fail once they need half of the room.
// Small additions are left to the leaders, which admit them like any other write.
//
// That is the container's limit. For maxmemory, each group is treated as package headroom treats a command within one group: a value must
// not be too large for evictions, and a group that cannot evict gets nothing more once it is full. The loan says whether it is. To keep that
// true until the changes arrive, a group that is nearly full takes part in only as many commands at once as it has room for.

// runsBorrowed reports whether a group is the borrower of one of the part's commands.
func (p *parsed) runsBorrowed(group int) bool {
	return slices.ContainsFunc(p.head.Steps, func(s Step) bool { return s.Kind == Borrowed && s.Groups[0] == group })
}

// mayGetChanges reports whether a borrowed command of a transaction may change this group's keys.
func (p *part) mayGetChanges(t *agreement.Transaction) bool {
	return slices.ContainsFunc(p.head.Steps, func(s Step) bool { return s.Kind == Borrowed }) &&
		slices.ContainsFunc(t.Holds, func(h agreement.Hold) bool { return h.Use&agreement.Writes != 0 })
}

// awaitsRoom reports whether a borrowed command must wait for earlier transactions, because their changes may fill the group.
func (r *runner) awaitsRoom() bool {
	st, section := r.machine.State(), r.section()
	evictsAnyKey := headroom.Evicts(st) && !st.Settings.Data.Eviction.Policy.Volatile()
	if r.part.share == 0 || evictsAnyKey || !r.part.mayGetChanges(r.transaction) {
		return false
	}
	free := r.part.share - st.DataBytes()
	if headroom.Evicts(st) {
		free += st.ExpiringBytes()
	}
	free = max(0, free)
	for t := range section.queue.Pending() {
		if t == r.transaction || free < 0 {
			break
		}
		if p := section.parts[t.ID]; p != nil && p.mayGetChanges(t) {
			free -= MaxCopyBytes
		}
	}
	return free < 0
}

// describeRoom is step 1, without the sizes of the values.
func (r *runner) describeRoom(l *loan) {
	st, growth := r.machine.State(), &r.machine.Entry().Growth
	if st.Level < call.LevelDefaults {
		return
	}
	l.room = max(0, growth.Room(st))
	l.spare = headroom.UnlimitedRoom
	if growth.ReliesOnEvictions(st) {
		l.share = growth.Share
	}
	if l.share != 0 && st.ExpiringBytes() > 0 { // see headroom.Overdraws
		l.spare = max(0, growth.Spare(st))
	}
	if growth.WasFull() {
		l.shortage = max(l.shortage, headroom.OutOfMemory)
	}
}

// reserve accounts for a key of the loan that exists. Evicting a key that the command writes would make no room for the result.
func (l *loan) reserve(ctx *machine.Context, key lentKey, ref keyspace.Ref) {
	if key.written && ref.Deadline() != 0 && l.spare != headroom.UnlimitedRoom {
		l.spare = max(0, l.spare-ctx.DB.Size(ref))
	}
}

// added returns by how many bytes a trial has grown the keys of a loan.
func (l *loan) added(t *trial, r *result) int64 {
	added := r.size
	for i, size := range l.oldSizes {
		if t.isChanged[string(l.keys[i])] {
			added -= size
		}
	}
	return added
}

// refusal returns an error text if maxmemory does not let the loan's group store a result that adds bytes.
func (l *loan) refusal(spec *command.Spec, r *result, added int64) (problem string) {
	needsMemory := added >= headroom.LargeValue || (added > 0 && spec.Is(command.DenyOOM))
	switch {
	case needsMemory && l.shortage == headroom.OutOfMemory:
		return headroom.ErrOOM
	case added > 0 && l.share != 0 && r.largest > max(l.share, headroom.LargeValue):
		return headroom.ErrNeverFits(r.largest)
	case added >= headroom.LargeValue && l.share != 0 && added > min(l.share, l.spare):
		return headroom.ErrNeverFits(r.size)
	}
	return ""
}

// promiseRoom is step 3. It returns an error text if the result for a loan does not fit.
func (r *runner) promiseRoom(spec *command.Spec, loans []loan, trial *trial) (problem string) {
	if r.machine.State().Level < call.LevelDefaults || r.hasSentBefore() {
		return ""
	}
	total := int64(0)
	for i := range loans {
		l, result := &loans[i], &trial.results[i]
		added, room := l.added(trial, result), l.room-r.part.promised
		if problem := l.refusal(spec, result, added); problem != "" {
			return problem
		}
		if i == 0 || added < largeLoanBytes { // the command has run within this group's own limit
			continue
		}
		if added > room {
			return fmt.Sprintf("%s Reason: the command would add %d bytes to another group, whose nodes have room for %d", headroom.ErrOOM,
				added, max(0, room))
		}
		total += added
	}
	if total == 0 {
		return ""
	}
	s := r.section()
	for t := range s.queue.Pending() {
		if p := s.parts[t.ID]; p != nil && t != r.transaction && p.runsBorrowed(r.machine.Group()) {
			p.promised += total
		}
	}
	return ""
}

// countOverdraft must be called after the changes of a borrowed command have been applied. before was the size of the data.
func (r *runner) countOverdraft(before int64) {
	st, growth := r.machine.State(), &r.machine.Entry().Growth
	if size := st.DataBytes(); growth.ReliesOnEvictions(st) && size > before && r.machine.MayOverdraw(size > growth.Share) {
		r.machine.CountOverdraft(size - before)
	}
}

// refusalOfLongWrites returns an error text if a command that will run without limits is longer than evictions can make room for. The part
// must then not be accepted.
func (p *parsed) refusalOfLongWrites(m *machine.Machine) (problem string) {
	st, growth := m.State(), &m.Entry().Growth
	if !growth.ReliesOnEvictions(st) {
		return ""
	}
	for i, item := range p.commands {
		if len(item) < headroom.LargeValue {
			continue
		}
		spec, args, h := commandIn(m, item)
		s := p.head.step(i)
		isWeighed := (s == nil && (p.head.Rehearsed || p.isIndependent())) || (s != nil && s.Kind == Borrowed)
		if isWeighed || !headroom.IsPlainWrite(spec) {
			continue
		}
		before := headroom.Weigh(st.Databases[h.DB], spec, args)
		if problem := growth.RefusalOfWeight(st, before, int64(len(item)), growth.Spare(st)); problem != "" {
			return problem
		}
	}
	return ""
}
