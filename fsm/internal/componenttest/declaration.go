package componenttest

import (
	"reflect"
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/settings"
	"github.com/redraftdb/redraft/fsm/parameter"
)

// checkDeclaration checks what can be known about the component without applying an entry. others are all the other components.
func (s *suite) checkDeclaration(others []machine.Component) {
	s.t.Helper()
	m := machine.New(s.catalog)
	s.checkCombinations(probeOf(m).hooks)

	taken := namesOf(machine.Component{Parameters: settings.Core}, m)
	for _, other := range others {
		taken = append(taken, namesOf(other, m)...)
	}
	for _, name := range namesOf(s.component, m) {
		if slices.Contains(taken, name) {
			s.t.Fatalf("%s is declared twice; it must be unique among all components", name)
		}
		taken = append(taken, name)
	}
	for _, field := range s.component.Section.Fields {
		if !strings.HasPrefix(field.Name, "redraft-") {
			s.t.Fatalf("the name of the snapshot field %s must begin with redraft-, because other servers have fields too", field.Name)
		}
	}
}

// namesOf lists the names that a component claims: its own, and the names of its parameters, snapshot fields and section type.
func namesOf(c machine.Component, m *machine.Machine) (names []string) {
	names = append(names, "the component "+c.Name)
	for _, spec := range parametersOf(c) {
		names = append(names, "the parameter "+spec.Name)
	}
	for _, field := range c.Section.Fields {
		names = append(names, "the snapshot field "+field.Name)
	}
	if c.Section.New != nil {
		data := reflect.TypeOf(c.Section.New(m.State().Fork())).Elem()
		names = append(names, "the section type "+data.PkgPath()+" "+data.String())
	}
	return names
}

func parametersOf(c machine.Component) []*parameter.Spec {
	if c.Parameters == nil {
		return nil
	}
	return c.Parameters()
}

// checkCombinations checks the declarations that must come in pairs, such as Hooks.Expire and Hooks.Due.
func (s *suite) checkCombinations(h machine.Hooks) {
	s.t.Helper()
	section := s.component.Section
	w := h.Writes
	if w == nil {
		w = new(machine.WriteHooks)
	}
	forAllGroups := slices.ContainsFunc(s.commands(), func(spec *command.Spec) bool { return spec.Is(command.AllGroups) })
	rules := []struct {
		applies, holds bool
		text           string
	}{
		{section.New != nil, section.Freeze != nil, "Section.New needs Section.Freeze, or snapshots lack the data"},
		{len(section.Fields) > 0, section.Freeze != nil, "Section.Fields needs Section.Freeze, which writes them"},
		{section.EstimatedBytes != nil, section.Bytes != nil, "Section.EstimatedBytes needs Section.Bytes, of which it is a share"},
		{h.Expire != nil, h.Due != nil, "Hooks.Expire needs Hooks.Due, or it runs only when something else is due"},
		{h.Sweep != nil, h.Keeps != nil, "Hooks.Sweep needs Hooks.Keeps, or the sweep may end too early"},
		{h.Keeps != nil, h.Sweep != nil, "Hooks.Keeps needs Hooks.Sweep, or the sweep never ends"},
		{h.Share != nil, h.ReadShared != nil, "Hooks.Share needs Hooks.ReadShared"},
		{h.ReadShared != nil, h.Share != nil, "Hooks.ReadShared needs Hooks.Share"},
		{forAllGroups && section.New != nil, h.Share != nil, "a command with the flag AllGroups needs Hooks.Share, or data groups lack the data"},
		{w.EndHandler != nil, w.BeginCommand != nil, "WriteHooks.EndHandler needs WriteHooks.BeginCommand, or it may not be called"},
		{w.EndCommand != nil, w.BeginCommand != nil, "WriteHooks.EndCommand needs WriteHooks.BeginCommand, or it may not be called"},
	}
	for _, rule := range rules {
		if rule.applies && !rule.holds {
			s.t.Fatalf("%s", rule.text)
		}
	}
}
