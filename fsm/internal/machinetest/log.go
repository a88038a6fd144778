package machinetest

import (
	"bytes"
	"hash/crc32"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/components"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/state"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/reply"
)

// A Log applies entries to a machine, as a cluster with one node does. Tests may set its fields between entries.
type Log struct {
	T     testing.TB
	M     *fsm.Machine
	Index uint64 // of the last entry
	Stamp int64  // time of the next entry in ms since the epoch
	DB    int    // the database of the next commands
	Term  uint64 // 0 means 1
}

// NewLog returns the log of an empty machine at feature level 0.
func NewLog(t testing.TB) *Log {
	return &Log{T: t, M: fsm.New(), Stamp: 1_700_000_000_000}
}

// NewLatestLog returns the log of an empty machine at the newest feature level.
func NewLatestLog(t testing.TB) *Log {
	l := NewLog(t)
	l.Apply(nil, fsm.SetLevel(fsm.NewestLevel))
	return l
}

// NewLogAt returns a log whose machine has a feature level and some settings.
func NewLogAt(t testing.TB, level uint64, settings ...fsm.Setting) *Log {
	l := NewLog(t)
	l.Apply(nil, fsm.SetLevel(level))
	for _, s := range settings {
		l.Config(s.Name, s.Value)
	}
	return l
}

// Core returns the core of a machine.
func Core(m *fsm.Machine) *machine.Machine { return (*machine.Machine)(m) }

// Core returns the core of the log's machine.
func (l *Log) Core() *machine.Machine { return Core(l.M) }

// State returns the machine's replicated state. It takes no lock.
func (l *Log) State() *state.State { return l.Core().State() }

// Commands returns the commands that the machine runs.
func (l *Log) Commands() *command.Table { return l.Core().Commands() }

// Work returns the work of the last entry, in units.
func (l *Log) Work() int64 { return l.Core().Entry().Work }

// OwnSpec returns the declaration of a command for a test to change. Machines share their declarations, so OwnSpec first replaces l.M,
// which must belong to group 0, with a machine that has the same state and its own catalog.
func (l *Log) OwnSpec(name string) *command.Spec {
	image := l.Image()
	l.M = (*fsm.Machine)(machine.New(components.NewCatalog(components.All())))
	if l.Index > 0 {
		if err := l.M.Restore(bytes.NewReader(image)); err != nil {
			l.T.Fatal(err)
		}
	}
	return l.Commands().Named(name)
}

// Do runs a command as a session does: a write in an entry, other commands as a read.
func (l *Log) Do(out reply.Sink, words ...string) {
	spec, args := l.Parse(words)
	switch {
	case spec == nil:
		l.T.Fatalf("there is no command %q", words)
	case !spec.Accepts(len(args)):
		l.T.Fatalf("%q has a wrong number of arguments, which a server refuses before the machine sees the command", words)
	case spec.IsLogged() && !(spec.Group == "scripting" && spec.Is(command.NoMandatoryKeys)) && l.M.Check(spec, args) == "":
		l.Apply([]reply.Sink{out}, logitem.Append(nil, l.DB, args))
	default:
		if l.Stamp > l.M.Clock() {
			l.Apply(nil)
		}
		calls := []fsm.Call{{Spec: spec, DB: l.DB, Args: args, Out: out, User: "default"}}
		l.M.Read(0, 1, calls)
		switch {
		case calls[0].Abandoned:
			l.Apply([]reply.Sink{out}, fsm.ForScript("default", logitem.Append(nil, l.DB, args)))
		case calls[0].Unfinished && spec.Group == "scripting":
			l.Apply(nil, fsm.KeepScript(args[1]))
		case calls[0].Unfinished:
			l.Apply(nil, logitem.Append(nil, l.DB, args))
		}
	}
}

// Ask runs a command like Do, and returns the reply as text.
func (l *Log) Ask(words ...string) string {
	var out reply.Recorder
	l.Do(&out, words...)
	return out.String()
}

// Apply applies an entry. If that is too much work for one entry, it applies the remaining items in further entries.
func (l *Log) Apply(sinks []reply.Sink, items ...[]byte) {
	l.Index++
	local := make([]any, len(sinks))
	for i, s := range sinks {
		local[i] = s
	}
	before := Checksum(items)
	applied := l.M.Apply(l.Index, max(1, l.Term), l.Stamp, l.Index*0x9e3779b97f4a7c15, items, local)
	if Checksum(items) != before {
		l.T.Fatalf("applying entry %d has changed its bytes, but the log still needs them: %.200q", l.Index, items)
	}
	if applied < len(items) {
		l.Apply(sinks[min(applied, len(sinks)):], items[applied:]...)
	}
}

