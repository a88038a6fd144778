package machinetest

import (
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/command/usage"
	"github.com/redraftdb/redraft/fsm/internal/components"
	"github.com/redraftdb/redraft/fsm/internal/datatype"
	"github.com/redraftdb/redraft/fsm/reply"
)

// typeOfCommand has the module types by the names of their commands.
var typeOfCommand = sync.OnceValue(func() map[string]*datatype.Type {
	types := map[string]*datatype.Type{}
	for _, c := range components.All() {
		if c.Type != nil {
			for _, spec := range c.Type.Commands() {
				types[spec.Name] = c.Type
			}
		}
	}
	return types
})

// ExamplesOf returns the examples of the module type that a command belongs to. They are empty for any other command.
func ExamplesOf(spec *command.Spec) datatype.Examples {
	name, _, _ := strings.Cut(spec.FullName(), "|")
	if t := typeOfCommand()[name]; t != nil {
		return t.Examples
	}
	return datatype.Examples{}
}

// KeyedTypes returns the module types that have keys.
var KeyedTypes = sync.OnceValue(func() (types []*datatype.Type) {
	for _, c := range components.All() {
		if c.Type != nil && c.Type.Codec.Name != "" {
			types = append(types, c.Type)
		}
	}
	return types
})

// ModuleGroup returns the command group of a random module type that has keys.
func ModuleGroup(pick func(n int) int) string {
	types := KeyedTypes()
	return types[pick(len(types))].Module.Category
}

// ModuleArgument returns a suitable argument for a command of a module type, or nil if any will do.
func ModuleArgument(pick func(n int) int, spec *command.Spec, a *usage.Argument) []byte {
	choices := ExamplesOf(spec).Arguments[strings.ReplaceAll(a.Name, "-", "_")]
	if choices == nil {
		return nil
	}
	return []byte(choices[pick(len(choices))])
}

// RandomCall is like spec.Random, but often returns one of the command's example calls instead, if it has any that name a key.
func RandomCall(pick func(n int) int, spec *command.Spec, value func(a *usage.Argument) []byte) [][]byte {
	namesKey := func(line string) bool { return slices.Contains(strings.Fields(line), "KEY") }
	if slices.ContainsFunc(ExamplesOf(spec).Calls[spec.FullName()], namesKey) && pick(4) > 0 {
		return exampleCall(pick, spec, value)
	}
	return spec.Random(pick, value)
}

// exampleCall returns one of a command's example calls with keys from value, or nil if the command has no examples.
func exampleCall(pick func(n int) int, spec *command.Spec, value func(a *usage.Argument) []byte) (args [][]byte) {
	lines := ExamplesOf(spec).Calls[spec.FullName()]
	if lines == nil {
		return nil
	}
	line := strings.ReplaceAll(spec.FullName(), "|", " ") + " " + lines[pick(len(lines))]
	key := func() string { return string(value(&usage.Argument{Name: "key", Type: usage.Key})) }
	for _, word := range expand(line, key, 1+pick(40)) {
		args = append(args, []byte(word))
	}
	return args
}

// expand returns the words of an example.
func expand(line string, key func() string, element int) []string {
	words := strings.Fields(line)
	for i, word := range words {
		if word == "KEY" {
			words[i] = key()
		} else {
			words[i] = strings.ReplaceAll(word, "#", strconv.Itoa(element))
		}
	}
	return words
}

// CreateExample gives a key a value of a module type, with n elements.
func (l *Log) CreateExample(examples datatype.Examples, key string, n int) {
	sameKey := func() string { return key }
	if examples.Create != "" {
		l.Do(reply.Discard, expand(examples.Create, sameKey, 0)...)
	}
	for i := range n {
		l.Do(reply.Discard, expand(examples.Add, sameKey, i+1)...)
	}
}

// PrepareExample runs the lines that a type's examples have in datatype.Examples.Before for a call.
func (l *Log) PrepareExample(spec *command.Spec, args [][]byte) {
	for _, line := range ExamplesOf(spec).Before[spec.FullName()] {
		words := strings.Fields(line)
		for i, word := range words {
			if n := slices.Index([]string{"$1", "$2"}, word); n >= 0 {
				words[i] = string(args[1+n])
			}
		}
		l.Do(reply.Discard, words...)
	}
}
