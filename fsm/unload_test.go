package fsm

import (
	"bytes"
	"errors"
	"reflect"
	"runtime"
	"strings"
	"testing"
	"weak"

	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/watch"
)

// TestDroppedDatabaseIsGarbage: one collection frees a database after Unload or FLUSHALL, whatever has used it.
func TestDroppedDatabaseIsGarbage(t *testing.T) {
	for name, drop := range map[string]func(*testLog){
		"Unload":   func(l *testLog) { l.m.Unload() },
		"FLUSHALL": func(l *testLog) { l.ask("FLUSHALL") },
	} {
		l := newLog(t)
		l.ask("XADD", "s", "1-1", "f", "v")
		l.ask("EVAL", "redis.call('SET', 'k', 'v')", "0")
		l.client(1).ask("BLPOP", "list", "0")
		l.follow(reply.Discard, "XREAD", "BLOCK", "0", "STREAMS", "s", "$")
		l.ask("GET", "k")
		l.image()
		memory := weak.Make(l.m.state.Databases[0].Memory().Arena)
		drop(l)
		runtime.GC()
		if memory.Value() != nil {
			t.Errorf("the database is still in memory after %s", name)
		}
		runtime.KeepAlive(l)
	}
}

// TestUnloadedMachineIsNotEmpty: nobody sees an empty database after Unload, even if Restore fails.
func TestUnloadedMachineIsNotEmpty(t *testing.T) {
	t.Parallel()
	l := newLog(t)
	l.ask("SET", "k", "v")
	m, image := l.m, l.image()
	before := m.Stats()
	m.Unload()
	m.Unload()
	if m.Restore(bytes.NewReader(image[:len(image)-3])) == nil || !m.Unloaded() || m.WithData(func() {}) {
		t.Fatal("a damaged snapshot has ended the load")
	}
	for _, line := range []string{"GET k", "DBSIZE", "KEYS *", "EVAL_RO return(1) 0", "XREAD BLOCK 0 STREAMS s $"} {
		var out reply.Recorder
		tail, _ := l.follow(&out, strings.Fields(line)...)
		c := Call{Spec: tail.Call.Spec, Args: tail.Call.Args, Out: &out}
		alone, queued := []Call{c}, []Call{c}
		m.Read(0, 1, alone)
		m.Consistent(new(watch.Watcher), 0, 1, queued)
		if !tail.Call.Refused || !alone[0].Refused || !queued[0].Refused || out.String() != "" {
			t.Errorf("%s was not refused: %q", line, out.String())
		}
	}
	_, _, errSnapshot := m.Snapshot()
	_, errExport := m.Export()
	for _, err := range []error{errSnapshot, errExport, m.Reload(false)} {
		if !errors.Is(err, ErrUnloaded) {
			t.Errorf("got %v, want ErrUnloaded", err)
		}
	}
	if now := m.Stats(); !reflect.DeepEqual(now.Databases, before.Databases) || now.Memory != before.Memory {
		t.Errorf("the figures are %+v, want %+v", now, before)
	}
	if err := m.Restore(bytes.NewReader(image)); err != nil || m.Unloaded() || !bytes.Equal(l.image(), image) {
		t.Errorf("the state is not back: %v", err)
	}
	if m.WithData(func() { m.Unload(); _ = m.Restore(bytes.NewReader(image)) }) {
		t.Error("WithData has missed a whole load")
	}
}

// TestClientsAcrossUnload: watchers, blocked clients and a snapshot that is being written outlast a load.
func TestClientsAcrossUnload(t *testing.T) {
	t.Parallel()
	leader, l := newLog(t), newLog(t)
	var popping *waitingClient
	for _, one := range []*testLog{leader, l} {
		one.apply(nil, item("SET", "flushed", "v"))
		popping = one.client(1)
		popping.ask("BLPOP", "list", "0")
	}
	leader.ask("FLUSHDB")
	leader.ask("XADD", "s", "1-1", "f", "v")
	var before, during, same watch.Watcher
	l.m.Watch(&before, 0, [][]byte{[]byte("flushed")})
	l.m.Watch(&same, 1, [][]byte{[]byte("other")})
	_, woken := l.follow(new(reply.Recorder), "XREAD", "BLOCK", "0", "STREAMS", "s", "$")
	image := l.image()
	write, release, _ := l.m.Snapshot()

	l.m.Unload()
	l.m.Watch(&during, 0, [][]byte{[]byte("flushed")})
	var written bytes.Buffer
	if err := write(&written); err != nil || !bytes.Equal(written.Bytes(), image) {
		t.Errorf("Unload has changed a running snapshot: %v", err)
	}
	release()
	if err := l.m.Restore(bytes.NewReader(leader.image())); err != nil {
		t.Fatal(err)
	}
	if !before.Marked() || !during.Marked() || same.Marked() {
		t.Errorf("marked: %v, %v, %v; want the first two", before.Marked(), during.Marked(), same.Marked())
	}
	if *woken != 1 || popping.woken != 0 {
		t.Errorf("XREAD was woken %d times and BLPOP %d times, want 1 and 0", *woken, popping.woken)
	}
}

// TestNoMoveWhileUnloaded: a deposed leader must not tell the target of a move that there are no keys.
func TestNoMoveWhileUnloaded(t *testing.T) {
	t.Parallel()
	from := newPartsLog(t)
	from.ask("SET", "x", "v")
	v := beginMove(from, newDataLog(from, 1), slotsOf("x"))
	from.m.Unload()
	_, errNext := v.sender.Next(1000)
	if _, err := from.m.Send(v.Attempt); !errors.Is(err, ErrAttemptEnded) || !errors.Is(errNext, ErrAttemptEnded) {
		t.Errorf("Send: %v; Next: %v; want ErrAttemptEnded", err, errNext)
	}
}
