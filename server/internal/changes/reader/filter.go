package reader

import (
	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/glob"
)

// AllDatabases is the Filter.DB of a consumer that has not selected a database.
const AllDatabases = -1

// maxTries limits the comparisons for matching a pattern against one key, so that a match takes a fraction of a second. A reply also ends
// when its keys have needed this many comparisons in total.
const maxTries = 100_000_000

// A Filter says which keys a consumer gets. It serves one reply.
type Filter struct {
	DB       int
	Pattern  []byte        // nil for all keys
	Readable *acl.Readable // nil if the user may read everything

	tries int
}

// Database reports whether the consumer may get keys of a database.
func (f *Filter) Database(db int) bool {
	selected := f.DB == AllDatabases || f.DB == db
	return selected && (f.Readable == nil || f.Readable.Database(db))
}

// Key reports whether the consumer gets a key. The only possible error is ErrPattern.
func (f *Filter) Key(db int, key []byte) (bool, error) {
	if f.DB != AllDatabases && f.DB != db {
		return false, nil
	}
	if f.Readable != nil && !f.Readable.Key(db, key) {
		return false, nil
	}
	if f.Pattern == nil {
		return true, nil
	}
	matches, tries := glob.MatchWithin(f.Pattern, key, maxTries)
	f.tries += tries
	if tries > maxTries {
		return false, ErrPattern
	}
	return matches, nil
}

// Spent reports whether pattern matching has used up the budget for one reply.
func (f *Filter) Spent() bool { return f.tries > maxTries }

// alike reports whether the consumer gets the same subset of keys from databases a and b.
func (f *Filter) alike(a, b int) bool {
	return f.DB == AllDatabases && (f.Readable == nil || f.Readable.Alike(a, b))
}
