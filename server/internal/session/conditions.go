package session

import (
	"fmt"
	"math"
	"net"
	"strings"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/internal/errs"
)

// A condition is an option of a clientFilter with its value. It reads only what any goroutine may read of a session.
type condition func(s *session) bool

// A parseCondition returns the condition for the value of an option, or an error text. The option is in lower case.
type parseCondition func(caller *session, option, value string) (condition, string)

// filterFlags are the flags that the option FLAGS accepts. No session has some of them.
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
	return func(caller *session, option, value string) (condition, string) {
		holds, text := parse(caller, option, value)
		return func(s *session) bool { return !holds(s) }, text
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
		return byText(remoteIP)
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
func remoteIP(s *session) string {
	if host, _, err := net.SplitHostPort(s.conn.Remote); err == nil && !s.conn.IsUnix() {
		return host
	}
	return ""
}

// byText selects the sessions whose attribute is set, and equal to the value.
func byText(attribute func(*session) string) parseCondition {
	return func(_ *session, _, value string) (condition, string) {
		return func(s *session) bool { return value != "" && attribute(s) == value }, ""
	}
}

// byLetters selects the sessions whose attribute has all letters of the value. These must be among known.
func byLetters(known string, attribute func(*session) string) parseCondition {
	return func(_ *session, option, value string) (condition, string) {
		if strings.Trim(value, known) != "" {
			return nil, errs.FilterLetters(option, value)
		}
		wanted := "" // each letter once, because the value may be long
		for _, letter := range known {
			if strings.ContainsRune(value, letter) {
				wanted += string(letter)
			}
		}
		return func(s *session) bool { return strings.Trim(wanted, attribute(s)) == "" }, ""
	}
}

// bySeconds selects the sessions for which a time has reached the value.
func bySeconds(seconds func(*status, time.Time) int64) parseCondition {
	return func(_ *session, option, value string) (condition, string) {
		least, ok := fsm.ParseInt([]byte(value))
		switch {
		case !ok:
			return nil, fmt.Sprintf(errs.FilterInteger, option)
		case least < 1:
			return nil, fmt.Sprintf(errs.FilterPositive, option)
		}
		now := time.Now()
		return func(s *session) bool { return seconds(&s.status, now) >= least }, ""
	}
}

func byType(_ *session, _, value string) (condition, string) {
	if strings.EqualFold(value, "master") || strings.EqualFold(value, "primary") { // no session is a connection to a master
		return func(*session) bool { return false }, ""
	}
	class, ok := config.ParseClientClass(value)
	if !ok {
		return nil, "ERR Unknown client type '" + value + "'"
	}
	return func(s *session) bool { return s.limit.class() == class }, ""
}

func byUser(caller *session, _, name string) (condition, string) {
	if caller.node.Machine.Access().Users.Named(name) == nil {
		caller.waiter.awaitState() // another node may just have created the user
	}
	if caller.node.Machine.Access().Users.Named(name) == nil {
		return nil, "ERR No such user '" + name + "'"
	}
	return func(s *session) bool { return s.status.profile().user == name }, ""
}

func byDB(caller *session, option, value string) (condition, string) {
	db, ok := fsm.ParseInt([]byte(value))
	switch last := int64(caller.node.Machine.Databases() - 1); {
	case !ok || db < math.MinInt32 || db > math.MaxInt32:
		return nil, fmt.Sprintf(errs.FilterInteger, strings.ToUpper(option))
	case db < 0 || db > last:
		return nil, fmt.Sprintf(errs.FilterDB, strings.ToUpper(option), last)
	}
	return func(s *session) bool { return int64(s.status.profile().db) == db }, ""
}

func bySkipMe(caller *session, _, value string) (condition, string) {
	switch strings.ToLower(value) {
	case "yes":
		return otherThan(caller), ""
	case "no":
		return otherThan(nil), ""
	}
	return nil, errs.Syntax
}

func otherThan(excluded *session) condition { return func(s *session) bool { return s != excluded } }
