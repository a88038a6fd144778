package command

import "github.com/redraftdb/redraft/fsm/command/usage"

// arity returns the arity of a command whose name has the given number of words: 1, or 2 for a subcommand.
func arity(words int, args []*usage.Argument) int {
	minWords, maxWords := usage.WordCount(args)
	if minWords == maxWords {
		return words + minWords
	}
	return -(words + minWords)
}

// assignKeySpecs sets the KeySpec of each argument that is a key:
//
//   - A key after a token belongs to the specification that begins at that keyword. If there is none, and the last
//     specification is unknown, the key belongs to that specification.
//   - Other keys belong, in order, to the specifications with a fixed index. The last of these takes all that remain.
//   - A pattern belongs to a specification of unknown keys, since the key names are built from the pattern.
func assignKeySpecs(args []*usage.Argument, specs []KeySpec) {
	fixed := []int{}
	for i := range specs {
		if specs[i].Begin.Kind == BeginIndex {
			fixed = append(fixed, i)
		}
	}
	next := 0
	usage.Walk(args, "", func(a *usage.Argument, token string) {
		if a.Type == usage.Pattern {
			for i := range specs {
				if specs[i].Begin.Kind == BeginUnknown {
					a.KeySpec = i
					return
				}
			}
		}
		if a.Type != usage.Key || len(specs) == 0 {
			return
		}
		if token != "" {
			for i := range specs {
				if specs[i].Begin.Kind == BeginKeyword && specs[i].Begin.Keyword == token {
					a.KeySpec = i
					return
				}
			}
			if last := len(specs) - 1; specs[last].Begin.Kind == BeginUnknown {
				a.KeySpec = last
				return
			}
		}
		if len(fixed) > 0 {
			a.KeySpec = fixed[min(next, len(fixed)-1)]
			next++
		}
	})
}
