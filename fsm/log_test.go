package fsm

import (
	"bytes"
	"hash/crc32"
	"strconv"
	"testing"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// testLog applies entries to a machine, as a cluster with one node does.
type testLog struct {
	t     testing.TB
	m     *Machine
	index uint64
	stamp int64 // time of the next entry in ms since the epoch
	db    int
	term  uint64 // 0 means 1
}

func newLog(t testing.TB) *testLog {
	return &testLog{t: t, m: New(), stamp: 1_700_000_000_000}
}

// ownSpec returns the declaration of a command for a test to change. The machine gets its own table, because others share the usual one.
func (l *testLog) ownSpec(name string) *command.Spec {
	table, err := command.NewTable(Commands()...)
	if err != nil {
		l.t.Fatal(err)
	}
	l.m.table, l.m.callable, l.m.feed.Table = table, table, table
	return table.Named(name)
}

// do runs a command as a session does: a write in an entry, other commands as a read.
func (l *testLog) do(out reply.Sink, words ...string) {
	args := make([][]byte, len(words))
	for i, w := range words {
		args[i] = []byte(w)
	}
	spec, _ := l.m.table.Lookup(args)
	switch {
	case spec == nil:
		l.t.Fatalf("there is no command %q", words)
	case !spec.Accepts(len(args)):
		l.t.Fatalf("%q has a wrong number of arguments, which a server refuses before the machine sees the command", words)
	case spec.IsLogged() && !(spec.Group == "scripting" && spec.Is(command.NoMandatoryKeys)) && l.m.Check(spec, args) == "":
		l.apply([]reply.Sink{out}, logitem.Append(nil, l.db, args))
	default:
		if l.stamp > l.m.Clock() {
			l.apply(nil)
		}
		calls := []Call{{Spec: spec, DB: l.db, Args: args, Out: out, User: "default"}}
		l.m.Read(0, 1, calls)
		switch {
		case calls[0].Abandoned:
			l.apply([]reply.Sink{out}, ForScript("default", logitem.Append(nil, l.db, args)))
		case calls[0].Unfinished && spec.Group == "scripting":
			l.apply(nil, KeepScript(args[1]))
		case calls[0].Unfinished:
			l.apply(nil, logitem.Append(nil, l.db, args))
		}
	}
}

// ask runs a command like do, and returns the reply as text.
func (l *testLog) ask(words ...string) string {
	var out reply.Recorder
	l.do(&out, words...)
	return out.String()
}

// apply applies an entry. If that is too much work for one entry, it applies the remaining items in others.
func (l *testLog) apply(sinks []reply.Sink, items ...[]byte) {
	l.index++
	local := make([]any, len(sinks))
	for i, s := range sinks {
		local[i] = s
	}
	before := sumOf(items)
	applied := l.m.Apply(l.index, max(1, l.term), l.stamp, l.index*0x9e3779b97f4a7c15, items, local)
	if sumOf(items) != before {
		l.t.Fatalf("applying entry %d has changed its bytes, but the log still needs them: %.200q", l.index, items)
	}
	if applied < len(items) {
		l.apply(sinks[min(applied, len(sinks)):], items[applied:]...)
	}
}

// sumOf returns a checksum of items.
func sumOf(items [][]byte) (sum uint32) {
	for _, item := range items {
		sum = crc32.Update(sum, crc32.IEEETable, item)
	}
	return sum
}

// check fails the test if a database violates its invariants.
func (l *testLog) check() {
	l.t.Helper()
	for i, db := range l.m.state.Databases {
		if err := db.Check(); err != nil {
			l.t.Errorf("database %d: %v", i, err)
		}
	}
}

// image returns the machine's data as a snapshot.
func (l *testLog) image() []byte {
	l.t.Helper()
	write, release, err := l.m.Snapshot()
	if err != nil {
		l.t.Fatal(err)
	}
	defer release()
	b := new(bytes.Buffer)
	if size := int(l.m.Used()); size > 8<<20 { // growing step by step would take longer than writing
		b = bytes.NewBuffer(bigcopy.Reserve(size))
	}
	if err := write(b); err != nil {
		l.t.Fatal(err)
	}
	return b.Bytes()
}

// limitWork sets the limits for the work of commands and for the steps of scripts.
func (l *testLog) limitWork(units int) {
	l.apply(nil, SetParameters(Setting{paramWork, strconv.Itoa(units)}, Setting{paramLuaSteps, strconv.Itoa(units)}))
}
