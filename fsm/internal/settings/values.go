package settings

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/dialect"
	"github.com/redraftdb/redraft/fsm/parameter"
)

// notSet stands in for the value of a parameter that has not been set in the cluster; see parameter.OwnFirst and parameter.Explicit. No
// parameter with one of these flags accepts this text as a value.
const notSet = "\n"

// Setting is the name and the value of a parameter.
type Setting struct{ Name, Value string }

// Values holds the values of all replicated parameters. A copy is not affected by changes to the original.
type Values struct {
	Version uint64 // grows with each change

	// The values that are needed too often to look them up by name.
	Data        call.Parameters // for the commands on data
	Databases   int
	Renames     *command.Renames
	CommandWork int64 // units of work
	LuaSteps    int64
	LuaMemory   int64 // bytes

	WritesPausedUntil int64 // ms since the epoch

	table   *Table
	texts   []string // in the order of the table
	numbers []int64  // the results of inForce, parsed as numbers; 0 for a value that is not a number
}

// Int returns the value of a numeric parameter.
func (v *Values) Int(name string) int64 { return v.numbers[v.positionOf(name)] }

// Bool returns the value of a parameter that is either yes or no.
func (v *Values) Bool(name string) bool { return v.Text(name) == "yes" }

// Text returns the value of a parameter. It is for parameters that always have a value; see Lookup for the others.
func (v *Values) Text(name string) string { return v.inForce(v.positionOf(name)) }

// positionOf returns the position of a parameter that the code refers to. Such a parameter must be declared.
func (v *Values) positionOf(name string) int {
	i, known := v.table.position[name]
	if !known {
		panic("fsm: no component declares the parameter " + name)
	}
	return i
}

// Lookup returns the value of a parameter. ok is false if the name is unknown, or if the cluster has no value and each node uses its own
// (parameter.OwnFirst).
func (v *Values) Lookup(name string) (value string, ok bool) {
	i, known := v.table.position[name]
	if !known || v.inForce(i) == notSet {
		return "", false
	}
	return v.inForce(i), true
}

// inForce returns the effective value of the i-th parameter, or notSet if each node uses its own. A parameter with the flag
// parameter.Explicit that was never set has its default, which may depend on redis-version.
func (v *Values) inForce(i int) string {
	spec := v.table.specs[i]
	if v.texts[i] == notSet && spec.Is(parameter.Explicit) {
		return cmp.Or(v.Data.Version.Dialect().Defaults[spec.Name], spec.Default)
	}
	return v.texts[i]
}

// All returns the values in force, in the order of the table. It leaves out the parameters for which each node still uses its own value.
func (v *Values) All() []Setting {
	var all []Setting
	for i, spec := range v.table.specs {
		if value := v.inForce(i); value != notSet {
			all = append(all, Setting{spec.Name, value})
		}
	}
	return all
}

// Stored returns the values that snapshots and the shared state contain at a feature level, in the order of the table.
func (v *Values) Stored(level uint64) []Setting {
	var stored []Setting
	for i, spec := range v.table.specs {
		value := v.texts[i]
		if level < call.LevelSafeguards {
			value = v.inForce(i)
		}
		if spec.Level <= level && value != notSet {
			stored = append(stored, Setting{spec.Name, value})
		}
	}
	return stored
}

// Set changes one parameter, whose name may be an alias. It treats parameters of feature levels above level as unknown, because members
// that run an older version do not know them.
func (v *Values) Set(level uint64, name, value string) error {
	for i, spec := range v.table.specs {
		if spec.Level > level || !spec.Named(name) {
			continue
		}
		text, err := spec.At(level).Normalize(value)
		if err != nil {
			return err
		}
		v.texts = slices.Clone(v.texts)
		v.texts[i] = text
		v.Version++
		v.derive()
		return nil
	}
	return fmt.Errorf("unknown replicated parameter %q", name)
}

// derive calculates v.numbers and the exported parameter fields from v.texts.
func (v *Values) derive() {
	// The version of Redis comes first, because some defaults depend on it.
	v.Data.SetVersion(dialect.Version(slices.Index(dialect.Names(), v.Text(RedisVersion))))
	v.numbers = make([]int64, len(v.texts))
	for i := range v.texts {
		v.numbers[i], _ = strconv.ParseInt(v.inForce(i), 10, 64)
	}
	v.deriveCore()
	v.deriveEncodings()
}
