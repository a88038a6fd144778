package messages

import (
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/wire"
)

const (
	// MaxHeldBytes limits the messages and events of one script or transaction. It is twice what a subscriber may have queued by default.
	MaxHeldBytes = 64 << 20

	// keptHeldBytes is how much of its buffer held keeps for the next script.
	keptHeldBytes = 64 << 10
)

// held keeps the messages and keyspace events of a script or transaction until it is certain that it will not be rolled back.
type held struct {
	messages *Messages
	records  []byte // see Record.Append
	lost     bool   // there were too many, so the subscribers must be disconnected instead
}

func (h *held) add(r Record) {
	h.messages.machine.Join(h)
	if h.lost || len(h.records)+r.size() > MaxHeldBytes {
		h.lost = true
		h.records = nil
		return
	}
	h.records = r.Append(h.records)
}

// Commit implements machine.Participant.
func (h *held) Commit() {
	ms := h.messages
	for in := wire.NewReader(h.records); in.Len() > 0; {
		r := ReadRecord(&in)
		ms.publishRecord(r, ms.readersNow(call.EventClass(r.kind)))
	}
	if h.lost {
		ms.Lose()
	}
	h.Rollback()
}

// Rollback implements machine.Participant.
func (h *held) Rollback() {
	h.records = h.records[:0]
	h.lost = false
	if cap(h.records) > keptHeldBytes {
		h.records = nil
	}
}
