package acl

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
)

// Readable says which keys a user may read with a command that does not name them. The zero value allows none.
type Readable struct{ selectors []*selector } // the selectors that allow the command

// ReadableWith returns the keys that the user may read with a command.
func (u *User) ReadableWith(spec *command.Spec, args [][]byte) (r Readable) {
	for i := range u.selectors {
		if s := &u.selectors[i]; s.allows(spec, args) {
			r.selectors = append(r.selectors, s)
		}
	}
	return r
}

// Denied reports whether the user may not run the command at all.
func (r Readable) Denied() bool { return len(r.selectors) == 0 }

// Key reports whether the user may read a key of a database.
func (r Readable) Key(db int, key []byte) bool {
	budget := Unlimited
	return slices.ContainsFunc(r.selectors, func(s *selector) bool { return s.allowsDatabase(db) && s.allowsKey(key, command.Access, &budget) })
}

// Database reports whether the user may use a database.
func (r Readable) Database(db int) bool {
	return slices.ContainsFunc(r.selectors, func(s *selector) bool { return s.allowsDatabase(db) })
}

// Alike reports whether the same selectors apply to databases a and b, so that the user may read the same keys in both.
func (r Readable) Alike(a, b int) bool {
	return !slices.ContainsFunc(r.selectors, func(s *selector) bool { return s.allowsDatabase(a) != s.allowsDatabase(b) })
}

func (s *selector) allowsDatabase(db int) bool { return !s.databases.limited || s.databases.has(db) }
