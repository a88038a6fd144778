package crossgroup

import (
	"bytes"
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/components/messages"
	"github.com/redraftdb/redraft/fsm/internal/components/tokens"
	"github.com/redraftdb/redraft/fsm/internal/components/transactions"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/wire"
)

// A limit must not stop a transaction in one group when the others have run their parts. So cheap commands (IsCheap) run without limits, and
// a transaction with any other command is rehearsed (Head.Rehearsed):
//
//  1. Each group runs its part with the usual limits, inside a savepoint that it always rolls back. The steps exchange their data as usual.
//     A savepoint cannot outlast its entry, so a group that has to wait for data begins a new pass when it has arrived.
//  2. Each group sends the others a verdict: that it has reached the end, or the error of a limit. It stops early if it gets such an error.
//  3. When a group has all verdicts, it answers each command with the first error. If there is none, it runs its part without limits.
//
// All passes do the same: scripts may use only the keys that are held, the clock, the seed, the rules (rules.go) and the numbers of subscribers
// are fixed, and the data from other groups stays in the inbox.

// IsCheap reports whether a command may run without limits, because its arguments or the size of one key bound its cost.
func IsCheap(spec *command.Spec) bool {
	if spec.Script != 0 || spec.InModule() || spec.Spread.NamesDatabases || spec.Is(command.Amplifies) || spec.Is(command.AllGroups) {
		return false
	}
	storesOrDeletes := spec.Group == "string" || (spec.Spread.Scope == command.ScopeEachSlot && spec.Spread.Divide == nil)
	return spec.Is(command.Fast) || (spec.Is(command.Write) && storesOrDeletes)
}

// isExempt reports whether the next command, whose step is s or nil, must run without limits.
func (r *runner) isExempt(s *Step) bool {
	p := r.part
	if r.machine.State().Level < call.LevelDefaults || p.isIndependent() || p.head.Rehearsed || (s != nil && s.Kind != Split) {
		return false
	}
	spec, _, _ := commandIn(r.machine, p.commands[p.next])
	return IsCheap(spec)
}

// A rehearsal is what a rehearsed part remembers between its passes. It is replicated.
type rehearsal struct {
	stage   rehearsalStage
	seed    uint64 // takes the place of the entry's seed
	time    int64  // in µs since the epoch. A script gets this time, plus one more than the index of its command
	sent    int    // how many pieces of data the passes have sent
	needs   []int  // for each participant, how much data the next pass needs from it
	copied  []int  // for each participant, how many bytes the passes have sent it; see turns.go
	rules   rules
	counts  messages.Counts // the replies to PUBLISH
	verdict string          // this group's error, or ""
}

type rehearsalStage uint8

const (
	unrehearsed rehearsalStage = iota
	rehearsing
	voted
	performed
)

func (re *rehearsal) isUnderWay() bool { return re.stage == rehearsing || re.stage == voted }

// In a rehearsed transaction, the first byte of the data says what it is. Whatever follows the verdict has no such byte.
const (
	dataOfStep    = 's'
	dataOfVerdict = 'v'
)

// A pass is one run through the commands of a rehearsed part.
type pass struct {
	isReal  bool
	failure string      // if not empty, the reply to every command
	taken   map[int]int // by group: how much data the pass has used
	sent    int         // how many pieces of data it has sent, or skipped because an earlier pass has sent them
	*rehearsal
}

// awaitsPerformance reports whether the part is rehearsed, and its commands have not been answered yet.
func (p *part) awaitsPerformance() bool { return p.head.Rehearsed && p.rehearsal.stage != performed }

// rehearse does steps 1 and 2 as far as it can, and reports whether all verdicts are there.
func (r *runner) rehearse() (decided bool) {
	p, st := r.part, r.machine.State()
	re := &p.rehearsal
	if re.stage == unrehearsed {
		r.start()
		participants := len(p.head.Groups)
		*re = rehearsal{stage: rehearsing, seed: r.machine.Entry().Seed, time: st.NewTime(), needs: make([]int, participants),
			copied: make([]int, participants), rules: rulesOf(st)}
		st.LastTime += int64(len(p.commands))
	}
	if re.stage == rehearsing {
		failure, _ := r.verdicts()
		finished := failure != ""
		if !finished && r.hasNeededData() && !r.awaitsTurnToRehearse() {
			failure, finished = r.tryPass()
		}
		if !finished {
			return false
		}
		re.stage = voted
		re.verdict = failure
		for _, group := range r.peers() {
			r.send(group, append([]byte{dataOfVerdict}, failure...))
		}
	}
	_, decided = r.verdicts()
	return decided
}

// peers returns the other participants.
func (r *runner) peers() []int { return r.others(&Step{Groups: r.part.head.Groups}) }

// verdicts returns the first error among the verdicts that are known, and whether all other groups have sent theirs.
func (r *runner) verdicts() (failure string, complete bool) {
	complete = true
	for _, group := range r.part.head.Groups {
		verdict := r.part.rehearsal.verdict
		if group != r.machine.Group() {
			inbox := r.transaction.Inbox(group)
			at := slices.IndexFunc(inbox, isVerdict)
			if at < 0 {
				complete = false
				r.transaction.Has(group, len(inbox)+1) // it is awaited
				continue
			}
			verdict = string(inbox[at][1:])
		}
		if failure == "" {
			failure = verdict
		}
	}
	return failure, complete
}

func isVerdict(data []byte) bool { return bytes.HasPrefix(data, []byte{dataOfVerdict}) }

func (r *runner) hasNeededData() bool {
	for i, group := range r.part.head.Groups {
		if n := r.part.rehearsal.needs[i]; n > 0 && !r.transaction.Has(group, n) {
			return false
		}
	}
	return true
}

