package transfer

import (
	"maps"
	"slices"

	"github.com/redraftdb/redraft/fsm/glob"
)

// A Selection restricts an import to some keys. The zero value selects all keys, function libraries and search indexes. Any other value
// selects no libraries, and selects indexes only if it includes all of database 0.
type Selection struct {
	Databases []int    // a key must be in one of them; empty for all
	Patterns  []string // a key must match one of them, as for KEYS; empty for all
}

func (s Selection) isAll() bool { return len(s.Databases) == 0 && len(s.Patterns) == 0 }

func (s Selection) hasIndexes() bool { return s.hasDatabase(0) && len(s.Patterns) == 0 }

func (s Selection) hasDatabase(db int) bool {
	return len(s.Databases) == 0 || slices.Contains(s.Databases, db)
}

func (s Selection) hasKey(db int, key []byte) bool {
	matches := func(pattern string) bool { return glob.Match([]byte(pattern), key) }
	return s.hasDatabase(db) && (len(s.Patterns) == 0 || slices.ContainsFunc(s.Patterns, matches))
}

// keysAmong returns those keys of a database that are selected.
func (s Selection) keysAmong(db int, keys []string) []string {
	return slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return !s.hasKey(db, []byte(key)) })
}

// restrict deletes the databases that are not selected from a result of keyCounts.
func (s Selection) restrict(counts map[int]int64) {
	maps.DeleteFunc(counts, func(db int, _ int64) bool { return !s.hasDatabase(db) })
}
