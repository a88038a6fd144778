package fsm

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/parameter"
)

// From call.LevelSafeguards on, it matters whether rdb-version was ever set (parameter.Explicit). Until then it has no value, and snapshots
// and the shared state leave it out.
//
// Below that level, a cluster has a value for every parameter from its creation on, so its default says nothing. It counts as never set
// when the level is raised, and when a backup of such a cluster is loaded.

// isExplicitDefault reports whether value is the default of a parameter with the flag parameter.Explicit.
func isExplicitDefault(name, value string) bool {
	return slices.ContainsFunc(declaredParameters, func(d *parameter.Spec) bool {
		return d.Name == name && d.Is(parameter.Explicit) && d.Default == value
	})
}

// withoutDefaults returns the parameters in which those with the flag parameter.Explicit are not set if they have their default.
func (p parameters) withoutDefaults() parameters {
	p.values = slices.Clone(p.values)
	for i, d := range declaredParameters {
		if d.Is(parameter.Explicit) && p.values[i] == d.Default {
			p.values[i] = notSet
		}
	}
	p.version++
	p.derive()
	return p
}

// WasSet reports whether a parameter with the flag parameter.Explicit was ever set in the cluster. Below feature level 6 that is known only
// of a value other than the default.
func (m *Machine) WasSet(name string) bool {
	p := m.parameters.Load()
	i := slices.IndexFunc(declaredParameters, func(d *parameter.Spec) bool { return d.Name == name })
	return i >= 0 && p.values[i] != notSet && (m.HasLevel(call.LevelSafeguards) || !isExplicitDefault(name, p.values[i]))
}
