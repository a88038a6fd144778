package command

import (
	"slices"
	"strings"
)

// A Module is a family of commands that Redis provides as a module. Here it is built in, but clients look for it by name.
type Module struct {
	Name     string // as shown by MODULE LIST and INFO: "ReJSON"
	Version  int    // also shown there; 80600 stands for 8.6.0
	Category string // the Group of its commands, and their ACL category without the @: "json"
}

// InModule reports whether the command belongs to a Module.
func (s *Spec) InModule() bool { return s.Categories&CatModule != 0 }

// CategoryWords returns the names of all ACL categories at a feature level, in the order of ACL CAT.
func (t *Table) CategoryWords(level uint64) []string {
	words := AnyCategory.Words()
	for _, s := range t.public {
		if s.InModule() && s.Level <= level && !slices.Contains(words, s.Group) {
			words = append(words, s.Group)
		}
	}
	return words
}

// CategoryWords returns the names of AllCategories, and the category of the command's module.
func (s *Spec) CategoryWords() []string {
	words := s.AllCategories().Words()
	if s.InModule() {
		words = append(words, s.Group)
	}
	return words
}

// InCategory reports whether a name is among CategoryWords. It ignores case.
func (s *Spec) InCategory(name string) bool {
	c, _ := Category(name)
	return s.AllCategories()&c != 0 || (s.InModule() && strings.EqualFold(name, s.Group))
}
