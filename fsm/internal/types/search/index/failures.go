package index

import "github.com/redraftdb/redraft/fsm/internal/ordered"

// A failure says why a key is not indexed.
type failure struct {
	reason string // empty for no failure
	field  int    // the position of the field at fault plus 1, or 0 if no field is known to be
}

// failures holds the keys that an index covers, but could not index.
type failures struct {
	byKey               ordered.Map[string, failure]
	bytes               int64  // estimated memory of byKey
	lastKey, lastReason string // the latest failure; kept even after its key is repaired
}

// set records why a key could not be indexed. The zero failure clears the key's failure.
func (f *failures) set(key string, now failure) {
	const perFailure = 64
	old, had := ordered.Lookup(f.byKey, key)
	if had {
		f.byKey.Delete(key)
		f.bytes -= int64(perFailure + len(key) + len(old.reason))
	}
	if now.reason == "" {
		return
	}
	f.byKey.Set(key, now)
	f.bytes += int64(perFailure + len(key) + len(now.reason))
	if now.reason != old.reason {
		f.lastKey = key
		f.lastReason = now.reason
	}
}
