package bloom

import (
	"cmp"
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/value/number"
)

// Redis parses the options of BF.RESERVE and BF.INSERT loosely, and replicates them as they were written. So this file parses them in the
// same way: otherwise a migration or a replica would get a different filter.

const (
	maxCapacity  = 1 << 30
	maxExpansion = 1 << 15
	maxErrorRate = 0.25 // higher rates are reduced to this
)

// The following setters return the error of BF.RESERVE, or an empty string.

func (s *settings) setErrorRate(arg []byte) (problem string) {
	rate, ok := number.ParseFloat(arg)
	if !ok {
		return errRate
	}
	if rate <= 0 || rate >= 1 {
		return errRateRange
	}
	s.errorRate = min(rate, maxErrorRate)
	return ""
}

func (s *settings) setCapacity(arg []byte) (problem string) {
	var ok bool
	s.capacity, ok = number.ParseInt(arg)
	if !ok {
		return errCapacity
	}
	if s.capacity < 1 || s.capacity > maxCapacity {
		return errCapacityRange
	}
	return ""
}

func (s *settings) setExpansion(arg []byte) (problem string) {
	var ok bool
	s.expansion, ok = number.ParseInt(arg)
	if !ok {
		return errExpansion
	}
	if s.expansion < 0 || s.expansion > maxExpansion {
		return errExpansionRange
	}
	return ""
}

// parseReserve reads the arguments of BF.RESERVE. An option is recognized at any position, and other words are ignored.
func parseReserve(ctx *call.Context) (s settings, problem string) {
	s = configured(ctx)
	args := ctx.Args
	if len(args) > 7 {
		return s, call.ErrArity(ctx.Name())
	}
	ctx.Spend(int64(len(args[2]) / call.DigitsPerUnit))
	problem = cmp.Or(s.setErrorRate(args[2]), s.setCapacity(args[3]))
	if problem != "" {
		return s, problem
	}
	find := func(word string) int {
		return slices.IndexFunc(args, func(arg []byte) bool { return command.IsWord(arg, word) })
	}
	s.nonScaling = s.nonScaling || find("NONSCALING") >= 0
	at := find("EXPANSION")
	if at < 0 {
		return s, ""
	}
	if at == len(args)-1 {
		return s, errNoExpansion
	}
	problem = s.setExpansion(args[at+1])
	if problem != errExpansion && s.nonScaling && s.expansion != 0 {
		return s, errCannotExpand
	}
	return s, problem
}

// parseInsert reads the arguments of BF.INSERT. An option is recognized by its first letters.
func parseInsert(ctx *call.Context) (ins insertion, problem string) {
	ins.settings = configured(ctx)
	for args := ctx.Args[2:]; len(args) > 0; args = args[1:] {
		var set func([]byte) string
		switch word := args[0]; {
		case hasLetter(word, 0, 'i') && len(args) > 1: // ITEMS
			ins.items = args[1:]
			return ins, ""
		case hasLetter(word, 0, 'i'): // ITEMS without items, which ends in the arity error below
		case hasLetter(word, 0, 'n') && hasLetter(word, 2, 'c'): // NOCREATE
			ins.noCreate = true
		case hasLetter(word, 0, 'n'): // NONSCALING
			ins.nonScaling = true
		case hasLetter(word, 0, 'c'): // CAPACITY
			set, problem = ins.setCapacity, errInsertCapacity
		case hasLetter(word, 0, 'e') && hasLetter(word, 1, 'r'): // ERROR
			set, problem = ins.setErrorRate, errInsertRate
		case hasLetter(word, 0, 'e'): // EXPANSION
			set = ins.setExpansion
			problem = errInsertExpansion
		default:
			return ins, errInsertOption
		}
		if set != nil && len(args) > 1 {
			args = args[1:]
			ctx.Spend(int64(len(args[0]) / call.DigitsPerUnit))
			if set(args[0]) != "" {
				return ins, problem
			}
		}
	}
	return ins, call.ErrArity(ctx.Name())
}

// hasLetter reports whether a word has the given letter at a position, in upper or lower case.
func hasLetter(word []byte, at int, lower byte) bool { return at < len(word) && word[at]|0x20 == lower }
