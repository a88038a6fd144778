package tracking

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/logitem"
)

// maxHeldBytes limits the memory of held.
const maxHeldBytes = 1 << 20

// held keeps the calls of the Tracker for a script or transaction back until it is certain that it will not be rolled back.
//
// If there are too many, it passes them on early. An invalidation is harmless even if the key turns out to be unchanged, but only if the
// author gets it too: the tracker stops tracking the key for a client with NOLOOP, which expects its own write to take effect.
type held struct {
	tracking *Tracking
	calls    []heldCall
	words    [][]byte // the storage of the calls' args
	bytes    []byte   // the storage of the words
}

// A heldCall is a call of Read if spec is set. Otherwise it is a call of Changed with one key in args, or of Flushed without any.
type heldCall struct {
	author *logitem.Origin
	spec   *command.Spec
	args   [][]byte
}

func (h *held) add(author *logitem.Origin, spec *command.Spec, args ...[]byte) {
	const callSize, wordSize = 40, 24 // bytes
	h.tracking.machine.Join(h)
	first := len(h.words)
	for _, arg := range args {
		h.bytes = append(h.bytes, arg...)
		h.words = append(h.words, h.bytes[len(h.bytes)-len(arg):])
	}
	h.calls = append(h.calls, heldCall{author, spec, h.words[first:]})
	if len(h.calls)*callSize+len(h.words)*wordSize+len(h.bytes) > maxHeldBytes {
		h.passOn(false)
	}
}

// passOn makes the calls. isFinal says that the changes cannot be rolled back any more.
func (h *held) passOn(isFinal bool) {
	for _, c := range h.calls {
		if c.spec == nil && !isFinal {
			c.author = nil
		}
		h.tracking.tell(c)
	}
	h.Rollback()
}

// Commit implements machine.Participant.
func (h *held) Commit() { h.passOn(true) }

// Rollback implements machine.Participant.
func (h *held) Rollback() {
	if cap(h.bytes) > maxHeldBytes {
		*h = held{tracking: h.tracking}
	}
	h.calls = h.calls[:0]
	h.words = h.words[:0]
	h.bytes = h.bytes[:0]
}
