package cuckoo

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/value/number"
)

// Redis parses the options of CF.RESERVE and CF.INSERT loosely, and replicates them as they were written. So this file parses them in the
// same way: otherwise a migration or a replica would get a different filter.

// parseReserve reads the arguments of CF.RESERVE. An option is recognized at any position, and other words are ignored.
func parseReserve(ctx *call.Context) (s settings, problem string) {
	args := ctx.Args
	if len(args)%2 == 0 {
		return s, call.ErrArity(ctx.Name())
	}
	s = configured(ctx)
	capacity, ok := number.ParseInt(args[2])
	if !ok {
		return s, errCapacity
	}
	s.capacity = capacity
	problem = cmp.Or(
		setOption(&s.iterations, args, "MAXITERATIONS", 1, maxIterations),
		setOption(&s.bucketSize, args, "BUCKETSIZE", 1, maxBucketSize),
		setOption(&s.expansion, args, "EXPANSION", 0, maxExpansion))
	if problem == "" && (capacity < 2*s.bucketSize || capacity > maxCapacity) {
		return s, errReserveRange
	}
	return s, problem
}

// setOption stores the number that follows the first occurrence of an option's name, if there is one.
func setOption(dst *int64, args [][]byte, name string, lowest, highest int64) (problem string) {
	at := slices.IndexFunc(args, func(arg []byte) bool { return command.IsWord(arg, name) })
	if at < 0 {
		return ""
	}
	if at == len(args)-1 {
		return fmt.Sprintf(errOptionFormat, name)
	}
	n, ok := number.ParseInt(args[at+1])
	if !ok {
		return fmt.Sprintf(errOptionFormat, name)
	}
	if n < lowest || n > highest {
		return fmt.Sprintf(errOptionRange, name, lowest, highest)
	}
	*dst = n
	return ""
}

// parse reads the arguments of CF.INSERT or CF.INSERTNX. An option is recognized by its first letter.
func (ins *insertion) parse(ctx *call.Context) (problem string) {
	for args := ctx.Args[2:]; len(args) > 0; args = args[1:] {
		switch word := args[0]; {
		case beginsWith(word, 'n'): // NOCREATE
			ins.noCreate = true
		case !beginsWith(word, 'i') && !beginsWith(word, 'c'):
			return errInsertOption
		case len(args) == 1: // the value is missing, which ends in the arity error below
		case beginsWith(word, 'i'): // ITEMS
			ins.items = args[1:]
			return ""
		default: // CAPACITY
			args = args[1:]
			ins.capacity, problem = parseCapacity(ctx, args[0])
			if problem != "" {
				return problem
			}
		}
	}
	return call.ErrArity(ctx.Name())
}

func parseCapacity(ctx *call.Context, arg []byte) (capacity int64, problem string) {
	capacity, ok := number.ParseInt(arg)
	if !ok {
		return 0, errCapacity
	}
	lowest := max(minCapacity, 2*configured(ctx).bucketSize) // a replica with the default parameters must accept it too
	if ctx.State.Foreign {
		lowest = 2
	}
	if capacity < lowest || capacity > maxCapacity {
		return 0, errInsertRange
	}
	return capacity, ""
}

// beginsWith reports whether a word begins with the given letter, in upper or lower case.
func beginsWith(word []byte, lower byte) bool { return len(word) > 0 && word[0]|0x20 == lower }
