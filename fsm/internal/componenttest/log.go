package componenttest

import (
	"bytes"
	"fmt"
	"strings"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/components/scripting"
	"github.com/redraftdb/redraft/fsm/internal/headroom"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/internal/settings"
	"github.com/redraftdb/redraft/fsm/logitem"
)

// A Log applies the entries of one group to a machine and to its twins (twins.go), and ends the test if they disagree.
//
// Replies are text in the format of reply.Recorder, without the last newline: for example +OK, :1, or "value" with the quotes.
type Log struct {
	suite   *suite
	node    *machinetest.Log
	twins   []*twin
	term    uint64
	entries []entry
}

func (s *suite) newLog(group int) *Log {
	l := &Log{suite: s, node: s.newNode(group), twins: newTwins(), term: 1}
	for _, tw := range l.twins {
		tw.node = s.newNode(group)
	}
	return l
}

// newNode returns the log of an empty machine that has the suite's catalog.
func (s *suite) newNode(group int) *machinetest.Log {
	if group == 0 {
		return &machinetest.Log{T: s.t, M: (*fsm.Machine)(machine.New(s.catalog))}
	}
	return &machinetest.Log{T: s.t, M: (*fsm.Machine)(machine.NewForDataGroup(s.catalog, group))}
}

// Item returns the item of a command in database 0. The line is split by Words.
func Item(line string) []byte { return logitem.Append(nil, 0, Words(line)) }

// Words splits a line into words the way Redis splits an inline command. It panics if a quote is not closed.
func Words(line string) [][]byte {
	words, ok := command.SplitLine([]byte(line))
	if !ok {
		panic("componenttest: unbalanced quotes in " + line)
	}
	return words
}

// Machine returns the machine whose replies the scenario gets. Attach to it what only one node would have, such as a waiting client. The
// twins lack such additions, so the suite checks that they make no difference.
func (l *Log) Machine() *machine.Machine { return l.node.Core() }

// DataGroup returns the log of group 1. That group has no slots at first, and gets each new version of the shared state automatically.
func (l *Log) DataGroup() *Log { return l.suite.data }

// Do runs a command in database 0, as an entry or as a read, and returns its reply. An error reply ends the test.
func (l *Log) Do(line string) string {
	l.suite.t.Helper()
	answer := l.run(line)
	if strings.HasPrefix(answer, "-") {
		l.suite.t.Fatalf("%s answers %s", line, answer)
	}
	return answer
}

// Want runs a command as Do does. It ends the test unless the reply is want, which may be an error.
func (l *Log) Want(line, want string) {
	l.suite.t.Helper()
	if answer := l.run(line); answer != want {
		l.suite.t.Fatalf("%s answers %s, want %s", line, answer, want)
	}
}

// Fail runs a command as Do does. It ends the test unless the reply is an error.
func (l *Log) Fail(line string) {
	l.suite.t.Helper()
	if answer := l.run(line); !strings.HasPrefix(answer, "-") {
		l.suite.t.Fatalf("%s answers %s, want an error", line, answer)
	}
}

// Apply applies one entry, and returns the reply to its last item. An error reply to any item ends the test.
func (l *Log) Apply(items ...[]byte) (lastReply string) {
	l.suite.t.Helper()
	for i, answer := range l.apply(items...) {
		if strings.HasPrefix(answer, "-") {
			l.suite.t.Fatalf("%s answers %s", describe(items[i]), answer)
		}
		lastReply = answer
	}
	return lastReply
}

// WantError applies one entry with an item that must answer with the given error.
func (l *Log) WantError(item []byte, problem string) {
	l.suite.t.Helper()
	if answer := l.apply(item)[0]; answer != "-"+problem {
		l.suite.t.Fatalf("%s answers %s, want -%s", describe(item), answer, problem)
	}
}

// Set changes a replicated parameter.
func (l *Log) Set(name, value string) {
	l.suite.t.Helper()
	l.Apply(machine.SetParameters(settings.Setting{Name: name, Value: value}))
}

