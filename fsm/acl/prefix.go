package acl

import (
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm/command"
)

// AllowsPrefixes reports whether a single selector lets the user run a command in database 0, and grants the access in flags to every key
// that has one of the prefixes.
func (u *User) AllowsPrefixes(spec *command.Spec, args [][]byte, prefixes []string, flags command.KeyFlags, m Membership,
	budget *Budget) bool {
	if u.unrestricted {
		return true
	}
	a := &invocation{spec: spec, args: args, place: firstDatabase(), membership: m, budget: *budget}
	defer func() { *budget = a.budget }()
	for i := range u.selectors {
		s := &u.selectors[i]
		denies := func(prefix string) bool { return !s.allowsPrefix(prefix, flags, &a.budget) }
		if s.check(a).Reason == Allowed && !slices.ContainsFunc(prefixes, denies) {
			return true
		}
	}
	return false
}

// KeepsReads reports whether u may still read everything in database 0 that oldUser, a previous version of the user, could read with a
// command that names no keys. Like KeepsChannels, it compares the patterns as strings.
func (u *User) KeepsReads(oldUser *User, spec *command.Spec, args [][]byte) bool {
	a := &invocation{spec: spec, args: args, place: firstDatabase(), budget: Unlimited}
	for i := range oldUser.selectors {
		old := &oldUser.selectors[i]
		replaces := func(s selector) bool { return s.check(a).Reason == Allowed && s.readsAllOf(old) }
		if old.check(a).Reason == Allowed && !slices.ContainsFunc(u.selectors, replaces) {
			return false
		}
	}
	return true
}

// readsAllOf reports whether s has read access to every pattern that other may read.
func (s *selector) readsAllOf(other *selector) bool {
	readable := map[string]bool{"*": s.allKeys}
	for _, p := range s.keys {
		if p.read {
			readable[p.text] = true
		}
	}
	lost := func(p pattern) bool { return p.read && !readable[p.text] }
	return readable["*"] || (!other.allKeys && !slices.ContainsFunc(other.keys, lost))
}

// allowsPrefix reports whether s grants the access in flags to every key with the prefix. It looks for a pattern that matches the prefix
// and ends with a star, because such a pattern matches all those keys.
func (s *selector) allowsPrefix(prefix string, flags command.KeyFlags, budget *Budget) bool {
	read, write := keyAccess(flags)
	for i := 0; i < len(s.keys) && *budget >= 0 && !s.allKeys; i++ {
		p := &s.keys[i]
		matches := budget.match(p.text, []byte(prefix)) || p.text == "*" // "*" covers every prefix, even the empty one
		if matches && p.grants(read, write) && endsWithStar(p.text) {
			return true
		}
	}
	return s.allKeys
}

// endsWithStar reports whether a pattern ends with a star that is neither escaped nor in brackets.
func endsWithStar(pattern string) bool {
	inBrackets, i := false, 0
	for ; i < len(pattern)-1; i++ {
		switch pattern[i] {
		case '\\':
			i++
		case '[', ']':
			inBrackets = pattern[i] == '['
		}
	}
	return !inBrackets && i == len(pattern)-1 && strings.HasSuffix(pattern, "*")
}
