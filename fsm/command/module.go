package command

import (
	"slices"
	"strings"
)

// A Module is a family of commands that Redis has as a module. Here it is built in, but clients look for it by its name.
type Module struct {
	Name     string // in MODULE LIST and INFO: "ReJSON"
	Version  int    // there, too: 80600 stands for 8.6.0
	Category string // the ACL category of its commands, without the @: "json"
}

// Modules returns the modules that have commands at a feature level.
func (t *Table) Modules(level uint64) (modules []Module) {
	for _, s := range t.public {
		if s.Module != nil && s.Level <= level && !slices.Contains(modules, *s.Module) {
			modules = append(modules, *s.Module)
		}
	}
	return modules
}

// CategoryWords returns the names of all ACL categories at a feature level, in the order of ACL CAT.
func (t *Table) CategoryWords(level uint64) []string {
	words := AnyCategory.Words()
	for _, m := range t.Modules(level) {
		words = append(words, m.Category)
	}
	return words
}

// CategoryWords returns the names of AllCategories, and the category of the command's module.
func (s *Spec) CategoryWords() []string {
	words := s.AllCategories().Words()
	if s.Module != nil {
		words = append(words, s.Module.Category)
	}
	return words
}

// InCategory reports whether a name is among CategoryWords. Its case does not matter.
func (s *Spec) InCategory(name string) bool {
	c, _ := Category(name)
	return s.AllCategories()&c != 0 || s.Module != nil && strings.EqualFold(name, s.Module.Category)
}
