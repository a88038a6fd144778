package crossgroup

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/components/messages"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/once"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/wire"
)

// A borrowed command needs the values of keys in several groups. It runs with its usual handler, but on copies:
//
//  1. Each group makes a loan (loan.go): items that build copies of its keys. It sends that to the borrower, the group of the first key.
//  2. The borrower builds all copies in an empty database, including those of its own keys, and runs the command there.
//  3. It sends each group the changes of its keys: the whole new values, or the command's effects if the copies were only stand-ins. The
//     keyspace events go with them.
//  4. Each group applies its changes as ordinary commands, so WATCH, blocked clients, indexes and the change feed need to know nothing of this.
//
// Nothing has changed until step 4, so a result that is too large to send can still fail as a whole.

func (r *runner) borrows(s *Step) bool { return s.Groups[0] == r.machine.Group() }

// lend sends this group's loan, and reports whether it must wait for changes.
func (r *runner) lend(s *Step) (waits bool) {
	l := r.makeLoan(s)
	r.noteIfLarge(&l)
	r.send(s.Groups[0], l.append(nil))
	return l.returned
}

func (r *runner) runBorrowed(s *Step, out reply.Sink) {
	loans := []loan{r.makeLoan(s)}
	for _, group := range s.Groups[1:] {
		loans = append(loans, readLoan(r.take(group)))
	}
	changes := make([][]byte, len(loans))
	if i := slices.IndexFunc(loans, func(l loan) bool { return l.problem != "" }); i >= 0 {
		out.Error(loans[i].problem)
		r.machine.ExceedLimit(loans[i].problem)
	} else {
		changes = r.runOnCopies(loans, out)
	}
	for i, group := range s.Groups[1:] {
		if loans[1+i].returned {
			r.send(group, changes[1+i])
		}
	}
	r.applyChanges(changes[0])
}

// runOnCopies runs the next command, and returns the changes for the group of each loan.
func (r *runner) runOnCopies(loans []loan, out reply.Sink) [][]byte {
	m, item := r.machine, r.part.commands[r.part.next]
	if r.scratch == nil {
		r.scratch = keyspace.New(m.State().Seed)
	}
	defer r.emptyScratch()
	spec, _, _ := commandIn(m, item)
	trial := newTrial(spec, loans, messages.Of(m))
	answer := reply.Discard
	held := &heldReply{client: machine.ClientOf(out)}
	if out != reply.Discard {
		held.ResetUnlimited(reply.Discard, out.RESP3())
		answer = held
	}

	var changes [][]byte
	problem, exceeded := "", ""
	m.Isolate(trial.isolation(r.scratch), func() {
		for _, l := range loans {
			m.Entry().Shortage = max(m.Entry().Shortage, l.shortage)
			r.applyAll(l.items)
		}
		hasSavepoint := m.BeginSavepoint()
		trial.stage = beginning
		r.apply(item, answer)
		trial.stage = ended
		r.inspect(func(ctx *machine.Context) { changes, problem = trial.changes(ctx) })
		if problem == "" && m.ExceededLimit() == "" {
			problem = r.promiseRoom(spec, loans, trial)
		}
		m.ExceedLimit(problem)
		exceeded = m.ExceededLimit()
		if hasSavepoint {
			m.EndSavepoint()
		}
	})
	if problem != "" {
		out.Error(problem)
		return make([][]byte, len(loans))
	}
	if out != reply.Discard {
		once.Replay(held.Encoded(), out)
	}
	if exceeded != "" {
		return make([][]byte, len(loans))
	}
	return changes
}

// A heldReply keeps the reply to a borrowed command until it is certain that the changes can be sent.
type heldReply struct {
	once.Recorder
	client reply.Sink
}

// Client implements machine.Keeper.
func (h *heldReply) Client() reply.Sink { return h.client }

// emptyScratch deletes the copies. It keeps the database for the next command, unless it has grown large.
func (r *runner) emptyScratch() {
	const keptBytes = 1 << 20
	db := r.scratch
	if db.Stored() > 0 && db.DataBytes() > keptBytes {
		r.scratch = nil
		return
	}
	for db.Len() > 0 {
		db.Delete(db.Nth(0))
	}
	if !db.Memory().InSavepoint() {
		db.FreeAll()
	}
}

// applyAll runs items that another group has decided on, and discards their replies.
func (r *runner) applyAll(items [][]byte) {
	r.withoutLimits(func() {
		for _, item := range items {
			if spec, _, h, err := r.machine.ReadItem(item, nil); err == nil && h.DB == 0 && call.HasEffects(spec) {
				r.apply(item, reply.Discard)
			}
		}
	})
}

// applyChanges applies what trial.changes has returned for this group.
func (r *runner) applyChanges(changes []byte) {
	in := wire.NewReader(changes)
	items := readByteStrings(&in)
	before := r.machine.State().DataBytes()
	r.machine.Quietly(func() { r.applyAll(items) })
	r.countOverdraft(before)
	messages.Of(r.machine).Repeat(func() {
		for in.Len() > 0 {
			r.ctx.Host.Event(call.EventClass(in.Byte()), string(in.Bytes()), 0, in.Bytes())
		}
	})
}
