package session

import (
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server/internal/errs"
)

// A clientFilter selects sessions by the options of CLIENT LIST and CLIENT KILL. A session must meet the conditions of all options. If an
// option is repeated, the last one counts, except that lists of IDs add up.
type clientFilter struct {
	caller     *session
	kills      bool                 // it is for CLIENT KILL
	conditions map[string]condition // by option
	ids        []int64              // ID, in the order of the arguments; nil for any
	notIDs     map[int64]bool       // NOT-ID
}

func newClientFilter(caller *session, kills bool) *clientFilter {
	return &clientFilter{caller: caller, kills: kills, conditions: map[string]condition{}, notIDs: map[int64]bool{}}
}

// sessions returns the selected sessions: in the order of the option ID, or else the oldest first.
func (f *clientFilter) sessions() (list []*session) {
	all := &f.caller.host.sessions
	if f.ids == nil {
		list = all.list()
	}
	for _, id := range f.ids {
		if s := all.get(uint64(id)); s != nil {
			list = append(list, s)
		}
	}
	return slices.DeleteFunc(list, func(s *session) bool { return !f.selects(s) })
}

func (f *clientFilter) selects(s *session) bool {
	for _, holds := range f.conditions {
		if !holds(s) {
			return false
		}
	}
	return !f.notIDs[int64(s.id)]
}

// parse adds options to the filter. It returns an error text, or "".
func (f *clientFilter) parse(args [][]byte) (text string) {
	for len(args) > 0 && text == "" {
		option := strings.ToLower(string(args[0]))
		switch parse := conditionParser(option); {
		case len(args) == 1 || !isFilterOption(option):
			text = errs.Syntax
		case parse == nil:
			args, text = f.parseIDs(option == "not-id", args[1:])
		default:
			f.conditions[option], text = parse(f.caller, option, string(args[1]))
			args = args[2:]
		}
	}
	return text
}

func isFilterOption(option string) bool {
	return option == "id" || option == "not-id" || conditionParser(option) != nil
}

// parseIDs reads the numbers behind ID or NOT-ID, and returns the arguments that follow them.
func (f *clientFilter) parseIDs(negated bool, args [][]byte) (rest [][]byte, text string) {
	ids, rest := leadingIntegers(args)
	switch {
	case !negated && !f.kills: // Redis accepts any number here, and has another error
		if len(ids) == 0 || len(rest) > 0 && !isFilterOption(strings.ToLower(string(rest[0]))) {
			return nil, errs.ClientID
		}
		f.ids = append(f.ids, ids...)
	case negated && len(ids) == 0:
		return nil, errs.Syntax
	case len(ids) == 0 || slices.Min(ids) < 1:
		return nil, errs.ClientIDRange
	case negated:
		for _, id := range ids {
			f.notIDs[id] = true
		}
	default: // Redis kills only by the last ID option
		f.ids = ids
	}
	return rest, ""
}

// leadingIntegers splits args before the first one that is not an integer.
func leadingIntegers(args [][]byte) (numbers []int64, rest [][]byte) {
	for _, a := range args {
		n, ok := fsm.ParseInt(a)
		if !ok {
			break
		}
		numbers = append(numbers, n)
	}
	return numbers, args[len(numbers):]
}

// parseClientKill parses the arguments of CLIENT KILL. Only the old form, which is an address, includes the caller by default.
func parseClientKill(caller *session, args [][]byte) (f *clientFilter, text string) {
	f = newClientFilter(caller, true)
	if len(args) == 1 {
		return f, f.parse([][]byte{[]byte("addr"), args[0]})
	}
	f.conditions["skipme"] = otherThan(caller)
	return f, f.parse(args)
}
