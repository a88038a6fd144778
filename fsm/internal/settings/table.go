// Package settings has the replicated parameters: those that affect what commands do.
//
// A [Table] lists the parameters of a machine: those declared in this package, which the core and the data types read, and those that the
// components declare. [Values] has a value for each parameter. The values are part of the replicated state, so they are the same on every
// node at the same index of the log. CONFIG SET proposes an entry. The configuration file and the command line only set the values of a new
// cluster.
//
// A version of the program refuses snapshots with a parameter that it does not know, so every new parameter needs a feature level
// (parameter.Spec.Level).
package settings

import (
	"cmp"

	"github.com/redraftdb/redraft/fsm/parameter"
)

// A Table lists parameters in the order in which snapshots have them. It never changes.
type Table struct {
	specs    []*parameter.Spec
	position map[string]int // maps a parameter's name to its index in specs
}

// NewTable returns a table of specs, which must include the result of Core.
func NewTable(specs []*parameter.Spec) *Table {
	t := &Table{specs: specs, position: make(map[string]int, len(specs))}
	for i, spec := range specs {
		t.position[spec.Name] = i
	}
	return t
}

// Defaults returns the values of an empty machine, which has feature level 0.
func (t *Table) Defaults() Values {
	v := Values{table: t}
	for _, spec := range t.specs {
		text := cmp.Or(earlierDefault(spec.Name), spec.Default)
		if spec.Is(parameter.OwnFirst) || spec.Is(parameter.Explicit) {
			text = notSet
		}
		v.texts = append(v.texts, text)
	}
	v.derive()
	return v
}
