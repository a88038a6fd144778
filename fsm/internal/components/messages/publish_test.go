package messages_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/reply"
)

// TestPublish checks that messages are delivered in the order of the log, together with keyspace events, and that
// PUBLISH returns the number of receivers.
func TestPublish(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	if got := l.Ask("PUBLISH", "c", "nobody"); got != ":0\n" {
		t.Errorf("without a function that delivers messages: got %s", got)
	}
	recorded := l.RecordMessages(3)
	for _, step := range []struct{ line, want string }{
		{"PUBLISH c m", ":3\n"}, {"SET k v", "+OK\n"}, {"SPUBLISH c m", ":3\n"}, {"DEL k", ":1\n"},
	} {
		if got := l.Ask(strings.Fields(step.line)...); got != step.want {
			t.Errorf("%s: got %s, want %s", step.line, got, step.want)
		}
	}
	in := func(line string) []byte {
		var args [][]byte
		for w := range strings.FieldsSeq(line) {
			args = append(args, []byte(w))
		}
		return logitem.Append(nil, 0, args)
	}
	var out reply.Recorder
	l.Apply([]reply.Sink{&out}, fsm.Transaction(nil, nil, [][]byte{in("PUBLISH t 1"), in("SET k v"), in("PUBLISH t 2")}))
	if want := "*3\n  :3\n  +OK\n  :3\n"; out.String() != want {
		t.Errorf("in a transaction: got %s, want %s", out.String(), want)
	}
	if want := []string{"c m false", "new k", "set k", "c m true", "del k", "t 1 false", "new k", "set k", "t 2 false"}; !slices.Equal(*recorded, want) {
		t.Errorf("got %q, want %q", *recorded, want)
	}
	if n := l.M.Stats().Changes; n != 3 {
		t.Errorf("got %d changes, want 3, because messages do not count", n)
	}
	l.M.Deliver(nil)
	if got := l.Ask("PUBLISH", "c", "m"); got != ":0\n" {
		t.Errorf("PUBLISH after Deliver(nil): got %s", got)
	}
}

// TestTellAfter checks that messages and events of entries up to the index of TellAfter are not delivered, and
// neither is anything from a snapshot.
func TestTellAfter(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	recorded := l.RecordMessages(1)
	restored := 0
	l.M.Restored(func() { restored++ })
	l.M.TellAfter(3)
	for i := range 5 {
		l.Ask("PUBLISH", "c", fmt.Sprint(i+1))
	}
	l.Ask("SET", "k", "v", "PX", "10")
	image := l.Image()
	if want := []string{"c 4 false", "c 5 false", "new k", "set k", "expire k"}; !slices.Equal(*recorded, want) {
		t.Errorf("got %q, want %q", *recorded, want)
	}
	*recorded = nil
	if err := l.M.Restore(bytes.NewReader(image)); err != nil {
		t.Fatal(err)
	}
	if restored != 1 || len(*recorded) != 0 {
		t.Errorf("the function of Restored was called %d times, want once; got the messages %q", restored, *recorded)
	}
	if err := l.M.Restore(strings.NewReader("no snapshot")); err == nil || restored != 1 {
		t.Errorf("invalid snapshot: got error %v; the function of Restored was called %d times", err, restored)
	}
	l.Ask("RENAME", "k", "n") // the databases are new, and must publish events too
	l.Stamp += 10
	l.Apply(nil)
	if want := []string{"new n", "rename_from k", "rename_to n", "expired n"}; !slices.Equal(*recorded, want) {
		t.Errorf("got %q, want %q", *recorded, want)
	}
}

// TestNewKeysOfDatabases checks the database number in the event for a new key, also if the same item exchanges
// databases.
func TestNewKeysOfDatabases(t *testing.T) {
	t.Parallel()
	l, events := machinetest.NewLog(t), ""
	l.M.Observe(machinetest.ObserveAll(func(class fsm.EventClass, event string, db int, key []byte) {
		if class == fsm.EventNew {
			events += fmt.Sprintf("%d:%s ", db, key)
		}
	}))
	for _, line := range []string{"SET a v", "SWAPDB 0 3", "SET b v", "FLUSHALL", "SET c v", "COPY c d DB 3", "SWAPDB 3 0", "MOVE d 5", "FLUSHDB", "SADD e v"} {
		l.Ask(strings.Fields(line)...)
	}
	if want := "0:a 0:b 0:c 3:d 5:d 0:e "; events != want {
		t.Errorf("got %q, want %q", events, want)
	}
	l.M.Observe(nil)
	l.Ask("SET", "f", "v")
	if strings.Contains(events, "f") {
		t.Errorf("got an event after Observe(nil): %s", events)
	}
}

// TestMisses checks the keymiss events of reads, including those in a transaction that also writes.
func TestMisses(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	recorded := l.RecordMessages(0)
	l.Ask("GET", "none")
	l.Ask("MGET", "a", "b")
	l.Ask("HSET", "h", "f", "v")
	l.Ask("GET", "h")
	l.Ask("HGET", "none", "f")
	l.Ask("SETNX", "s", "v")
	l.Ask("OBJECT", "ENCODING", "none")
	var out reply.Recorder
	l.Apply([]reply.Sink{&out}, fsm.Transaction(nil, nil,
		[][]byte{machine.Item("HLEN", "x"), machine.Item("SET", "k", "v"), machine.Item("LRANGE", "y", "0", "-1")}))
	want := []string{"keymiss none", "keymiss a", "keymiss b", "new h", "hset h", "keymiss none", "new s", "set s", "keymiss x", "new k", "set k", "keymiss y"}
	if !slices.Equal(*recorded, want) {
		t.Errorf("got %q, want %q", *recorded, want)
	}
}
