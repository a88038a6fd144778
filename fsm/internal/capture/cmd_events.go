package capture

import (
	"github.com/redraftdb/redraft/fsm/changefeed"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/keyspace"
)

// This file records the changes that cannot be derived from a command's keys: expiry, flushes and swaps. Call these methods only while the
// feed is on.

// Expired records that a key has expired.
func (r *Recorder) Expired(db int, key []byte) { r.values.deleted(changefeed.Expire, db, key) }

// FieldsExpired records that fields of a hash have expired.
func (r *Recorder) FieldsExpired(db int, key []byte, fields [][]byte) {
	commands := changefeed.Commands{}.Append("HDEL", append([][]byte{key}, fields...)...)
	if _, found := r.state.Databases[db].Find(key); !found {
		commands = commands.Append("DEL", key)
	}
	r.write(&changefeed.Record{Kind: changefeed.Expire, DB: db, Key: key, Commands: commands})
}

// Flushing is called before a database is emptied. shared is set if other groups also hold keys of the database. Each key is
// then recorded as deleted, because a FLUSHDB would make consumers delete the other groups' keys too.
func (r *Recorder) Flushing(number int, shared bool) {
	if db := r.state.Databases[number]; shared {
		db.Each(func(ref keyspace.Ref) { r.values.deleted(changefeed.Write, number, db.Key(ref)) })
	} else {
		r.write(&changefeed.Record{Kind: changefeed.Flush, DB: number, Commands: changefeed.Commands{}.Append("FLUSHDB")})
	}
}

// Swapped records that two databases were swapped.
func (r *Recorder) Swapped(a, b int) {
	r.postponed.swap(a, b)
	commands := changefeed.Commands{}.Append("SWAPDB", call.Decimal(a), call.Decimal(b))
	r.write(&changefeed.Record{Kind: changefeed.Swap, DB: a, OtherDB: b, Commands: commands})
}
