package move

import (
	"encoding/binary"
	"math"
	"slices"

	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/snapshot"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// A pieceReader tracks a key that is being sent in pieces. It reads from a view, so it needs no lock.
type pieceReader struct {
	view    *keyspace.View
	summary summary
	next    *cutter // nil after the last piece
	left    int64   // estimates the cost of the remaining pieces
}

// A cutter makes the pieces of one kind.
type cutter struct {
	kind kind
	// add adds the content of a piece to a page: at least one element, and further elements while there is room. It reports whether
	// elements are left.
	add func(p *Page) (more bool)
	// then is a function that returns the cutter for the next part of the value. If there is no such part, it is nil or returns nil.
	then func() *cutter
}

func newPieceReader(db *keyspace.Database, ref keyspace.Ref) *pieceReader {
	view, frozen := db.FreezeReadable()
	return &pieceReader{view: view, summary: summaryOf(db, ref), next: cutterOf(frozen, ref), left: db.Size(ref)}
}

// addPieces adds pieces until the page is full or the key is complete.
func (r *pieceReader) addPieces(p *Page, key string) {
	before := p.room()
	p.records = slices.Grow(p.records, int(max(0, before)+p.size/8)) // the last element may overshoot the room
	for room := true; room && r.next != nil; room = p.room() > 0 {
		c := r.next
		p.record(c.kind, key, func() {
			p.numbers(uint64(r.summary.deadline))
			more := c.add(p)
			if !more {
				r.next = c.following()
			}
		})
	}
	r.left = max(1, r.left-(before-p.room()))
	if r.next == nil {
		r.left = 0
		p.end(key, r.summary)
	}
}

func (c *cutter) following() *cutter {
	if c.then == nil {
		return nil
	}
	return c.then()
}

// cutterOf returns the first cutter for a key. It returns nil for a value in a compact encoding, which cannot be cut.
func cutterOf(db *keyspace.Database, ref keyspace.Ref) *cutter {
	typ := ref.Type()
	switch {
	case ref.IsRaw():
		return cutString(db.TextAt(ref, nil))
	case typ == keyspace.TypeStream:
		return cutStream(db.StreamAt(ref))
	case typ == keyspace.TypeModule:
		return cutModule(db.ModuleAt(ref))
	case db.LargeLen(ref) == 0:
		return nil
	case typ == keyspace.TypeList:
		return cutList(db.ListAt(ref, value.ListLimits{}))
	case typ == keyspace.TypeSet:
		return cutSet(db.SetAt(ref, 0))
	case typ == keyspace.TypeZSet:
		return cutZSet(db.ZSetAt(ref))
	case typ == keyspace.TypeHash:
		return cutHash(db.HashAt(ref))
	}
	return nil
}

func cutString(s value.String) *cutter {
	at := 0
	return &cutter{kind: kindString, add: func(p *Page) bool {
		end := min(s.Len(), at+int(max(1, p.room())))
		p.bytes(s.Range(at, end))
		at = end
		return at < s.Len()
	}}
}

func loadString(r *record) bool {
	if r.ref.Found() {
		r.db.WriteAt(r.key, r.ref, r.db.TextAt(r.ref, nil).Len(), r.Bytes())
	} else {
		r.db.PutRaw(r.key, r.Bytes(), r.deadline)
	}
	return true
}

func cutList(l value.List) *cutter {
	q, k := l.Large().(*value.Quicklist), 0
	return &cutter{kind: kindList, add: func(p *Page) bool {
		for room := true; room && k < q.Nodes(); k++ {
			n := q.Node(k)
			if n.Plain {
				n.Elements = 0
			}
			p.numbers(uint64(n.Elements))
			p.bytes(n.Bytes)
			room = p.stored()
		}
		return k < q.Nodes()
	}}
}

func loadList(r *record) bool {
	l := value.NewList(r.db.Memory(), value.ListLimits{})
	if r.ref.Found() {
		l = r.db.ListAt(r.ref, value.ListLimits{})
	}
	ok := r.each(func() bool {
		elements := int(r.Uvarint())
		b := r.Bytes()
		if elements != 0 {
			if n, err := snapshot.ValidateListpack(b); err != nil || n != elements {
				return false
			}
		}
		l.AppendNode(snapshot.ListNode{Plain: elements == 0, Elements: max(1, elements), Bytes: bigcopy.Append(bigcopy.Reserve(len(b)), b)})
		return true
	})
	r.db.PutList(r.key, l, r.deadline)
	return ok
}

// cutTable returns the cutter for a hash table. The scan callback adds the element at a cursor to the page, and returns the next cursor.
func cutTable(k kind, scan func(p *Page, cursor uint32) uint32) *cutter {
	cursor := uint32(0)
	return &cutter{kind: k, add: func(p *Page) bool {
		for {
			cursor = scan(p, cursor)
			room := p.stored()
			if !room || cursor == 0 {
				return cursor != 0
			}
		}
	}}
}

func cutSet(s value.Set) *cutter {
	return cutTable(kindSet, func(p *Page, cursor uint32) uint32 {
		return s.Scan(cursor, 1, func(member value.Value) { p.bytes(member.Bytes(nil)) })
	})
}

func loadSet(r *record) bool {
	s := value.LargeSet(r.db.Memory(), value.NewDict(r.db.Memory()), 0)
	if r.ref.Found() {
		s = r.db.SetAt(r.ref, 0)
	}
	ok := r.each(func() bool { return s.Add(value.Text(r.Bytes())) })
	r.db.PutSet(r.key, s, r.deadline)
	return ok
}

func cutHash(h value.Hash) *cutter {
	k := kindHash
	if h.Expiring() {
		k = kindExpiringHash
	}
	return cutTable(k, func(p *Page, cursor uint32) uint32 {
		return h.Scan(cursor, 1, func(field, v value.Value) {
			p.bytes(field.Bytes(nil))
			p.bytes(v.Bytes(nil))
			if k == kindExpiringHash {
				at, _ := h.Deadline(field.Bytes(nil))
				p.numbers(uint64(at))
				p.stored()
			}
		})
	})
}

func loadHash(r *record) bool {
	h := value.LargeHash(r.db.Memory(), value.NewDict(r.db.Memory()))
	if r.ref.Found() {
		h = r.db.HashAt(r.ref)
	} else if r.kind == kindExpiringHash && h.SetDeadlines(nil) != nil {
		return false
	}
	ok := r.each(func() bool {
		field := r.Bytes()
		added := h.Update(field, r.Bytes(), value.HashLimits{})
		if !added || r.kind == kindHash {
			return added
		}
		at := r.Uvarint()
		if at != 0 && at <= value.MaxDeadline {
			h.SetDeadline(field, int64(at))
		}
		return at <= value.MaxDeadline
	})
	r.db.PutHash(r.key, h, r.deadline)
	return ok
}

func cutZSet(z value.ZSet) *cutter {
	rank := 0
	return &cutter{kind: kindZSet, add: func(p *Page) bool {
		z.Range(rank, z.Len(), false, func(member value.Value, score float64) bool {
			p.bytes(member.Bytes(nil))
			p.records = binary.LittleEndian.AppendUint64(p.records, math.Float64bits(score))
			rank++
			return p.stored()
		})
		return rank < z.Len()
	}}
}

func loadZSet(r *record) bool {
	z := value.LargeZSet(r.db.Memory(), value.NewSortedDict(r.db.Memory()))
	if r.ref.Found() {
		z = r.db.ZSetAt(r.ref)
	}
	ok := r.each(func() bool {
		member := r.Bytes()
		score := math.Float64frombits(r.Uint64())
		return !math.IsNaN(score) && z.Set(member, score, value.ZSetLimits{})
	})
	r.db.PutZSet(r.key, z, r.deadline)
	return ok
}