// tryPass runs the commands until one exceeds a limit or has to wait, and undoes them. It returns the limit's error, and false if it waits.
func (r *runner) tryPass() (failure string, finished bool) {
	m, re := r.machine, &r.part.rehearsal
	understudy := *r.part
	understudy.head.Once = Once{}
	understudy.replies = nil
	dry := *r
	dry.part = &understudy
	dry.pass = &pass{taken: map[int]int{}, rehearsal: re}

	m.BeginSavepoint()
	r.underRules(func() { finished = dry.runPass() })
	failure = m.ExceededLimit()
	m.Rollback()
	m.EndUnit()
	if finished || failure != "" {
		return failure, true
	}
	senders := dry.senders(understudy.head.step(understudy.next))
	re.needs = make([]int, len(understudy.head.Groups))
	for i, group := range understudy.head.Groups {
		if slices.Contains(senders, group) {
			re.needs[i] = dry.pass.taken[group] + 1
		}
	}
	return "", false
}

// runPass runs commands until one has to wait or exceeds a limit. It reports whether it has reached the end.
func (r *runner) runPass() (finished bool) {
	p, st := r.part, r.machine.State()
	lastTime, scriptTime := st.LastTime, st.ScriptTime
	messages.Of(r.machine).KeepCounts(&r.pass.counts, func() {
		for p.next < len(p.commands) && r.machine.ExceededLimit() == "" {
			if p.waiting && !r.hasMessages(p.head.step(p.next)) {
				break
			}
			st.LastTime = r.pass.time + int64(p.next)
			r.runCommand()
		}
	})
	st.LastTime = max(st.LastTime, lastTime)
	st.ScriptTime = max(st.ScriptTime, scriptTime)
	return p.next == len(p.commands)
}

// perform is step 3.
func (r *runner) perform() {
	p := r.part
	failure, _ := r.verdicts()
	r.pass = &pass{isReal: true, taken: map[int]int{}, rehearsal: &p.rehearsal}
	p.limit = 0
	p.budget = call.UnboundedWork
	if failure == "" {
		r.underRules(func() { r.runPass() })
	}
	r.pass.failure = transactions.Aborted(failure)
	for p.next < len(p.commands) {
		r.answer(r.replySink())
	}
	p.budget = 0
	p.refused = tokens.IsRefusal([]byte(failure), false)
	p.rehearsal = rehearsal{stage: performed}
	r.pass = nil
	for _, group := range r.peers() {
		for taken := false; !taken; {
			taken = isVerdict(r.transaction.Take(group))
		}
	}
}

// isRehearsing reports whether the commands that are running will be undone.
func (r *runner) isRehearsing() bool { return r.pass != nil && !r.pass.isReal }

// isRehearsedScript reports whether the next command is a script that runs in several passes.
func (r *runner) isRehearsedScript() bool {
	if r.pass == nil {
		return false
	}
	spec, _, _ := commandIn(r.machine, r.part.commands[r.part.next])
	return spec.Script != 0
}

// replySink returns the sink for the reply to the next command.
func (r *runner) replySink() reply.Sink {
	if r.isRehearsing() {
		return reply.Discard
	}
	return r.sink(r.transaction.ID)
}

// send sends data to another participant, unless an earlier pass has done so.
func (r *runner) send(group int, data []byte) {
	if p := r.pass; p != nil {
		isNew := !r.hasSentBefore()
		p.sent++
		if !isNew || !r.noteCopy(group, len(data)) {
			return
		}
		p.rehearsal.sent = p.sent
		data = append([]byte{dataOfStep}, data...)
	}
	r.section().queue.Send(r.transaction, group, data, r.now)
}

// hasSentBefore reports whether an earlier pass has sent the data that would be sent next.
func (r *runner) hasSentBefore() bool {
	return r.pass != nil && (r.pass.isReal || r.pass.sent < r.pass.rehearsal.sent)
}

// hasData reports whether take would return data from each of some groups.
func (r *runner) hasData(groups []int) bool {
	if r.pass == nil {
		return r.transaction.HasAll(groups)
	}
	lacksData := func(group int) bool {
		next := r.pass.taken[group]
		return !r.transaction.Has(group, next+1) || isVerdict(r.transaction.Inbox(group)[next])
	}
	return !slices.ContainsFunc(groups, lacksData)
}

// take returns the next data from another participant. In a pass, the data stays in the inbox.
func (r *runner) take(group int) []byte {
	if r.pass == nil {
		return r.transaction.Take(group)
	}
	data := r.transaction.Inbox(group)[r.pass.taken[group]]
	r.pass.taken[group]++
	return data[min(1, len(data)):]
}

// append is like rules.append.
func (re *rehearsal) append(dst []byte, version, level uint64) []byte {
	dst = appendNumbers(dst, int64(re.stage), int64(re.seed), re.time, int64(re.sent))
	dst = wire.AppendBytes(appendInts(appendInts(dst, re.needs), re.copied), re.verdict)
	if re.isUnderWay() {
		dst = wire.AppendBytes(re.rules.append(dst, version, level), []byte(re.counts))
	}
	return dst
}

// readRehearsal reads what rehearsal.append has written for a transaction with a number of participants.
func readRehearsal(r *wire.Reader, participants int) (re rehearsal, ok bool) {
	re = rehearsal{stage: rehearsalStage(readInt(r)), seed: r.Uvarint(), time: readInt(r), sent: int(readInt(r)), needs: readInts(r),
		copied: readInts(r), verdict: string(r.Bytes())}
	if !re.isUnderWay() {
		return re, re.stage <= performed
	}
	re.rules = readRules(r)
	re.counts = r.Bytes()
	return re, len(re.needs) == participants && len(re.copied) == participants
}
