package command

import (
	"cmp"
	"fmt"
	"sort"
)

// maxName is the maximum length in bytes of a command's or subcommand's name.
const maxName = 64

// Table finds commands by name. It is immutable and safe for concurrent use.
type Table struct {
	byName map[string]*Spec
	all    []*Spec
	public []*Spec
}

// Result is the outcome of a lookup.
type Result uint8

const (
	// Unknown: there is no such command.
	Unknown Result = iota
	// Found: the command, the subcommand of a container, or a container that can be called without one.
	Found
	// UnknownSub: the container has no such subcommand.
	UnknownSub
	// MissingSub: the container was named without a subcommand, and requires one.
	MissingSub
)

// NewTable completes declarations and builds a table from them. It returns an error, which names the command, if
// declarations contradict themselves or each other. A Spec may be in several tables, but those tables must not be created concurrently.
func NewTable(specs ...*Spec) (*Table, error) {
	t := &Table{byName: make(map[string]*Spec, len(specs))}
	for _, s := range specs {
		if err := s.complete(nil); err != nil {
			return nil, err
		}
		if t.byName[s.Name] != nil {
			return nil, fmt.Errorf("command %q: declared twice", s.Name)
		}
		t.byName[s.Name] = s
		t.all = append(t.all, s)
	}
	sort.SliceStable(t.all, func(i, j int) bool { return t.all[i].Name < t.all[j].Name })
	for _, s := range t.all {
		if !s.Is(Internal) {
			t.public = append(t.public, s)
		}
	}
	return t, nil
}

// complete checks a declaration and its subcommands, and computes their derived data.
func (s *Spec) complete(parent *Spec) error {
	if s.done != nil {
		if s.done.parent != parent {
			return fmt.Errorf("command %q: declared in two places", s.done.full)
		}
		return nil
	}
	if parent != nil {
		s.Group = cmp.Or(s.Group, parent.Group)
		s.Categories |= parent.Categories & CatModule
		s.Module = parent.Module
		s.Spread.Scope = cmp.Or(s.Spread.Scope, parent.Spread.Scope)
		s.Flags |= parent.Flags & Own
		s.Level = max(s.Level, parent.Level)
	}
	d, err := s.compute(parent)
	if err == nil {
		err = s.check(d)
	}
	if err != nil {
		return fmt.Errorf("command %q: %w", d.full, err)
	}
	if s.Container() {
		d.subs = make(map[string]*Spec, len(s.Sub))
	}
	for _, sub := range s.Sub {
		if err := sub.complete(s); err != nil {
			return err
		}
		if d.subs[sub.Name] != nil {
			return fmt.Errorf("command %q: declared twice", sub.done.full)
		}
		d.subs[sub.Name] = sub
	}
	s.done = d
	return nil
}

// Lookup finds the command of a request by its first argument, and in a container by the second one. Case does not
// matter. For UnknownSub and MissingSub it returns the container. Lookup does not check the arity and does not
// allocate.
func (t *Table) Lookup(args [][]byte) (*Spec, Result) {
	if len(args) == 0 {
		return nil, Unknown
	}
	var buf [maxName]byte
	name, ok := toLower(&buf, args[0])
	if !ok {
		return nil, Unknown
	}
	s := t.byName[string(name)]
	switch {
	case s == nil:
		return nil, Unknown
	case !s.Container():
		return s, Found
	case len(args) == 1 && s.Handler == nil:
		return s, MissingSub
	case len(args) == 1:
		return s, Found
	}
	name, ok = toLower(&buf, args[1])
	if ok {
		if sub := s.done.subs[string(name)]; sub != nil {
			return sub, Found
		}
	}
	return s, UnknownSub
}

// Named returns the command with a full name such as "config|get", as in COMMAND INFO and ACL rules, or nil. Case
// does not matter. A container is found by its own name.
func (t *Table) Named(full string) *Spec {
	name, sub := []byte(full), []byte(nil)
	for i, c := range name {
		if c == '|' {
			name, sub = name[:i], name[i+1:]
			break
		}
	}
	var buf [maxName]byte
	low, ok := toLower(&buf, name)
	if !ok {
		return nil
	}
	s := t.byName[string(low)]
	if s == nil || sub == nil {
		return s
	}
	low, ok = toLower(&buf, sub)
	if !ok {
		return nil
	}
	return s.done.subs[string(low)]
}

// All returns all commands and containers, internal ones included, sorted by name. Subcommands are in the Sub of
// their containers. The result is shared; callers must not change it.
func (t *Table) All() []*Spec { return t.all }

// Public returns the same as All, without the internal commands.
func (t *Table) Public() []*Spec { return t.public }

// Count returns the number of public commands, as COMMAND COUNT does. A container counts as one.
func (t *Table) Count() int { return len(t.public) }
