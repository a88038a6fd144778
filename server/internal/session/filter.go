package session

import (
	"fmt"
	"math"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/internal/errs"
)

// A clientFilter selects sessions by the options of CLIENT LIST and CLIENT KILL. A session must meet the conditions of all options. If an
// option is repeated, the last one counts, except that the IDs of repeated NOT-ID options are combined, as are those of repeated ID options
// in CLIENT LIST.
type clientFilter struct {
	host       *Host
	caller     *session             // nil if another node has sent the options
	kills      bool                 // the filter is for CLIENT KILL
	conditions map[string]condition // by option
	ids        []int64              // from the ID option, in argument order; nil matches any ID
	notIDs     map[int64]bool       // NOT-ID
}

func newClientFilter(host *Host, caller *session, kills bool) *clientFilter {
	return &clientFilter{host: host, caller: caller, kills: kills, conditions: map[string]condition{}, notIDs: map[int64]bool{}}
}

// sessions returns the selected sessions, in the order of the ID option if there is one, and otherwise oldest first.
func (f *clientFilter) sessions() (list []*session) {
	all := &f.host.sessions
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

// kill disconnects the selected sessions, and returns their number.
func (f *clientFilter) kill() (killed int64) {
	var others []*session
	for _, s := range f.sessions() {
		if s.life.killed.Load() || s.life.ended.Load() || (s == f.caller && s.life.closing) { // the filter may list an ID twice
			continue
		}
		killed++
		if s == f.caller {
			s.life.closing = true // after the reply has been sent
		} else {
			s.dismiss()
			others = append(others, s)
		}
	}
	awaitDismissed(f.caller, others)
	return killed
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
func (f *clientFilter) parse(args [][]byte) (problem string) {
	for len(args) > 0 && problem == "" {
		option := strings.ToLower(string(args[0]))
		parse := conditionParser(option)
		switch {
		case len(args) == 1 || !isFilterOption(option):
			problem = errs.Syntax
		case parse == nil:
			args, problem = f.parseIDs(option == "not-id", args[1:])
		default:
			f.conditions[option], problem = parse(f, option, string(args[1]))
			args = args[2:]
		}
	}
	return problem
}

func isFilterOption(option string) bool {
	return option == "id" || option == "not-id" || conditionParser(option) != nil
}

// parseIDs reads the numbers after ID or NOT-ID, and returns the arguments that follow them.
func (f *clientFilter) parseIDs(negated bool, args [][]byte) (rest [][]byte, problem string) {
	ids, rest := leadingIntegers(args)
	switch {
	case !negated && !f.kills: // CLIENT LIST ID: as in Redis, any integer is valid, and the error text differs from CLIENT KILL
		if len(ids) == 0 || (len(rest) > 0 && !isFilterOption(strings.ToLower(string(rest[0])))) {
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
	default: // CLIENT KILL ID: as in Redis, only the last ID option counts
		f.ids = ids
	}
	return rest, ""
}

// leadingIntegers splits args before the first argument that is not an integer.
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

// parseClientKill parses the arguments of CLIENT KILL. By default the filter skips the caller, except in the old form, which takes just an
// address.
func parseClientKill(caller *session, args [][]byte) (f *clientFilter, problem string) {
	f = newClientFilter(caller.host, caller, true)
	if len(args) == 1 {
		return f, f.parse([][]byte{[]byte("addr"), args[0]})
	}
	f.conditions["skipme"] = otherThan(caller)
	return f, f.parse(args)
}

// A condition is an option of a clientFilter with its value. It reads only the session fields that any goroutine may read.
type condition func(s *session) bool

// A parseCondition returns the condition for the value of an option, or an error text. The option is in lower case.
type parseCondition func(f *clientFilter, option, value string) (condition, string)

// filterFlags are the flags that the FLAGS option accepts. Some of them never apply to any session.
const filterFlags = "OSMPxbtRBdcuAUreTIiEN"

// conditionParser returns the parser of an option that has one value, or nil.
func conditionParser(option string) parseCondition {
	switch option {
	case "skipme":
		return bySkipMe
	case "maxage":
		return bySeconds((*status).age)
	case "idle":
		return bySeconds((*status).idle)
	}
	name, negated := strings.CutPrefix(option, "not-")
	parse := negatableParser(name)
	if parse == nil || !negated {
		return parse
	}
	return func(f *clientFilter, option, value string) (condition, string) {
		holds, problem := parse(f, option, value)
		return func(s *session) bool { return !holds(s) }, problem
	}
}

// negatableParser returns the parser of an option that also exists with the prefix NOT-, or nil.
func negatableParser(option string) parseCondition {
	switch option {
	case "type":
		return byType
	case "user":
		return byUser
	case "db":
		return byDB
	case "addr":
		return byText(func(s *session) string { return s.conn.Remote })
	case "laddr":
		return byText(func(s *session) string { return s.conn.Bound })
	case "ip":
		return byText((*session).remoteIP)
	case "name":
		return byText(func(s *session) string { return s.status.profile().name })
	case "lib-name":
		return byText(func(s *session) string { return s.status.profile().libName })
	case "lib-ver":
		return byText(func(s *session) string { return s.status.profile().libVersion })
	case "capa":
		return byLetters("r", func(s *session) string { return s.status.profile().capabilities() })
	case "flags":
		return byLetters(filterFlags, func(s *session) string {
			tracking, _ := s.node.Tracking.Describe(s.id)
			return s.flags(s.status.profile(), tracking)
		})
	}
	return nil
}

// remoteIP returns the IP address of a client, or "" if it uses the Unix socket.
func (s *session) remoteIP() string {
	if host, _, err := net.SplitHostPort(s.conn.Remote); err == nil && !s.conn.IsUnix() {
		return host
	}
	return ""
}

// byText selects the sessions whose attribute is not empty and equals the option's value.
func byText(attribute func(*session) string) parseCondition {
	return func(_ *clientFilter, _, value string) (condition, string) {
		return func(s *session) bool { return value != "" && attribute(s) == value }, ""
	}
}

// byLetters selects the sessions whose attribute contains every letter of the option's value. The value may contain only letters from
// validLetters.
func byLetters(validLetters string, attribute func(*session) string) parseCondition {
	return func(_ *clientFilter, option, value string) (condition, string) {
		if strings.Trim(value, validLetters) != "" { // Trim leaves nothing only if every letter is in the set
			return nil, errs.FilterLetters(option, value)
		}
		wanted := "" // each letter once, because the value may be long
		for _, letter := range validLetters {
			if strings.ContainsRune(value, letter) {
				wanted += string(letter)
			}
		}
		return func(s *session) bool { return strings.Trim(wanted, attribute(s)) == "" }, ""
	}
}

// bySeconds selects the sessions whose age or idle time, as returned by seconds, is at least the option's value.
func bySeconds(seconds func(*status, time.Time) int64) parseCondition {
	return func(_ *clientFilter, option, value string) (condition, string) {
		minSeconds, ok := fsm.ParseInt([]byte(value))
		switch {
		case !ok:
			return nil, fmt.Sprintf(errs.FilterInteger, option)
		case minSeconds < 1:
			return nil, fmt.Sprintf(errs.FilterPositive, option)
		}
		now := time.Now()
		return func(s *session) bool { return seconds(&s.status, now) >= minSeconds }, ""
	}
}

func byType(_ *clientFilter, _, value string) (condition, string) {
	if strings.EqualFold(value, "master") || strings.EqualFold(value, "primary") { // no session is a connection to a master
		return func(*session) bool { return false }, ""
	}
	class, ok := config.ParseClientClass(value)
	if !ok {
		return nil, "ERR Unknown client type '" + value + "'"
	}
	return func(s *session) bool { return s.limit.class() == class }, ""
}

func byUser(f *clientFilter, _, name string) (condition, string) {
	machine := f.host.node.Machine
	if machine.Access().Users.Named(name) == nil && f.caller != nil {
		f.caller.waiter.awaitState() // another node may just have created the user
	}
	if machine.Access().Users.Named(name) == nil {
		return nil, "ERR No such user '" + name + "'"
	}
	return func(s *session) bool { return s.status.profile().user == name }, ""
}

func byDB(f *clientFilter, option, value string) (condition, string) {
	db, ok := fsm.ParseInt([]byte(value))
	maxDB := int64(f.host.node.Machine.Databases() - 1)
	switch {
	case !ok || db < math.MinInt32 || db > math.MaxInt32:
		return nil, fmt.Sprintf(errs.FilterInteger, strings.ToUpper(option))
	case db < 0 || db > maxDB:
		return nil, fmt.Sprintf(errs.FilterDB, strings.ToUpper(option), maxDB)
	}
	return func(s *session) bool { return int64(s.status.profile().db) == db }, ""
}

func bySkipMe(f *clientFilter, _, value string) (condition, string) {
	switch strings.ToLower(value) {
	case "yes":
		return otherThan(f.caller), ""
	case "no":
		return otherThan(nil), ""
	}
	return nil, errs.Syntax
}

func otherThan(excluded *session) condition { return func(s *session) bool { return s != excluded } }
