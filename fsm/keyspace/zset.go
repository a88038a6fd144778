package keyspace

import (
	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/fsm/value/listpack"
	"github.com/redraftdb/redraft/fsm/value/number"
	"github.com/redraftdb/redraft/snapshot"
)

// ZSetAt returns the sorted set at ref.
func (db *Database) ZSetAt(ref Ref) value.ZSet { return db.zsetOf(db.objects.load(ref.record)) }

func (db *Database) zsetOf(v content) value.ZSet {
	if v.large != nil {
		return value.LargeZSet(&db.mem, v.large.(*value.SortedDict))
	}
	return value.SmallZSet(&db.mem, listpack.Listpack(v.bytes))
}

// PutZSet makes z the value of key. A sorted set without members deletes the key.
func (db *Database) PutZSet(key []byte, z value.ZSet, deadline int64) {
	db.putAggregate(key, &z, encodingZSetPack, encodingZSet, deadline)
}

func readZSet(db *Database, rd *snapshot.Reader, e snapshot.Entry, o ReadOptions) error {
	z, err := value.DecodeZSet(rd, e.Type, &db.mem, o.Limits.ZSet)
	if err == nil {
		db.PutZSet(e.Key, z, e.ExpireMS)
	}
	return err
}

func writeZSet(out *snapshot.Writer, key []byte, v content, cells value.Cells) {
	if v.large == nil {
		out.Key(snapshot.TypeZSetListpack, key)
		out.Listpack(v.bytes)
		return
	}
	out.Key(snapshot.TypeZSet2, key)
	v.large.(*value.SortedDict).Encode(out, cells)
}

func digestZSet(db *Database, v content, into *Digest) { digestScores(db, v, into, number.AppendFloat) }

func digestScores(db *Database, v content, into *Digest, appendScore func([]byte, float64) []byte) {
	z := db.zsetOf(v)
	z.Each(func(member value.Value, score float64) bool {
		var pair Digest
		pair.Mix(member.Bytes(nil))
		pair.Mix(appendScore(nil, score))
		into.join(pair[:])
		return true
	})
}
