package tickets

import (
	"encoding/binary"
	"iter"
	"slices"

	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/wire"
)

// A ledger keeps the replies of the last ledgerMillis ms, but not much more than ledgerBytes of them.
const (
	ledgerMillis = 15_000
	ledgerBytes  = 16 << 20
	pageBytes    = 32 << 10
)

// A ledger holds the latest replies, in the order of the log. It belongs to one node, and is not replicated state. It has no index, because
// every relayed write adds to it, and it is read only after a member has failed. Bytes that have been added never change.
type ledger struct {
	pages []page
	bytes int

	// The ledger may lack the replies of the entries up to these indexes.
	skipped uint64      // because a snapshot has replaced them
	dropped [256]uint64 // because they were too old; by issuer, so that busy nodes do not spoil it for one that seldom writes
}

// A page holds encoded records, and is dropped as a whole.
type page struct {
	data      []byte
	lastIndex uint64
	lastClock int64
}

// A record is the reply to the command with one ticket.
type record struct {
	number, index uint64
	reply         []byte // as once.Recorder encodes it; empty if it was not kept
}

// issuer tells the nodes that issue tickets apart, because they count up from random numbers. Two nodes may have the same issuer.
func issuer(number uint64) uint8 { return uint8(number >> 56) }

func (l *ledger) add(r record, now int64) {
	size := len(r.reply) + 3*binary.MaxVarintLen64
	if n := len(l.pages); n == 0 || len(l.pages[n-1].data)+size > cap(l.pages[n-1].data) {
		data := make([]byte, 0, max(size, pageBytes))
		l.pages = append(l.pages, page{data: data})
		l.bytes += cap(data)
	}
	p := &l.pages[len(l.pages)-1]
	p.data = binary.LittleEndian.AppendUint64(p.data, r.number)
	p.data = binary.AppendUvarint(p.data, r.index)
	p.data = wire.AppendBytes(p.data, r.reply)
	p.lastIndex = r.index
	p.lastClock = now
	for l.bytes > ledgerBytes {
		l.dropOldest()
	}
}

func (l *ledger) expire(now int64) {
	for len(l.pages) > 0 && l.pages[0].lastClock+ledgerMillis <= now {
		l.dropOldest()
	}
}

func (l *ledger) dropOldest() {
	for r := range l.pages[0].records {
		l.dropped[issuer(r.number)] = r.index
	}
	l.bytes -= cap(l.pages[0].data)
	l.pages = slices.Delete(l.pages, 0, 1)
}

// skipTo records that a snapshot has replaced the entries up to index.
func (l *ledger) skipTo(index uint64) { l.skipped = index }

// isComplete reports whether the ledger has all replies since the attempt with a ticket began, to the commands of the same node.
func (l *ledger) isComplete(t logitem.Ticket) bool {
	return t.Since >= max(l.skipped, l.dropped[issuer(t.Number)])
}

// after yields the records of the entries after index.
func (l *ledger) after(index uint64) iter.Seq[record] {
	return func(yield func(record) bool) {
		for i := range l.pages {
			if l.pages[i].lastIndex <= index {
				continue
			}
			for r := range l.pages[i].records {
				if r.index > index && !yield(r) {
					return
				}
			}
		}
	}
}

func (p *page) records(yield func(record) bool) {
	for r := wire.NewReader(p.data); r.Len() > 0; {
		if !yield(record{number: r.Uint64(), index: r.Uvarint(), reply: r.Bytes()}) {
			return
		}
	}
}
