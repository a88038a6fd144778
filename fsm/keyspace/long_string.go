package keyspace

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/value"
)

// WriteAt writes v into the string at key, beginning at offset, as SETRANGE does. ref is the result of Find; a key that does not exist is
// added. The encoding becomes raw. A long string is not copied, even if it grows or a view sees it.
func (db *Database) WriteAt(key []byte, ref Ref, offset int, v []byte) {
	var old value.String
	var digits [20]byte
	if ref.Found() {
		spliced := db.Splice(ref, offset, v)
		if spliced {
			return
		}
		old = db.TextAt(ref, digits[:0])
	}
	size := max(old.Len(), offset+len(v))
	var p *value.PagedString
	switch {
	case fits(key, size):
		db.spliced = value.Splice(append(db.spliced[:0], old.Flat...), offset, v)
		db.PutRaw(key, db.spliced, ref.Deadline())
		return
	case size < value.LongString:
		db.PutRawOwned(key, value.Splice(append(make([]byte, 0, size), old.Flat...), offset, v), ref.Deadline())
		return
	case old.Len() < value.LongString:
		p = value.NewPagedString(slices.Clone(old.Flat), db.mem.Epoch)
	default:
		p = db.forkString(ref)
	}
	p.Splice(&db.mem, offset, v)
	db.putObject(key, encodingRaw, p, ref.Deadline())
}

// forkString returns a string that shares its bytes with the long string at ref. The caller must delete or replace ref next.
func (db *Database) forkString(ref Ref) *value.PagedString {
	s := db.objects.load(ref.record).text()
	if s.Paged != nil {
		return s.Paged.Fork(&db.mem).(*value.PagedString)
	}
	return value.NewPagedString(s.Flat, ref.born())
}

// compactStrings runs one step of value.PagedString.Compact for the strings that were stored while there were views. It does nothing until
// the last view has been released. It reports whether there is more to do.
func (db *Database) compactStrings() (more bool) {
	const pagesAtOnce = 64
	last := len(db.forked) - 1
	// A retired string, which was dropped but kept for a view, shares bytes with its fork. Compacting it would overwrite them, so
	// wait until all retired objects are gone.
	if db.mem.Frozen || db.objects.retired > 0 || last < 0 {
		return false
	}
	p, ok := db.objects.items[db.forked[last]].value.(*value.PagedString)
	unfinished := ok && p.Compact(pagesAtOnce)
	if !unfinished {
		db.forked = db.forked[:last]
	}
	return len(db.forked) > 0
}

// compactLater remembers object n for compactStrings if it is a paged string that has, or may get, copied pages.
func (db *Database) compactLater(n uint32) {
	if _, paged := db.objects.items[n].value.(*value.PagedString); !paged || (!db.mem.Frozen && len(db.forked) == 0) {
		return
	}
	if i, found := slices.BinarySearch(db.forked, n); !found {
		db.forked = slices.Insert(db.forked, i, n)
	}
}
