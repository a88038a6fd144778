package keyspace

import (
	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/snapshot"
)

// SetAt returns the set at ref. limit is the maximum number of elements in an intset, and matters only if the caller changes the set.
func (db *Database) SetAt(ref Ref, limit int) value.Set {
	return db.setOf(db.objects.load(ref.record), limit)
}

func (db *Database) setOf(v content, limit int) value.Set {
	if v.large != nil {
		return value.LargeSet(&db.mem, v.large.(*value.Dict), limit)
	}
	if v.encoding == encodingSetPack {
		return value.ListpackSet(&db.mem, v.bytes, limit)
	}
	return value.SmallSet(&db.mem, value.Intset(v.bytes), limit)
}

// PutSet makes s the value of key. A set without members deletes the key.
func (db *Database) PutSet(key []byte, s value.Set, deadline int64) {
	small := encodingIntset
	if s.IsListpack() {
		small = encodingSetPack
	}
	db.putAggregate(key, &s, small, encodingSet, deadline)
}

func readSet(db *Database, rd *snapshot.Reader, e snapshot.Entry, o ReadOptions) (err error) {
	var s value.Set
	if o.Foreign {
		s, err = value.DecodeForeignSet(rd, e.Type, &db.mem, o.Limits.Intset, o.Limits.Set)
	} else {
		s, err = value.DecodeSet(rd, e.Type, &db.mem, o.Limits.Intset)
	}
	if err == nil {
		db.PutSet(e.Key, s, e.ExpireMS)
	}
	return err
}

func writeSet(out *snapshot.Writer, key []byte, v content, cells value.Cells) {
	switch v.encoding {
	case encodingIntset:
		out.Key(snapshot.TypeSetIntset, key)
		out.String(v.bytes)
	case encodingSetPack:
		value.EncodeListpackSet(out, key, v.bytes)
	default:
		out.Key(snapshot.TypeSet, key)
		v.large.(*value.Dict).EncodeSet(out, cells)
	}
}

func digestSet(db *Database, v content, into *Digest) {
	s := db.setOf(v, 0)
	s.Each(func(v value.Value) bool {
		into.join(v.Bytes(nil))
		return true
	})
}
