package crossgroup

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/components/messages"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/wire"
)

// A trial watches a borrowed command while it runs on copies, and collects what it does to the keys of each loan.
type trial struct {
	messages    *messages.Messages
	stage       stage
	lender      map[string]int // for each key of the command, the index of its loan
	usesEffects bool           // the copies are stand-ins, so their values must not be sent back
	strayed     bool           // a script has tried to use a key that it has not declared
	results     []result       // for each loan
	isChanged   map[string]bool
}

type stage uint8

const (
	copying   stage = iota // the copies are being built
	beginning              // the machine is checking the command's keys
	running
	ended
)

// A result is what a command has done to the keys of one loan.
type result struct {
	changed [][]byte // the keys, in the order of their first changes
	effects [][]byte // items
	events  []byte   // for each a class, a name and a key

	// trial.changes sets these sizes, in bytes.
	size    int64 // of all changed values and effects
	largest int64 // of the largest changed value
}

func newTrial(spec *command.Spec, loans []loan, ms *messages.Messages) *trial {
	t := &trial{lender: map[string]int{}, usesEffects: call.GroupHooksOf(spec).StandIn != nil, results: make([]result, len(loans)),
		isChanged: map[string]bool{}, messages: ms}
	for i := range loans {
		for _, key := range loans[i].keys {
			t.lender[string(key)] = i
		}
	}
	return t
}

func (t *trial) isolation(copies *keyspace.Database) machine.Isolation {
	hooks := &machine.WriteHooks{KeyChanged: t.keyChanged, BeginCommand: t.beginCommand, EndHandler: t.endHandler}
	return machine.Isolation{DB: copies, Holds: t, Hooks: hooks, Observer: t.observe}
}

// HoldsKey implements state.Holds. It keeps a script from using keys that it has not declared.
func (t *trial) HoldsKey(_ uint16, key []byte, _ bool) bool {
	_, declared := t.lender[string(key)]
	t.strayed = t.strayed || (!declared && t.stage == running)
	return !declared
}

// HoldsSlot implements state.Holds. The script itself may begin, but it cannot call a command that finds further keys in the data.
func (t *trial) HoldsSlot(uint16) bool { return t.stage == running }

// Pins implements state.Holds.
func (t *trial) Pins(uint16, []byte) bool { return true }

// Protects implements state.Holds.
func (t *trial) Protects(uint16, []byte) bool { return true }

// resultFor returns the result for the loan of a key while the command runs, and nil otherwise.
func (t *trial) resultFor(key []byte) *result {
	if i, declared := t.lender[string(key)]; declared && t.stage == running {
		return &t.results[i]
	}
	return nil
}

func (t *trial) beginCommand(ctx *machine.Context) {
	if t.stage == beginning {
		t.stage = running
		ctx.Result.Effects.Wanted = t.usesEffects
	}
}

func (t *trial) endHandler(ctx *machine.Context, _ bool) {
	words, rest := ctx.Result.Effects.Commands.Next(nil)
	for ; len(words) > 1; words, rest = rest.Next(nil) {
		if r := t.resultFor(words[1]); r != nil {
			r.effects = append(r.effects, logitem.Append(nil, 0, words))
		}
	}
}

func (t *trial) keyChanged(c machine.KeyChange) {
	if r := t.resultFor(c.Key); r != nil && !t.usesEffects && !t.isChanged[string(c.Key)] {
		t.isChanged[string(c.Key)] = true
		r.changed = append(r.changed, append([]byte{}, c.Key...))
	}
}

// maxEventBytes limits the keyspace events for one loan. A script could otherwise produce any amount.
const maxEventBytes = 1 << 20

func (t *trial) observe(class call.EventClass, event string, _ int, key []byte) {
	r := t.resultFor(key)
	if r == nil {
		return
	}
	t.messages.GatherEvent(class, event, 0, key)
	if len(r.events) < maxEventBytes {
		r.events = wire.AppendBytes(wire.AppendBytes(append(r.events, byte(class)), event), key)
	}
}

// errUndeclared is the reply to a script that has strayed.
const errUndeclared = "CROSSSLOT The script's keys are in different groups, and it uses a key that it does not declare; nothing was changed"

// changes returns, for each loan, the items that change its keys, followed by the events. If they must not be applied, it returns an
// error text instead.
func (t *trial) changes(ctx *machine.Context) (all [][]byte, problem string) {
	if t.strayed {
		return nil, errUndeclared
	}
	for i := range t.results {
		r := &t.results[i]
		items, left := r.effects, int64(MaxCopyBytes)
		for _, effect := range r.effects {
			r.size += int64(len(effect))
		}
		for _, key := range r.changed {
			item := logitem.Append(nil, 0, [][]byte{[]byte("del"), key})
			if ref, found := ctx.DB.Find(key); found {
				r.size += ctx.DB.Size(ref)
				r.largest = max(r.largest, ctx.DB.Size(ref))
				item = wholeKey(ctx, key, ref, left, func(link string) (string, bool) { return link, true })
			}
			if item == nil {
				return nil, errTooLarge()
			}
			items = append(items, item)
			left -= int64(len(item))
		}
		all = append(all, append(appendByteStrings(nil, items), r.events...))
	}
	return all, ""
}
