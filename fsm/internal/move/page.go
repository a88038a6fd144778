package move

import (
	"encoding/binary"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/wire"
)

// A kind says what a record of a page does to its key. The numbers are stored in the log, so they must not change.
type kind byte

const (
	kindBegin        kind = iota + 1 // deletes the key, before its first piece
	kindEnd                          // checks the key, after its last piece or after effects
	kindEffects                      // runs commands
	kindString                       // appends bytes
	kindList                         // appends nodes
	kindSet                          // adds members
	kindZSet                         // adds members with scores
	kindHash                         // adds fields with values
	kindExpiringHash                 // adds fields with values and deadlines
	kindStream                       // appends nodes
	kindGroup                        // adds a group to a stream, or consumers to a group
	kindPending                      // adds pending entries to a group
	kindStreamExtras                 // adds idempotent producers and the active times of consumers
	kindModule                       // adds a piece that a module.Value has cut
)

// A Page is the content of one item while it is being filled: whole keys, and records with pieces and effects.
//
// Its room is measured as a cost: bytes, plus the units of work at the target. So a page limits both the size of an entry and the time that
// it takes to apply.
type Page struct {
	batch   *keyspace.Batch // nil while there are no whole keys
	records []byte
	size    int64 // the room of the empty page
	used    int64 // the cost so far, excluding len(records)
	// rest, if not nil, adds the last records. They may be of any size, so Close calls it, when the machine is no longer locked.
	rest func()
}

// NewPage returns an empty page with room for a cost of size.
func NewPage(size int) *Page { return &Page{size: int64(size)} }

// Reserve sets room aside for other contents of the item, but no more than half of the page.
func (p *Page) Reserve(bytes int) { p.used += min(int64(bytes), p.size/2) }

// Empty reports whether nothing was added.
func (p *Page) Empty() bool { return p.batch == nil && len(p.records) == 0 && p.rest == nil }

// Close finishes the page and returns its records. file and access are the results of keyspace.Batch.Close, and are empty if the page has
// no whole keys. The database and the Queue may change while Close runs, but Queue.Fill must not be called again until it has returned.
func (p *Page) Close() (file, access, records []byte, err error) {
	if p.rest != nil {
		p.rest()
	}
	if p.batch != nil {
		file, access, err = p.batch.Close()
	}
	return file, access, p.records, err
}

func (p *Page) room() int64 { return p.size - p.used - int64(len(p.records)) }

// fits reports whether there is room for a cost. An empty page accepts any cost.
func (p *Page) fits(cost int64) bool { return p.Empty() || cost <= p.room() }

// addWhole adds a key's whole value, or a deletion if the key does not exist.
func (p *Page) addWhole(db *keyspace.Database, ref keyspace.Ref, key []byte) {
	if p.batch == nil {
		p.batch = keyspace.NewBatch()
	}
	p.used += wholeCost(db, ref, key)
	if ref.Found() {
		p.batch.Add(db, ref)
	} else {
		p.batch.AddDeleted(key)
	}
}

// wholeCost returns the cost of sending a key again. The key may have been deleted.
func wholeCost(db *keyspace.Database, ref keyspace.Ref, key []byte) int64 {
	const deletionCost = 32
	if !ref.Found() {
		return deletionCost + int64(len(key))
	}
	return db.Size(ref)
}

// record adds a record. The body callback adds the record's content with the methods below.
func (p *Page) record(k kind, key string, body func()) {
	p.records = binary.LittleEndian.AppendUint64(wire.AppendBytes(append(p.records, byte(k)), key), 0)
	start := len(p.records) // the 8 bytes before start are a placeholder for the body's length
	body()
	binary.LittleEndian.PutUint64(p.records[start-8:], uint64(len(p.records)-start))
}

func (p *Page) bytes(b []byte) { p.records = wire.AppendBytes(p.records, b) }

func (p *Page) text(s string) { p.records = wire.AppendBytes(p.records, s) }

func (p *Page) numbers(all ...uint64) {
	for _, n := range all {
		p.records = binary.AppendUvarint(p.records, n)
	}
}

// stored counts the work of storing the element that was added last, and reports whether there is room for another.
func (p *Page) stored() (more bool) {
	p.used += call.WorkStore
	return p.room() > 0
}

// A summary describes a key at the source. The target compares it with its own copy after loading pieces or effects. That catches most
// cases in which replaying a command gives a different result. The attempt to move the slots then fails, and the source keeps the key.
type summary struct {
	size, elements, deadline int64
	access                   keyspace.Access // is copied, not compared
}

func summaryOf(db *keyspace.Database, ref keyspace.Ref) summary {
	return summary{db.Size(ref), int64(db.LargeLen(ref)), ref.Deadline(), ref.Access()}
}

// end adds the record that checks a key.
func (p *Page) end(key string, s summary) {
	p.record(kindEnd, key, func() { p.numbers(uint64(s.size), uint64(s.elements), uint64(s.deadline), uint64(s.access)) })
}
