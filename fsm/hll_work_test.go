package fsm_test

import (
	"runtime"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/reply"
)

const errSketch = "INVALIDOBJ Corrupted HLL object detected"

// newLongSketch returns a machine with a string k that begins like a sparse HyperLogLog. size is the index of its
// last byte.
func newLongSketch(t *testing.T, level uint64, size string) *machinetest.Log {
	l := machinetest.NewLog(t)
	l.Apply(nil, fsm.SetLevel(level))
	l.Ask("SET", "k", "HYLL\x01")
	l.Ask("SETRANGE", "k", size, "x")
	return l
}

// TestLongSketch checks that commands refuse a sparse HyperLogLog that is longer than a valid one can be. Decoding
// it takes memory on all nodes, and a client could choose how much.
func TestLongSketch(t *testing.T) {
	t.Parallel()
	commands := []string{"PFADD k a", "PFCOUNT k", "PFCOUNT k k", "PFMERGE d k", "PFMERGE k",
		"PFDEBUG DECODE k", "PFDEBUG GETREG k", "PFDEBUG TODENSE k", "PFDEBUG ENCODING k"}
	const longest = "32783" // the index of its last byte
	for _, size := range []string{"32784", "1000000"} {
		l := newLongSketch(t, fsm.NewestLevel, size)
		for _, words := range commands {
			if got := l.Ask(strings.Fields(words)...); got != "-"+errSketch+"\n" {
				t.Errorf("%s, %s bytes: got %.100s, want an error", words, size, got)
			}
		}
	}
	if got := newLongSketch(t, fsm.NewestLevel, longest).Ask("PFDEBUG", "ENCODING", "k"); got != "+sparse\n" {
		t.Errorf("sketch of the maximum length: got %.100s", got)
	}
	if got := newLongSketch(t, call.LevelBoundedWork, "100000").Ask("PFDEBUG", "DECODE", "k"); !strings.HasPrefix(got, `"z:1 z:1 `) {
		t.Errorf("below the feature level that refuses it: got %.100s, want runs as in earlier versions", got)
	}
}

// TestStoppedPFADDCopiesNothing runs a PFADD that the work limit stops. The command must not copy the value
// before. Copying does not count as work, and an entry could contain any number of such commands.
func TestStoppedPFADDCopiesNothing(t *testing.T) {
	l := newLongSketch(t, call.LevelBoundedWork, "16000000")
	l.Apply(nil, fsm.SetParameters(fsm.Setting{Name: "max-command-work", Value: "10000"}, fsm.Setting{Name: "lua-max-steps", Value: "10000"}))
	add := machine.Item("PFADD", "k", "a")
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	out := errorSink{Sink: reply.Discard}
	l.Apply([]reply.Sink{&out}, add)
	runtime.ReadMemStats(&after)
	if n := after.TotalAlloc - before.TotalAlloc; !machinetest.IsTooMuchWork(out.text) || n > 1<<20 {
		t.Errorf("allocated %d bytes, want at most 1 MiB; got the error %q", n, out.text)
	}
}
