package agreement

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/redraftdb/redraft/fsm/wire"
)

// This file encodes a Queue for snapshots. docs/internals/formats/cross-group.md describes the bytes.

// IsNew reports whether the queue is equal to a new one.
func (q *Queue) IsNew() bool { return len(q.known) == 0 && len(q.closed) == 0 && len(q.outboxes) == 0 }

// Append appends the encoding of the queue to dst. Equal queues have equal encodings.
func (q *Queue) Append(dst []byte) []byte {
	dst = appendList(dst, q.sorted(), (*Transaction).append)
	dst = appendFlags(dst, q.changed && len(q.pending) > 0)
	dst = binary.AppendUvarint(dst, uint64(q.Due()))
	dst = appendList(dst, q.closed, ID.Append)
	return appendList(dst, q.outboxes, (*outbox).append)
}

// ReadQueue reads what Queue.Append has written. The queue keeps b.
func ReadQueue(b []byte) (*Queue, error) {
	r := wire.NewReader(b)
	q := NewQueue()
	all := readList(&r, readTransaction)
	var changed bool
	readFlags(&r, &changed)
	due := int64(r.Uvarint())
	q.closed = readList(&r, ReadID)
	q.outboxes = readList(&r, readOutbox)
	if !r.Done() || !ascends(q.outboxes, func(a, b *outbox) int { return a.group - b.group }) {
		return nil, ErrFormat
	}
	for _, t := range all {
		if q.known[t.ID] != nil || !t.isValid() {
			return nil, ErrFormat
		}
		q.known[t.ID] = t
		if t.proposed {
			q.insert(t)
		}
	}
	q.changed = changed
	q.due = due
	return q, nil
}

// ascends reports whether a list is sorted and has no duplicates.
func ascends[T any](list []T, compare func(a, b T) int) bool {
	for i := 1; i < len(list); i++ {
		if compare(list[i-1], list[i]) >= 0 {
			return false
		}
	}
	return true
}

// isValid checks what the methods of a Queue rely on.
func (t *Transaction) isValid() bool {
	if !t.proposed {
		return len(t.Holds) == 0
	}
	for i := range t.Holds {
		h := &t.Holds[i]
		if !ascends(h.Keys, bytes.Compare) || (i > 0 && t.Holds[i-1].Slot > h.Slot) {
			return false
		}
	}
	isParticipant := func(p peer) bool { return slices.Contains(t.Groups, p.group) }
	return len(t.peers) == len(t.Groups)-1 && ascends(t.peers, func(a, b peer) int { return a.group - b.group }) &&
		!slices.ContainsFunc(t.peers, func(p peer) bool { return !isParticipant(p) })
}

func (t *Transaction) append(dst []byte) []byte {
	dst = t.ID.Append(dst)
	dst = appendFlags(dst, t.proposed, t.final, t.placed, t.stable, t.failed)
	for _, n := range [...]uint64{uint64(t.Grace), uint64(t.since), uint64(t.due), t.timestamp} {
		dst = binary.AppendUvarint(dst, n)
	}
	dst = appendList(dst, t.Groups, appendGroup)
	dst = appendList(dst, t.Holds, Hold.append)
	return appendList(dst, t.peers, peer.append)
}

func readTransaction(r *wire.Reader) *Transaction {
	t := &Transaction{ID: ReadID(r)}
	readFlags(r, &t.proposed, &t.final, &t.placed, &t.stable, &t.failed)
	t.Grace = int64(r.Uvarint())
	t.since = int64(r.Uvarint())
	t.due = int64(r.Uvarint())
	t.timestamp = r.Uvarint()
	t.Groups = readList(r, readGroup)
	t.Holds = readList(r, readHold)
	t.peers = readList(r, readPeer)
	return t
}

func appendGroup(group int, dst []byte) []byte { return binary.AppendUvarint(dst, uint64(group)) }

func readGroup(r *wire.Reader) int { return int(uint32(r.Uvarint())) }

func appendBytes(b, dst []byte) []byte { return wire.AppendBytes(dst, b) }

func (h Hold) append(dst []byte) []byte {
	dst = binary.AppendUvarint(dst, uint64(h.Slot))
	return appendList(append(dst, byte(h.Use)), h.Keys, appendBytes)
}

func readHold(r *wire.Reader) Hold {
	return Hold{Slot: uint16(r.Uvarint()), Use: Use(r.Byte()), Keys: readList(r, (*wire.Reader).Bytes)}
}

func (p peer) append(dst []byte) []byte {
	dst = p.heard.append(appendGroup(p.group, dst))
	dst = appendFlags(append(dst, byte(p.told)), p.closed, p.lost)
	dst = binary.AppendUvarint(dst, p.sent)
	dst = binary.AppendUvarint(dst, p.received)
	return wire.AppendBytes(appendList(dst, p.inbox, appendBytes), p.partial)
}

func readPeer(r *wire.Reader) peer {
	p := peer{group: readGroup(r), heard: readReport(r), told: told(r.Byte())}
	readFlags(r, &p.closed, &p.lost)
	p.sent = r.Uvarint()
	p.received = r.Uvarint()
	p.inbox = readList(r, (*wire.Reader).Bytes)
	p.partial = r.Bytes()
	return p
}

func (o *outbox) append(dst []byte) []byte {
	dst = appendGroup(o.group, dst)
	dst = binary.AppendUvarint(dst, o.trimmed)
	dst = binary.AppendUvarint(dst, uint64(o.since))
	return appendList(dst, o.messages, appendBytes)
}

func readOutbox(r *wire.Reader) *outbox {
	o := &outbox{group: readGroup(r), trimmed: r.Uvarint(), since: int64(r.Uvarint()), messages: readList(r, (*wire.Reader).Bytes)}
	for _, m := range o.messages {
		o.bytes += int64(len(m))
	}
	return o
}
