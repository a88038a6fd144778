package settings

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/parameter"
)

// Two feature levels change what a default means. Below them, a cluster stores a parameter's value whether or not anybody has set it, so
// the two cases look the same. A parameter that still has its default therefore counts as never set, both when the level is raised and
// when an older backup is loaded.
//
//   - From call.LevelSafeguards on, it matters whether a parameter with the flag parameter.Explicit was ever set. Until it is set, it
//     has no value, and snapshots and the shared state leave it out.
//   - At call.LevelSizes, the defaults of three limits rise. An empty machine has the earlier defaults, so that an old log still refuses
//     what it refused when it was written.
//
// Data groups get the new values with the shared state, which is the state that every group copies from group 0.

// earlierDefault returns the default of a parameter below call.LevelSizes, or "" if it is the same at all levels.
func earlierDefault(name string) string {
	switch name {
	case CommandWork, LuaSteps:
		return "100000000"
	case LuaMemory:
		return "268435456"
	}
	return ""
}

// isEarlierDefault reports whether value is a default that call.LevelSizes raises.
func isEarlierDefault(name, value string) bool { return value != "" && value == earlierDefault(name) }

// isExplicitDefault reports whether value is the default of a parameter with the flag parameter.Explicit.
func (v *Values) isExplicitDefault(name, value string) bool {
	i, known := v.table.position[name]
	return known && v.table.specs[i].Is(parameter.Explicit) && v.table.specs[i].Default == value
}

// CountsAsUnset reports whether a value that was stored at a feature level is merely the default of that level.
func (v *Values) CountsAsUnset(level uint64, name, value string) bool {
	if level < call.LevelSafeguards && v.isExplicitDefault(name, value) {
		return true
	}
	return level < call.LevelSizes && isEarlierDefault(name, value)
}

// WasSet reports whether a parameter with the flag parameter.Explicit was ever set in a cluster at the given feature level.
func (v *Values) WasSet(level uint64, name string) bool {
	i, known := v.table.position[name]
	if !known || v.texts[i] == notSet {
		return false
	}
	return level >= call.LevelSafeguards || !v.isExplicitDefault(name, v.texts[i])
}

// WithoutDefaults returns the values after an upgrade to call.LevelSafeguards. It unsets each parameter with the flag parameter.Explicit
// that still has its default.
func (v Values) WithoutDefaults() Values {
	v.texts = slices.Clone(v.texts)
	for i, spec := range v.table.specs {
		if spec.Is(parameter.Explicit) && v.texts[i] == spec.Default {
			v.texts[i] = notSet
		}
	}
	v.Version++
	v.derive()
	return v
}

// WithRaisedDefaults returns the values after an upgrade to call.LevelSizes. A parameter that still has its earlierDefault gets the default
// in its declaration instead.
func (v Values) WithRaisedDefaults() Values {
	v.texts = slices.Clone(v.texts)
	for i, spec := range v.table.specs {
		if isEarlierDefault(spec.Name, v.texts[i]) {
			v.texts[i] = spec.Default
		}
	}
	v.Version++
	v.derive()
	return v
}
