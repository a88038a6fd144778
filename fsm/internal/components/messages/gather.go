package messages

import (
	"encoding/binary"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/wire"
)

// One group publishes the messages of a transaction across groups, so that they keep their order. This file lets the other groups gather
// theirs. What is gathered becomes replicated state, so it must not depend on this node's subscribers or parameters.
//
// A client in cluster mode expects a keyspace event from the master of its key. So a gathered event is published twice: at once for those
// clients, and later for all others.

// Readers says which subscribers get a message.
type Readers uint8

// The kinds of readers.
const (
	AllReaders       Readers = iota
	ClusteredReaders         // only the clients in cluster mode
	PlainReaders             // only the other clients
)

// A Record is a message or a keyspace event that has not been published yet.
type Record struct {
	kind       byte // recordOfMessage, recordOfShardMessage, or the call.EventClass
	db         int
	name, body []byte // the channel and the message, or the event and its key
}

const (
	recordOfMessage = iota
	recordOfShardMessage
)

func messageRecord(p Publication) Record {
	if p.Shard {
		return Record{kind: recordOfShardMessage, name: p.Channel, body: p.Message}
	}
	return Record{kind: recordOfMessage, name: p.Channel, body: p.Message}
}

func eventRecord(class call.EventClass, event string, db int, key []byte) Record {
	return Record{kind: byte(class), db: db, name: []byte(event), body: key}
}

// Event describes the record of a keyspace event.
func (r Record) Event() (class call.EventClass, key []byte) {
	return call.EventClass(r.kind), r.body
}

func (r Record) size() int { return len(r.name) + len(r.body) }

// Append appends the encoding of the record to dst.
func (r Record) Append(dst []byte) []byte {
	dst = binary.AppendUvarint(append(dst, r.kind), uint64(r.db))
	return wire.AppendBytes(wire.AppendBytes(dst, r.name), r.body)
}

// ReadRecord reads what Record.Append has written. The result refers to the reader's bytes.
func ReadRecord(r *wire.Reader) Record {
	return Record{kind: r.Byte(), db: int(r.Uvarint()), name: r.Bytes(), body: r.Bytes()}
}

// A gathering collects the records of one command.
type gathering struct {
	messages  *Messages
	events    bool // keyspace events are gathered too
	repeating bool // see Repeat

	records []byte
	final   int // the length of records that no savepoint can undo
}

func (g *gathering) add(r Record) {
	if len(g.records) <= MaxHeldBytes {
		g.records = r.Append(g.records)
	}
	if m := g.messages.machine; m.InSavepoint() {
		m.Join(g)
	} else {
		g.Commit()
	}
}

// Commit implements machine.Participant.
func (g *gathering) Commit() { g.final = len(g.records) }

// Rollback implements machine.Participant.
func (g *gathering) Rollback() { g.records = g.records[:g.final] }

// Gather calls run, and returns the encoded records of its messages instead of publishing them. If events is set, the same goes for its keyspace
// events. A result of more than MaxHeldBytes is incomplete. No savepoint may be open.
func (ms *Messages) Gather(events bool, run func()) (records []byte) {
	g := &gathering{messages: ms, events: events}
	ms.gathering = g
	ms.setObserver()
	run()
	ms.gathering = nil
	ms.setObserver()
	return g.records
}

// gathers reports whether the events of a class are being gathered. Whether a read reports a missing key depends on the node.
func (ms *Messages) gathers(class call.EventClass) bool {
	return ms.gathering != nil && ms.gathering.events && class != call.EventMiss
}

// GatherEvent gathers a keyspace event, if Gather is doing that. It does not publish the event.
func (ms *Messages) GatherEvent(class call.EventClass, event string, db int, key []byte) {
	if ms.gathers(class) && !ms.gathering.repeating {
		ms.gathering.add(eventRecord(class, event, db, key))
	}
}

// Repeat calls run, whose keyspace events some group has passed to GatherEvent already.
func (ms *Messages) Repeat(run func()) {
	if g := ms.gathering; g != nil {
		g.repeating = true
		defer func() { g.repeating = false }()
	}
	run()
}

// PublishGathered publishes a record that Gather has returned, in any group.
func (ms *Messages) PublishGathered(r Record) {
	if !ms.silent() {
		ms.publishRecord(r, PlainReaders)
	}
}

// publishRecord passes a record to this node's subscribers. eventReaders applies only to a keyspace event.
func (ms *Messages) publishRecord(r Record, eventReaders Readers) {
	isEvent := r.kind != recordOfMessage && r.kind != recordOfShardMessage
	switch {
	case isEvent && ms.observer != nil:
		ms.eventReaders = eventReaders
		ms.observer(call.EventClass(r.kind), string(r.name), r.db, r.body)
		ms.eventReaders = AllReaders
	case !isEvent && ms.deliver != nil:
		ms.deliver(Publication{Channel: r.name, Message: r.body, Shard: r.kind == recordOfShardMessage})
	}
}

// readersNow returns who gets an event of a class from the command that causes it.
func (ms *Messages) readersNow(class call.EventClass) Readers {
	if ms.gathers(class) {
		return ClusteredReaders
	}
	return AllReaders
}

// EventReaders returns who gets the keyspace event that the observer is being called with. Only the observer may call it.
func (ms *Messages) EventReaders() Readers { return ms.eventReaders }

// Lose disconnects the subscribers, because some messages will never be published.
func (ms *Messages) Lose() {
	if !ms.silent() && ms.audience.Disconnect != nil {
		ms.audience.Disconnect()
	}
}
