package fsm

import "slices"

// The defaults of three limits rise at call.LevelSizes. An empty machine has the earlier ones, so that an old log refuses what it has
// refused before.
//
// A cluster stores a value for each of them, whether somebody has set it or not. So a limit that has its earlier default counts as never
// set. It rises with the level, and when a backup of a lower level is loaded. Data groups get the values with the shared state.

// earlierDefault returns the default of a parameter below call.LevelSizes, or "" if it is the same at all levels.
func earlierDefault(name string) string {
	switch name {
	case paramWork, paramLuaSteps:
		return "100000000"
	case paramLuaMemory:
		return "268435456"
	}
	return ""
}

// isEarlierDefault reports whether value is a default that call.LevelSizes raises.
func isEarlierDefault(name, value string) bool { return value != "" && value == earlierDefault(name) }

// withRaisedDefaults returns the parameters with the present defaults in place of the earlier ones.
func (p parameters) withRaisedDefaults() parameters {
	p.values = slices.Clone(p.values)
	for i, d := range declaredParameters {
		if isEarlierDefault(d.Name, p.values[i]) {
			p.values[i] = d.Default
		}
	}
	p.version++
	p.derive()
	return p
}
