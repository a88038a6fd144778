package componenttest

import (
	"bytes"
	"encoding/binary"
	"math"
	"runtime/debug"
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/internal/state"
	"github.com/redraftdb/redraft/snapshot"
)

// A field is one occurrence of an auxiliary field in a snapshot.
type field struct{ name, value string }

// A sample is the longest value that a field has had in the scenario, and a snapshot that contains it.
type sample struct {
	value    []byte
	snapshot []byte
	group    int
}

// fieldsOf returns the auxiliary fields of a snapshot that precede its keys.
func (s *suite) fieldsOf(file []byte) (fields []field) {
	rd := snapshot.NewReader(bytes.NewReader(file), snapshot.Limits{String: state.LongestString})
	for {
		e, err := rd.Next()
		if err != nil {
			s.t.Fatalf("reading a snapshot: %v", err)
		}
		if e.Op != snapshot.OpAux {
			return fields
		}
		fields = append(fields, field{string(e.Key), string(e.Value)})
	}
}

func valuesOf(fields []field, name string) (values []string) {
	for _, f := range fields {
		if f.name == name {
			values = append(values, f.value)
		}
	}
	return values
}

// ownFields returns the fields that the component would now write to a snapshot of a state.
func (s *suite) ownFields(st *state.State) []field {
	freeze := s.component.Section.Freeze
	if freeze == nil {
		return nil
	}
	frozen := freeze(st)
	if frozen.Release != nil {
		defer frozen.Release()
	}
	if frozen.Save == nil {
		return nil
	}
	var file bytes.Buffer
	out := snapshot.NewWriter(&file)
	out.Header()
	frozen.Save(out)
	if err := out.Close(); err != nil {
		s.t.Fatalf("saving the section: %v", err)
	}
	return s.fieldsOf(file.Bytes())
}

// Fields returns the values of the fields that the component would now write to a snapshot of the log's machine.
func (l *Log) Fields() (values []string) {
	for _, f := range l.suite.ownFields(l.node.State()) {
		values = append(values, f.value)
	}
	return values
}

// noteFields checks that the fields that the component writes are declared, and keeps samples of them.
func (s *suite) noteFields(node *machinetest.Log) {
	s.t.Helper()
	for _, f := range s.ownFields(node.State()) {
		if !slices.ContainsFunc(s.component.Section.Fields, func(declared state.Field) bool { return declared.Name == f.name }) {
			s.t.Fatalf("Section.Freeze writes the field %s, but Section.Fields lacks it, so restoring a snapshot would ignore it", f.name)
		}
		if longest, ok := s.samples[f.name]; !ok || len(f.value) > len(longest.value) {
			s.samples[f.name] = sample{value: []byte(f.value), snapshot: node.Image(), group: node.Core().Group()}
		}
	}
}

func (s *suite) checkFieldsUsed() {
	s.t.Helper()
	for _, declared := range s.component.Section.Fields {
		if _, ok := s.samples[declared.Name]; !ok {
			s.t.Fatalf("no snapshot has the field %s; either Section.Freeze does not write it, or the scenario does not cause it", declared.Name)
		}
	}
}

// checkDamagedFields restores the sample of each field with many kinds of damage.
func (s *suite) checkDamagedFields() {
	s.t.Helper()
	for _, declared := range s.component.Section.Fields {
		for _, damaged := range damagedCopies(s.samples[declared.Name].value) {
			s.restoreDamaged(declared.Name, damaged)
		}
	}
}

// damagedCopies returns copies of a value that are cut short, or have a wrong byte or a huge number somewhere.
func damagedCopies(value []byte) (copies [][]byte) {
	const places = 32 // the maximum number of positions to damage
	for at := 0; at < len(value); at += 1 + len(value)/places {
		head, tail := value[:at], value[at+1:]
		copies = append(copies,
			slices.Clone(head),
			slices.Concat(head, []byte{0}, tail),
			slices.Concat(head, []byte{value[at] + 1}, tail),
			slices.Concat(head, binary.AppendUvarint(nil, math.MaxInt64), tail),
			slices.Concat(head, binary.AppendUvarint(nil, math.MaxUint64), tail))
	}
	return copies
}

// restoreDamaged restores the sample snapshot of a field, with the field's value replaced by damaged. The restore may fail or succeed, but
// must not panic.
func (s *suite) restoreDamaged(name string, damaged []byte) {
	s.t.Helper()
	intact := s.samples[name]
	s.damage = func(field string, value []byte) []byte {
		if field == name && bytes.Equal(value, intact.value) {
			return slices.Clone(damaged)
		}
		return value
	}
	defer func() {
		s.damage = nil
		if cause := recover(); cause != nil {
			s.t.Fatalf("the value %.200q of the field %s causes a panic; Field.Load must return an error instead: %v\n%s",
				damaged, name, cause, debug.Stack())
		}
	}()
	node := s.newNode(intact.group)
	if err := node.M.Restore(bytes.NewReader(intact.snapshot)); err == nil {
		node.Image()
	}
}

// checkEarlierLevel applies the entries of group 0 again, at the feature level just below the one that introduces the component. Like a
// node, it leaves out the commands that this level does not have.
func (s *suite) checkEarlierLevel() {
	s.t.Helper()
	level := s.level()
	if level == 0 {
		return
	}
	node := s.newNode(0)
	isTooNew := func(item []byte) bool {
		spec, _, _, err := node.Core().ReadItem(item, nil)
		return err != nil || !node.Core().HasLevel(spec.Level)
	}
	entries := slices.Clone(s.control.entries)
	entries[0].items = [][]byte{machine.SetLevel(level - 1)}
	for _, e := range entries {
		e.items = slices.DeleteFunc(slices.Clone(e.items), isTooNew)
		e.applyTo(node, true)
		if fields := s.ownFields(node.State()); len(fields) > 0 {
			s.t.Fatalf("at feature level %d, the snapshot after %v has the field %s, which nodes of an earlier version do not know. "+
				"Section.Freeze must write nothing below level %d", level-1, e, fields[0].name, level)
		}
	}
}

// level returns the feature level that introduces the component: the lowest level among its commands and parameters, or 0 if it has neither.
func (s *suite) level() uint64 {
	var levels []uint64
	for _, spec := range s.commands() {
		levels = append(levels, spec.Level)
	}
	for _, spec := range parametersOf(s.component) {
		levels = append(levels, spec.Level)
	}
	if len(levels) == 0 {
		return 0
	}
	return slices.Min(levels)
}
