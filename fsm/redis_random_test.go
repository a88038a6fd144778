package fsm_test

import (
	"math/rand/v2"
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/command/usage"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
)

// command returns a random command. One in four has an error in one place.
func (d *differential) command(specs []*command.Spec) []string {
	rnd := d.commands
	spec := specs[rnd.IntN(len(specs))]
	if strings.HasPrefix(spec.Name, "flush") && rnd.IntN(20) != 0 {
		spec = specs[rnd.IntN(len(specs))]
	}
	args := spec.Random(rnd.IntN, func(a *usage.Argument) []byte {
		if d.with.is86 && spec.Group == "hash" && (a.Type == usage.UnixTime || strings.HasSuffix(a.Name, "seconds")) {
			return farFieldTime(rnd, a.Name)
		}
		if spec.Group == vectorSetGroup {
			if arg := vectorSetArgument(rnd, a); arg != nil {
				return arg
			}
		}
		return machinetest.DifferentialArgument(rnd, spec, a)
	})
	words := make([]string, len(args))
	for i, a := range args {
		words[i] = string(a)
	}
	words = withVector(rnd, zrangeLine(rnd, words))
	if len(words) > 1 && rnd.IntN(4) == 0 && !strings.HasPrefix(words[1], "lex:") {
		words = corrupt(rnd, words)
	}
	return words
}

// corrupt replaces, repeats, adds or removes a word.
func corrupt(rnd *rand.Rand, words []string) []string {
	i := 1 + rnd.IntN(len(words)-1)
	switch rnd.IntN(8) {
	case 0:
		return append(words[:i:i], words[i-1:]...)
	case 1:
		return append(words[:i:i], words[i+1:]...)
	case 2:
		return append(words, machinetest.Garbage(rnd))
	case 3:
		return append(words, words[i:]...)
	case 4:
		words[i] = strings.ToLower(words[i])
	default:
		words[i] = machinetest.Garbage(rnd)
	}
	return words
}

// farFieldTime returns a random time for a hash field that does not pass during a test. Fields have a lower limit than keys.
func farFieldTime(rnd *rand.Rand, name string) []byte {
	ms := 4e12 + rnd.Int64N(6e13)
	if !strings.HasSuffix(name, "milliseconds") {
		ms /= 1000
	}
	return strconv.AppendInt(nil, ms, 10)
}