// NewTerm begins a new term with an empty entry.
func (l *Log) NewTerm() {
	l.suite.t.Helper()
	l.term++
	l.apply()
}

// Wait lets time pass. Like a leader, it applies an empty entry whenever something is due. It also applies an empty entry one millisecond
// before each such time, and another when d has passed.
func (l *Log) Wait(d time.Duration) {
	s := l.suite
	s.t.Helper()
	end := s.now + d.Milliseconds()
	for round := 0; l.Machine().Due() != 0 && l.Machine().Due() <= end; round++ {
		due := l.Machine().Due()
		const maxRounds = 100
		if round == maxRounds {
			s.t.Fatalf("something is still due after %d entries; does Hooks.Expire remove everything that Hooks.Due reports?", maxRounds)
		}
		if due-1 > s.now {
			s.now = due - 1
			l.apply()
		}
		s.now = max(s.now, due)
		l.apply()
	}
	s.now = end
	l.apply()
}

// run runs a command as a node would, and returns its reply.
func (l *Log) run(line string) string {
	l.suite.t.Helper()
	item := Item(line)
	spec, args := l.use(item)
	if !spec.IsLogged() {
		return l.read(machine.Call{Spec: spec, Args: args, User: acl.Default}, line)
	}
	if spec.Script != 0 {
		item = scripting.ForScript(acl.Default, item)
	}
	return l.apply(item)[0]
}

// use decodes an item, and records that the scenario has used its command.
func (l *Log) use(item []byte) (*command.Spec, [][]byte) {
	l.suite.t.Helper()
	item, _ = headroom.UnwrapGrowth(item)
	spec, args, _, err := l.Machine().ReadItem(item, nil)
	if err != nil {
		l.suite.t.Fatalf("%s: %v", describe(item), err)
	}
	l.suite.usedCommands[spec.FullName()] = true
	return spec, args
}

// apply applies one entry with all checks, and returns the replies.
func (l *Log) apply(items ...[]byte) []string {
	s := l.suite
	s.t.Helper()
	for _, item := range items {
		l.use(item)
	}
	e := entry{index: l.node.Index + 1, term: l.term, stamp: s.now, items: items}
	l.entries = append(l.entries, e)

	parameters := l.Machine().Settings()
	replies := l.applyAndCompare(e)
	s.noteParameters(parameters, l.Machine().Settings())
	s.noteFields(l.node)
	if l == s.control {
		s.share(e)
	}
	return replies
}

// share gives the data group the shared state if e, an entry of group 0, has changed that state's version. Either way, both groups must
// then have the same shared state.
func (s *suite) share(e entry) {
	s.t.Helper()
	data := s.data.Machine()
	item, version := s.control.Machine().SharedItem()
	if version == data.SharedVersion() {
		if copied, _ := data.SharedItem(); !bytes.Equal(copied, item) {
			s.t.Fatalf("%v changes the shared state, but not its version; is a call of State.SharedChanged missing?", e)
		}
		return
	}
	answer := s.data.apply(item)[0]
	if copied, _ := data.SharedItem(); !bytes.Equal(copied, item) {
		s.t.Fatalf("after %v, a data group has a different shared state, and has answered %s. Hooks.ReadShared must read and adopt all that "+
			"Hooks.Share appends, and the component must precede search in the list", e, answer)
	}
}

// An entry is an entry of a Log.
type entry struct {
	index, term uint64
	stamp       int64
	items       [][]byte
}

// String describes the entry in a failure message.
func (e entry) String() string {
	var commands []string
	for _, item := range e.items {
		commands = append(commands, describe(item))
	}
	return fmt.Sprintf("entry %d [%s]", e.index, strings.Join(commands, ", "))
}

func describe(item []byte) string {
	_, args, _ := logitem.Read(item, nil)
	return fmt.Sprintf("%.60q", bytes.Join(args, []byte(" ")))
}
