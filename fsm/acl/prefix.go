package acl

import (
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm/command"
)

// AllowsPrefixes reports whether one selector lets the user run a command in database 0, and use every key that has one of the prefixes.
func (u *User) AllowsPrefixes(spec *command.Spec, args [][]byte, prefixes []string, use command.KeyFlags, left *Budget) bool {
	if u.unrestricted {
		return true
	}
	a := &invocation{spec: spec, args: args, place: firstDatabase(), budget: *left}
	defer func() { *left = a.budget }()
	for i := range u.selectors {
		s := &u.selectors[i]
		denies := func(prefix string) bool { return !s.allowsPrefix(prefix, use, &a.budget) }
		if s.check(a).Reason == Allowed && !slices.ContainsFunc(prefixes, denies) {
			return true
		}
	}
	return false
}

// allowsPrefix looks for a pattern that matches the prefix and ends with a star. That also matches every longer key.
func (s *selector) allowsPrefix(prefix string, use command.KeyFlags, left *Budget) bool {
	read, write := keyAccess(use)
	for i := 0; i < len(s.keys) && *left >= 0 && !s.allKeys; i++ {
		p := &s.keys[i]
		matches := left.match(p.text, []byte(prefix)) || p.text == "*" // as in Redis, a star does not match an empty string
		if matches && (p.read || !read) && (p.write || !write) && endsWithStar(p.text) {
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
