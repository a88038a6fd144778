package machine_test

import (
	"bytes"
	"errors"
	"reflect"
	"runtime"
	"strings"
	"testing"
	"weak"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/watch"
)

// TestDroppedDatabaseIsGarbage: one collection frees a database after Unload or FLUSHALL, whatever has used it.
func TestDroppedDatabaseIsGarbage(t *testing.T) {
	for name, drop := range map[string]func(*machinetest.Log){
		"Unload":   func(l *machinetest.Log) { l.M.Unload() },
		"FLUSHALL": func(l *machinetest.Log) { l.Ask("FLUSHALL") },
	} {
		l := machinetest.NewLog(t)
		l.Ask("XADD", "s", "1-1", "f", "v")
		l.Ask("EVAL", "redis.call('SET', 'k', 'v')", "0")
		l.NewClient(1).Ask("BLPOP", "list", "0")
		l.Follow(reply.Discard, "XREAD", "BLOCK", "0", "STREAMS", "s", "$")
		l.Ask("GET", "k")
		l.Image()
		memory := weak.Make(l.State().Databases[0].Memory().Arena)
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
	l := machinetest.NewLog(t)
	l.Ask("SET", "k", "v")
	m, image := l.M, l.Image()
	before := m.Stats()
	m.Unload()
	m.Unload()
	if m.Restore(bytes.NewReader(image[:len(image)-3])) == nil || !m.Unloaded() || m.WithData(func() {}) {
		t.Fatal("a damaged snapshot has ended the load")
	}
	for _, line := range []string{"GET k", "DBSIZE", "KEYS *", "EVAL_RO return(1) 0", "XREAD BLOCK 0 STREAMS s $"} {
		var out reply.Recorder
		tail, _ := l.Follow(&out, strings.Fields(line)...)
		c := fsm.Call{Spec: tail.Call.Spec, Args: tail.Call.Args, Out: &out}
		alone, queued := []fsm.Call{c}, []fsm.Call{c}
		m.Read(0, 1, alone)
		m.Consistent(new(watch.Watcher), 0, 1, queued)
		if !tail.Call.Refused || !alone[0].Refused || !queued[0].Refused || out.String() != "" {
			t.Errorf("%s was not refused: %q", line, out.String())
		}
	}
	_, _, errSnapshot := m.Snapshot()
	_, errExport := m.Export()
	for _, err := range []error{errSnapshot, errExport, m.Reload(false)} {
		if !errors.Is(err, fsm.ErrUnloaded) {
			t.Errorf("got %v, want ErrUnloaded", err)
		}
	}
	if now := m.Stats(); !reflect.DeepEqual(now.Databases, before.Databases) || now.Memory != before.Memory {
		t.Errorf("the figures are %+v, want %+v", now, before)
	}
	if err := m.Restore(bytes.NewReader(image)); err != nil || m.Unloaded() || !bytes.Equal(l.Image(), image) {
		t.Errorf("the state is not back: %v", err)
	}
	if m.WithData(func() { m.Unload(); _ = m.Restore(bytes.NewReader(image)) }) {
		t.Error("WithData has missed a whole load")
	}
}

// TestClientsAcrossUnload: watchers, blocked clients and a snapshot that is being written outlast a load.
func TestClientsAcrossUnload(t *testing.T) {
	t.Parallel()
	leader, l := machinetest.NewLog(t), machinetest.NewLog(t)
	var popping *machinetest.WaitingClient
	for _, one := range []*machinetest.Log{leader, l} {
		one.Apply(nil, machine.Item("SET", "flushed", "v"))
		popping = one.NewClient(1)
		popping.Ask("BLPOP", "list", "0")
	}
	leader.Ask("FLUSHDB")
	leader.Ask("XADD", "s", "1-1", "f", "v")
	var before, during, same watch.Watcher
	l.M.Watch(&before, 0, [][]byte{[]byte("flushed")})
	l.M.Watch(&same, 1, [][]byte{[]byte("other")})
	_, woken := l.Follow(new(reply.Recorder), "XREAD", "BLOCK", "0", "STREAMS", "s", "$")
	image := l.Image()
	write, release, _ := l.M.Snapshot()

	l.M.Unload()
	l.M.Watch(&during, 0, [][]byte{[]byte("flushed")})
	var written bytes.Buffer
	if err := write(&written); err != nil || !bytes.Equal(written.Bytes(), image) {
		t.Errorf("Unload has changed a running snapshot: %v", err)
	}
	release()
	if err := l.M.Restore(bytes.NewReader(leader.Image())); err != nil {
		t.Fatal(err)
	}
	if !before.Marked() || !during.Marked() || same.Marked() {
		t.Errorf("marked: %v, %v, %v; want the first two", before.Marked(), during.Marked(), same.Marked())
	}
	if *woken != 1 || popping.Woken != 0 {
		t.Errorf("XREAD was woken %d times and BLPOP %d times, want 1 and 0", *woken, popping.Woken)
	}
}

// TestNoMoveWhileUnloaded: a deposed leader must not tell the target of a move that there are no keys.
func TestNoMoveWhileUnloaded(t *testing.T) {
	t.Parallel()
	from := machinetest.NewLatestLog(t)
	from.Ask("SET", "x", "v")
	v := machinetest.BeginMove(from, machinetest.NewDataLog(from, 1), machinetest.SlotsOf("x"))
	from.M.Unload()
	_, errNext := v.Sender.Next(1000)
	if _, err := from.M.Send(v.Attempt); !errors.Is(err, fsm.ErrAttemptEnded) || !errors.Is(errNext, fsm.ErrAttemptEnded) {
		t.Errorf("Send: %v; Next: %v; want ErrAttemptEnded", err, errNext)
	}
}
