// Package componenttest is the test suite that every component of the state machine passes.
//
// A component that forgets a declaration still compiles, and usually works on one node. The fault shows only when another node restores a
// snapshot and then diverges. This suite looks for such faults. The component supplies a [Scenario], which uses all its commands,
// parameters and snapshot fields. The suite then checks that:
//
//  1. The declaration is consistent (declaration.go).
//  2. After each entry of the scenario, several twins of the machine agree with it. Each twin differs in something that must not matter,
//     such as having restored a snapshot (twins.go). A data group also gets the same shared state, and reads give the same reply on a view.
//  3. The same holds while databases are swapped and flushed, the term changes, and everything expires.
//  4. The scenario has used everything that the component declares.
//  5. Damaged snapshot fields cause no panic, and snapshots at earlier feature levels have none of the fields (fields.go).
//
// The suite does not know which replies are right. That is for the component's own tests. Package counters is a small example.
package componenttest

import (
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/components"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/settings"
)

// A Scenario uses each command of a component, changes each of its parameters, and reaches states that have each of its snapshot fields.
// It gets the log of group 0, which is empty and has the newest feature level.
type Scenario func(l *Log)

// Run runs the suite for a component of components.All. The test must be in the component's folder.
func Run(t *testing.T, component machine.Component, scenario Scenario) {
	t.Helper()
	RunIn(t, components.All(), component.Name, scenario)
}

// RunIn is like Run, but looks up the named component in list instead of components.All.
func RunIn(t *testing.T, list []machine.Component, name string, scenario Scenario) {
	t.Helper()
	folder, err := filepath.Abs(".")
	if err != nil {
		t.Fatal(err)
	}
	if filepath.Base(folder) != name {
		t.Fatalf("the component in %s has the Name %q; it must be named after its folder", folder, name)
	}
	check(t, list, name, scenario)
}

// A suite is one run of a scenario. Every failure ends the test, because machines that have diverged stay diverged.
type suite struct {
	t         testing.TB
	component machine.Component
	catalog   *machine.Catalog                        // includes the probe; see probe.go
	damage    func(field string, value []byte) []byte // changes the component's fields as they are loaded; nil for none

	now            int64 // the leader's clock, in ms since the epoch
	control, data  *Log  // of groups 0 and 1
	usedCommands   map[string]bool
	usedParameters map[string]bool
	samples        map[string]sample // by the name of the field
}

func check(t testing.TB, list []machine.Component, name string, scenario Scenario) {
	t.Helper()
	position := slices.IndexFunc(list, func(c machine.Component) bool { return c.Name == name })
	if position < 0 {
		t.Fatalf("no component has the name %q; is its line in components.All missing?", name)
	}
	s := &suite{
		t:              t,
		component:      list[position],
		now:            time.Date(2030, time.January, 1, 0, 0, 0, 0, time.UTC).UnixMilli(),
		usedCommands:   map[string]bool{},
		usedParameters: map[string]bool{},
		samples:        map[string]sample{},
	}
	s.catalog = components.NewCatalog(s.withProbe(list, position))
	s.checkDeclaration(slices.Delete(slices.Clone(list), position, position+1))

	s.control = s.newLog(0)
	s.data = s.newLog(1)
	s.control.Apply(machine.SetLevel(call.NewestLevel))
	scenario(s.control)
	s.checkCommandsAndParametersUsed()
	s.disturb()

	s.checkFieldsUsed()
	s.checkDamagedFields()
	s.checkEarlierLevel()
}

// disturb takes the state that the scenario has left, and applies events that any component must survive. That state may refuse some of
// these commands.
func (s *suite) disturb() {
	s.t.Helper()
	l := s.control
	l.apply(Item("SET key value"), Item("SET expiring value EX 1"))
	l.apply(Item("SWAPDB 0 1"))
	l.NewTerm()
	l.apply(Item("FLUSHALL"))
	const year = 365 * 24 * time.Hour
	l.Wait(year)
	s.data.Wait(year)
}

// commands returns the commands and subcommands that the component declares, as the catalog has them.
func (s *suite) commands() (list []*command.Spec) {
	var declared []*command.Spec
	if s.component.Type != nil {
		declared = s.component.Type.Specs()
	}
	if s.component.Commands != nil {
		declared = append(declared, s.component.Commands()...)
	}
	table := machine.New(s.catalog).Commands()
	for _, d := range declared {
		spec := table.Named(d.Name)
		if spec.Container() {
			list = append(list, spec.Sub...)
		} else {
			list = append(list, spec)
		}
	}
	return list
}

// noteParameters records the parameters whose values differ before and after an entry.
func (s *suite) noteParameters(before, after *settings.Values) {
	for _, setting := range after.All() {
		if earlier, ok := before.Lookup(setting.Name); !ok || earlier != setting.Value {
			s.usedParameters[setting.Name] = true
		}
	}
}

func (s *suite) checkCommandsAndParametersUsed() {
	s.t.Helper()
	var unused []string
	for _, spec := range s.commands() {
		if !s.usedCommands[spec.FullName()] {
			unused = append(unused, "the command "+spec.FullName())
		}
	}
	for _, spec := range parametersOf(s.component) {
		if !s.usedParameters[spec.Name] {
			unused = append(unused, "the parameter "+spec.Name)
		}
	}
	if len(unused) > 0 {
		s.t.Fatalf("the scenario must use every command and change every parameter; it lacks %q", unused)
	}
}
