package keyspace

import (
	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/fsm/value/listpack"
	"github.com/redraftdb/redraft/snapshot"
)

// HashAt returns the hash at ref.
func (db *Database) HashAt(ref Ref) value.Hash { return db.hashOf(db.objects.load(ref.record)) }

func (db *Database) hashOf(v content) value.Hash {
	switch v.encoding {
	case encodingHash:
		return value.LargeHash(&db.mem, v.large.(*value.Dict))
	case encodingExpiringHash:
		return value.LargeExpiringHash(&db.mem, v.large.(*value.ExpiringDict))
	case encodingExpiringPack:
		return value.SmallExpiringHash(&db.mem, listpack.Listpack(v.bytes))
	}
	return value.SmallHash(&db.mem, listpack.Listpack(v.bytes))
}

// PutHash makes h the value of key. A hash without fields deletes the key.
func (db *Database) PutHash(key []byte, h value.Hash, deadline int64) {
	if !h.Expiring() {
		db.putAggregate(key, &h, encodingHashPack, encodingHash, deadline)
		return
	}
	db.putAggregate(key, &h, encodingExpiringPack, encodingExpiringHash, deadline)
	if h.Large() == nil {
		return
	}
	if ref, found := db.Find(key); found {
		db.indexFields(ref) // putAggregate does not do this if the value changed in place
	}
}

func readHash(db *Database, rd *snapshot.Reader, e snapshot.Entry, o ReadOptions) error {
	h, err := value.DecodeHash(rd, e.Type, &db.mem, o.Limits.Hash)
	if err == nil {
		if o.Foreign {
			h.ConvertForm(o.Limits.Hash)
		}
		db.PutHash(e.Key, h, e.ExpireMS)
	}
	return err
}

func writeHash(out *snapshot.Writer, key []byte, v content, cells value.Cells) {
	if v.encoding.expiring() && !out.IsSnapshot() && writeExpiringHash(out, key, v, cells) {
		return
	}
	switch v.encoding {
	case encodingHashPack:
		out.Key(snapshot.TypeHashListpack, key)
		out.Listpack(v.bytes)
	case encodingExpiringPack:
		out.Key(snapshot.TypeHashListpack, key)
		out.Listpack(value.PackPairs(v.bytes))
	case encodingExpiringHash:
		out.Key(snapshot.TypeHash, key)
		v.large.(*value.ExpiringDict).Dict().Encode(out, cells)
	default:
		out.Key(snapshot.TypeHash, key)
		v.large.(*value.Dict).Encode(out, cells)
	}
}

// writeExpiringHash writes a hash with the deadlines of its fields. It writes nothing and returns false if no field has one, or if
// the RDB version cannot store them.
func writeExpiringHash(out *snapshot.Writer, key []byte, v content, cells value.Cells) bool {
	if v.large != nil {
		return v.large.(*value.ExpiringDict).EncodeKey(out, key, cells)
	}
	return value.EncodeExpiringPack(out, key, v.bytes)
}

func digestHash(db *Database, v content, into *Digest) {
	h := db.hashOf(v)
	h.Each(func(field, val value.Value) bool {
		var pair Digest
		pair.Mix(field.Bytes(nil))
		pair.Mix(val.Bytes(nil))
		if at, _ := h.Deadline(field.Bytes(nil)); at != 0 {
			pair.join([]byte("!!hexpire!!"))
		}
		into.join(pair[:])
		return true
	})
}
