package keyspace

import (
	"math"

	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/fsm/value/listpack"
	"github.com/redraftdb/redraft/snapshot"
)

// ListAt returns the list at ref. The limits apply to later changes.
func (db *Database) ListAt(ref Ref, limits value.ListLimits) value.List {
	return db.listOf(db.objects.load(ref.record), limits)
}

func (db *Database) listOf(v content, limits value.ListLimits) value.List {
	if v.large != nil {
		return value.LargeList(&db.mem, v.large.(*value.Quicklist), limits)
	}
	if v.encoding == encodingListPack {
		return value.ListpackList(&db.mem, v.bytes, limits)
	}
	return value.SmallList(&db.mem, listpack.Listpack(v.bytes), limits)
}

// PutList makes l the value of key. A list without elements deletes the key.
func (db *Database) PutList(key []byte, l value.List, deadline int64) {
	small := encodingList
	if l.IsListpack() {
		small = encodingListPack
	}
	db.putAggregate(key, &l, small, encodingList, deadline)
}

func readList(db *Database, rd *snapshot.Reader, e snapshot.Entry, o ReadOptions) error {
	decode := value.DecodeList
	if o.Foreign {
		decode = value.DecodeForeignList
	}
	l, err := decode(rd, e.Type, &db.mem, o.Limits.List)
	if err == nil {
		db.PutList(e.Key, l, e.ExpireMS)
	}
	return err
}

// maxZiplistElement is the size of the longest element that fits into a ziplist, whose length is a 32-bit number.
const maxZiplistElement = math.MaxUint32 - 17

func writeList(out *snapshot.Writer, key []byte, v content, _ value.Cells) {
	if v.large != nil {
		writeQuicklist(out, key, v.large.(*value.Quicklist), maxZiplistElement)
		return
	}
	out.Key(snapshot.TypeListQuicklist2, key)
	if v.encoding == encodingListPack && out.IsSnapshot() {
		out.WideLength(1)
		out.ListNode(false, v.bytes)
		return
	}
	value.EncodeSmallList(out, v.bytes)
}

// writeQuicklist writes a large list. In RDB version 9 each node is a ziplist. If a node has more than maxNode bytes, the list gets
// the oldest RDB type instead, which is a sequence of strings.
func writeQuicklist(out *snapshot.Writer, key []byte, q *value.Quicklist, maxNode int64) {
	fits := true
	for k := 0; out.Version() < snapshot.Version && fits && k < q.Nodes(); k++ {
		fits = int64(len(q.Node(k).Bytes)) <= maxNode
	}
	if fits {
		out.Key(snapshot.TypeListQuicklist2, key)
		q.Encode(out)
		return
	}
	out.Key(snapshot.TypeList, key)
	out.Length(uint64(q.Len()))
	q.Each(0, false, func(v value.Value) bool {
		out.String(v.Bytes(nil))
		return true
	})
}

func digestList(db *Database, v content, into *Digest) {
	l := db.listOf(v, value.ListLimits{})
	l.Each(0, false, func(v value.Value) bool {
		into.Mix(v.Bytes(nil))
		return true
	})
}
