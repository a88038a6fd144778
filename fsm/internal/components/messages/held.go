package messages

import (
	"encoding/binary"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/wire"
)

const (
	// maxHeldBytes limits the messages and events of one script or transaction. It is twice what a subscriber may have queued by default.
	maxHeldBytes = 64 << 20

	// keptHeldBytes is how much of its buffer held keeps for the next script.
	keptHeldBytes = 64 << 10
)

// held keeps the messages and keyspace events of a script or transaction until it is certain that it will not be rolled back.
type held struct {
	messages *Messages
	records  []byte // for each a kind, a database, and two byte strings
	lost     bool   // there were too many, so the subscribers must be disconnected instead
}

// The kinds of held messages. The kind of an event is its call.EventClass.
const (
	heldMessage = iota
	heldShardMessage
)

func (h *held) add(kind byte, db int, name, body []byte) {
	h.messages.machine.Join(h)
	if h.lost || len(h.records)+len(name)+len(body) > maxHeldBytes {
		h.lost = true
		h.records = nil
		return
	}
	h.records = binary.AppendUvarint(append(h.records, kind), uint64(db))
	h.records = wire.AppendBytes(wire.AppendBytes(h.records, name), body)
}

// addEvent holds a keyspace event.
func (h *held) addEvent(class call.EventClass, event string, db int, key []byte) {
	h.add(byte(class), db, []byte(event), key)
}

// addPublication holds a message, and returns how many clients will receive it if p.Counted is set.
func (h *held) addPublication(p Publication) (receivers int) {
	if count := h.messages.audience.Count; count != nil && p.Counted {
		receivers = count(p)
	}
	kind := byte(heldMessage)
	if p.Shard {
		kind = heldShardMessage
	}
	h.add(kind, 0, p.Channel, p.Message)
	return receivers
}

// Commit implements machine.Participant.
func (h *held) Commit() {
	ms := h.messages
	for r := wire.NewReader(h.records); r.Len() > 0; {
		kind, db := r.Byte(), int(r.Uvarint())
		name, body := r.Bytes(), r.Bytes()
		if kind == heldMessage || kind == heldShardMessage {
			ms.deliver(Publication{Channel: name, Message: body, Shard: kind == heldShardMessage})
		} else {
			ms.observer(call.EventClass(kind), string(name), db, body)
		}
	}
	if h.lost && ms.audience.Disconnect != nil {
		ms.audience.Disconnect()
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
