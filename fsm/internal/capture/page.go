package capture

import (
	"github.com/redraftdb/redraft/fsm/changefeed"
	"github.com/redraftdb/redraft/fsm/keyspace"
)

// A page ends when it has so many bytes, or has looked at so many keys.
const (
	pageBytes  = 4 << 20
	pageVisits = 100_000
)

// CopyKeys returns the frames of a page with about count of the keys that wants accepts, and the cursor behind them, which is 0 at the end of
// the database. The page ends before a slot of another group. A key that has expired is included as long as its deletion is still to come.
func CopyKeys(db *keyspace.Database, from changefeed.Place, count int, now int64, wants changefeed.SizeChooser) (frames []byte, next uint64) {
	var out changefeed.Writer
	values := valueWriter{write: func(change *changefeed.Record, rest stream) {
		change.Time = now
		out.WriteStreamed(change, rest)
	}}
	visit := func(ref keyspace.Ref) {
		wanted, more := wants(db.Key(ref), db.Size(ref))
		if !more {
			count = 0
		}
		if wanted {
			values.whole(changefeed.Copy, from.DB, db, ref)
			count--
		}
	}
	for at, visits := from.Cursor, 1; ; at, visits = next, visits+1 {
		next = db.ScanToHidden(at, 1, visit)
		if next == 0 || next == at || count <= 0 || visits == pageVisits || len(out.Frames) >= pageBytes {
			return out.Frames, next
		}
	}
}
