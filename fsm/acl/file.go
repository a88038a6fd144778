package acl

import (
	"errors"
	"fmt"
	"strings"

	"github.com/redraftdb/redraft/fsm/command"
)

// Text returns the users as an ACL file, with a line for each.
func (l *Users) Text(table *command.Table) string { return summarized(table).Text(l) }

// Text returns users as an ACL file, with a line for each.
func (n Notation) Text(l *Users) string {
	var b strings.Builder
	for _, u := range l.list {
		b.WriteString(n.line(u))
		b.WriteByte('\n')
	}
	return b.String()
}

// Load parses an ACL file, which consists of comments, empty lines, and lines that begin with "user". If the file omits the default user,
// that user may do everything. The error lists all mistakes in one line, worded as by ACL LOAD; path is used only to name the file in that
// error. allChannels is the parameter acl-pubsub-default: whether a new user may use all channels.
func Load(path, text string, table *command.Table, allChannels bool) (*Users, error) {
	l := &fileParser{path: path, table: table, channels: allChannels, users: &Users{}}
	for i, line := range strings.Split(command.PlainText(text), "\n") {
		l.number = i + 1
		line = strings.Trim(line, " \t\r\n")
		if line != "" && line[0] != '#' {
			l.line(strings.Split(line, " "))
		}
	}
	if l.errors.Len() > 0 {
		return nil, errors.New(l.errors.String() + "WARNING: ACL errors detected, no change to the previously active ACL rules was performed")
	}
	if l.users.Named(Default) == nil {
		l.users.Add(defaultUser())
	}
	return l.users, nil
}

// fileParser parses an ACL file.
type fileParser struct {
	path     string
	table    *command.Table
	channels bool
	number   int // number of the current line, starting at 1
	users    *Users
	errors   strings.Builder
}

func (l *fileParser) addError(format string, args ...any) { fmt.Fprintf(&l.errors, format, args...) }

func (l *fileParser) line(words []string) {
	if words[0] != "user" || len(words) < 2 {
		l.addError("%s:%d should start with user keyword followed by the username. ", l.path, l.number)
		return
	}
	name := words[1]
	switch {
	case !ValidName(name):
		l.addError("'%s:%d: username '%s' contains invalid characters. ", l.path, l.number, name)
		return
	case l.users.Named(name) != nil:
		l.addError("WARNING: Duplicate user '%s' found on line %d. ", name, l.number)
		return
	}
	u := NewUser(name, 0, l.channels)
	l.rules(u, words[2:])
	u.finishChanges()
	l.users.Add(u)
}

// rules applies the rest of a line to its user. It reports every unknown command and category in the line, because their names cannot
// reveal a secret. Of the line's other errors, it reports only the first.
func (l *fileParser) rules(u *User, args []string) {
	modifiers, err := mergeSelectors(args, true)
	if err != nil {
		l.addError("%s:%d: Unmatched parenthesis in selector definition.", l.path, l.number)
	}
	reported := false
	for _, m := range modifiers {
		m = strings.Trim(m, "\t\r\n")
		_, err := u.setOne(m, l.table, l.channels)
		switch {
		case err == nil:
		case errors.Is(err, errUnknown):
			l.addError("%s:%d: Error in applying operation '%s': %s. ", l.path, l.number, m, err)
		case !reported:
			reported = true
			l.addError("%s:%d: %s. ", l.path, l.number, err)
		}
	}
}
