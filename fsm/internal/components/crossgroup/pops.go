package crossgroup

import (
	"iter"

	"github.com/redraftdb/redraft/fsm/internal/agreement"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/components/waiting"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/wire"
)

// An element that a blocking command has popped exists only in its reply, and the client may be gone by the time that its part runs. So such
// a part can be cancelled until it begins, and then nothing is popped. That happens:
//
//   - when the client leaves while the transaction is stuck. Its node then cancels the parts.
//   - when the client's node does not answer the leader (package consumers).
//   - when the term changes, because the new leader has not heard from the client's node. If the client is still there, it tries again.
//
// The last two need call.LevelDefaults. They also concern a blocking command that takes its turn alone, because its key is held.

const nameCancel = "redraft-cancel-part"

// Cancelled is the error with which a cancelled part answers. No client gets it.
const Cancelled = "ERR the client has left"

// Cancel returns the item that keeps a transaction from popping anything, unless its part in this group has begun to run.
func Cancel(id ID) []byte {
	return logitem.Append(nil, 0, [][]byte{[]byte(nameCancel), id.Append(nil)})
}

func cancelCommand(ctx *machine.Context) {
	r := wire.NewReader(ctx.Args[1])
	p := sectionOf(ctx.State).parts[agreement.ReadID(&r)]
	if p != nil && p.mayBeCancelled() && (p.head.Pops || ctx.State.Level >= call.LevelDefaults) {
		p.cancel()
	}
	ctx.Out.Status("OK")
}

// cancelPops implements machine.Hooks.NewTerm.
func (c *CrossGroup) cancelPops() {
	for id := range c.PendingPops() {
		c.section().parts[id].cancel()
	}
}

// PendingPops yields the ID and the item of each part that has a blocking command, and can still be cancelled. It yields nothing below
// call.LevelDefaults. The caller holds the lock. The items never change.
func (c *CrossGroup) PendingPops() iter.Seq2[ID, []byte] {
	return func(yield func(ID, []byte) bool) {
		if c.machine.State().Level < call.LevelDefaults {
			return
		}
		s := c.section()
		for t := range s.queue.Pending() {
			p := s.parts[t.ID]
			if p.mayBeCancelled() && !yield(t.ID, p.item) {
				return
			}
		}
	}
}

func (p *part) mayBeCancelled() bool { return !p.started && !p.cancelled && p.pops() }

func (p *part) cancel() {
	p.cancelled = true
	if !p.head.Pops {
		p.stopped = true // its command is refused, so that it is retried
	}
}

// pops reports whether the only command of the part is a blocking one that may take something from a key.
func (p *parsed) pops() bool {
	return p.head.Pops || (len(p.commands) == 1 && waiting.IsBlocking(logitem.Name(p.commands[0])))
}

// IsPart reports whether name is the command of the items that DraftPart returns.
func IsPart(name []byte) bool { return string(name) == namePart }

// ReadPop returns the blocking command of a part, given the arguments of its item, or nil if it has none. That is either an item of package
// waiting, or a client's command. In the second case, client is the client's node if it is known.
func ReadPop(args [][]byte) (item []byte, client logitem.Process) {
	if len(args) != firstCommandArg+1 {
		return nil, client
	}
	var p parsed
	if err := p.parseArgs(args); err != nil || !p.pops() {
		return nil, client
	}
	return p.commands[0], p.head.Ticket.Issuer
}