// Checksum returns a checksum of items.
func Checksum(items [][]byte) (sum uint32) {
	for _, item := range items {
		sum = crc32.Update(sum, crc32.IEEETable, item)
	}
	return sum
}

// Check fails the test if a database violates its invariants.
func (l *Log) Check() {
	l.T.Helper()
	for i, db := range l.State().Databases {
		if err := db.Check(); err != nil {
			l.T.Errorf("database %d: %v", i, err)
		}
	}
}

// LimitWork sets the limits for the work of commands and for the steps of scripts.
func (l *Log) LimitWork(units int) {
	l.Apply(nil, fsm.SetParameters(fsm.Setting{Name: "max-command-work", Value: strconv.Itoa(units)},
		fsm.Setting{Name: "lua-max-steps", Value: strconv.Itoa(units)}))
}

// Expect applies each item in an entry of its own. Each reply must contain the string want.
func (l *Log) Expect(want string, items ...[]byte) {
	l.T.Helper()
	for i, item := range items {
		var out reply.Recorder
		l.Apply([]reply.Sink{&out}, item)
		if !strings.Contains(out.String(), want) {
			l.T.Fatalf("item %d, %.60q: got %s, want %s", i, item, out.String(), want)
		}
	}
}

// Args converts words to the arguments of a command.
func Args(words []string) [][]byte {
	args := make([][]byte, len(words))
	for i, w := range words {
		args[i] = []byte(w)
	}
	return args
}

// ItemOf returns the item of a command.
func (l *Log) ItemOf(words ...string) []byte { return logitem.Append(nil, l.DB, Args(words)) }

// ReadAt runs a read as if the given number of milliseconds had elapsed since the last entry, and returns its reply.
func (l *Log) ReadAt(elapsed int64, words ...string) string {
	spec, args := l.Parse(words)
	var out reply.Recorder
	l.M.Read(elapsed, 1, []fsm.Call{{Spec: spec, DB: l.DB, Args: args, Out: &out}})
	return out.String()
}

// SpecOf returns the declaration of the named command.
func SpecOf(l *Log, name string) (spec *command.Spec) {
	spec, _ = l.Commands().Lookup([][]byte{[]byte(name)})
	return spec
}

// Config sets a replicated parameter.
func (l *Log) Config(name, value string) {
	l.T.Helper()
	var out reply.Recorder
	l.Apply([]reply.Sink{&out}, fsm.SetParameters(fsm.Setting{Name: name, Value: value}))
	if out.String() != "+OK\n" {
		l.T.Fatalf("%s %s: %s", name, value, &out)
	}
}

// RunLine runs a command, or lets 100 ms pass for the line "wait".
func (l *Log) RunLine(line string) {
	if line == "wait" {
		l.Stamp += 100
		return
	}
	l.Ask(CommandWords(line)...)
}

// CommandWords returns the words of a command.
func CommandWords(line string) []string {
	var words []string
	for w := range bytes.FieldsSeq([]byte(line)) {
		words = append(words, string(w))
	}
	return words
}

// Says runs a command, whose words are separated by spaces. The reply must contain want.
func (l *Log) Says(want, line string) {
	l.T.Helper()
	if got := l.Ask(strings.Fields(line)...); !strings.Contains(got, want) {
		l.T.Fatalf("%s: got %q, want %q", line, got, want)
	}
}

// Replies applies an entry and returns the replies to its items.
func Replies(l *Log, items [][]byte) string {
	sinks := make([]reply.Sink, len(items))
	recs := make([]reply.Recorder, len(items))
	for i := range sinks {
		sinks[i] = &recs[i]
	}
	l.Apply(sinks, items...)
	var all string
	for i := range recs {
		if !recs[i].Complete() || recs[i].String() == "" {
			l.T.Fatalf("entry %d, item %q: got an incomplete reply: %q", l.Index, items[i], recs[i].String())
		}
		all += recs[i].String()
	}
	return all
}

// Parse returns the declaration and the arguments of a command.
func (l *Log) Parse(words []string) (spec *command.Spec, args [][]byte) {
	args = Args(words)
	spec, _ = l.Commands().Lookup(args)
	return spec, args
}

// DoLogged runs a command on database 0 in an entry, even if it only reads, as a transaction does. Scripts are the exception: they go
// through Do.
func (l *Log) DoLogged(out reply.Sink, words []string) {
	if spec, args := l.Parse(words); spec.Script == 0 {
		l.Apply([]reply.Sink{out}, logitem.Append(nil, 0, args))
	} else {
		l.Do(out, words...)
	}
}

// DataBytes returns the size that Apply compares with the leader's memory limit (headroom.Growth).
func (l *Log) DataBytes() int64 { return l.State().DataBytes() }
