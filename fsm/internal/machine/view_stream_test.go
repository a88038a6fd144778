package machine_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"runtime"
	"strconv"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/internal/testsize"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/reply"
)

// TestViewOfStreams is TestViewOfLargeValues for streams. With the race detector, it also checks that copies of a
// stream's trees share nothing that is written.
func TestViewOfStreams(t *testing.T) {
	t.Parallel()
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	rnd := rand.New(rand.NewPCG(seed, 22))
	for round := range testsize.Of(1, 4) {
		l, plain := machinetest.NewLog(t), machinetest.NewLog(t)
		for _, l := range []*machinetest.Log{l, plain} {
			r := rand.New(rand.NewPCG(seed, uint64(round)))
			for i := range 6 {
				machinetest.LongStream(l, r, fmt.Sprintf("s%d", i), 1000)
			}
		}
		want := l.Image()
		write, release, err := l.M.Snapshot()
		if err != nil {
			t.Fatal(err)
		}
		out := &pausingWriter{next: make(chan struct{})}
		done := make(chan error, 1)
		go func() { done <- write(out) }()
		for ended := false; !ended; {
			for range 50 {
				line := changeOfStream(rnd)
				if a, b := l.Ask(line...), plain.Ask(line...); a != b {
					t.Fatalf("%.100q: got %s while there is a view, %s without", line, a, b)
				}
			}
			select {
			case out.next <- struct{}{}:
			case err := <-done:
				if err != nil {
					t.Fatal(err)
				}
				ended = true
			}
		}
		release()
		if !bytes.Equal(out.Bytes(), want) {
			t.Fatal("the view contains changes that were made after it was taken")
		}
		machinetest.RequireEqual(t, l, plain)
		l.Check()
	}
}

// changeOfStream returns a random command that changes a long stream.
func changeOfStream(rnd *rand.Rand) []string {
	key, group := fmt.Sprintf("s%d", rnd.IntN(6)), string("ab"[rnd.IntN(2)])
	consumer := "c" + strconv.Itoa(rnd.IntN(6))
	all := [][]string{
		{"XADD", key, "*", "f", "v"}, {"XADD", key, "MAXLEN", "900", "*", "f0", "v", "n", "1"}, {"XTRIM", key, "MAXLEN", "~", "800"},
		{"XREADGROUP", "GROUP", group, consumer, "COUNT", "50", "STREAMS", key, ">"},
		{"XREADGROUP", "GROUP", group, consumer, "COUNT", "50", "STREAMS", key, "0"},
		{"XAUTOCLAIM", key, group, consumer, "0", "-", "COUNT", "20", "JUSTID"}, {"XGROUP", "DELCONSUMER", key, group, consumer},
		{"XGROUP", "SETID", key, group, "0"}, {"XGROUP", "CREATE", key, "new", "0"}, {"XGROUP", "DESTROY", key, "new"},
		{"COPY", key, "copy"}, {"DEL", "copy"}, {"RENAME", key, "other"}, {"RENAME", "other", key},
	}
	return all[rnd.IntN(len(all))]
}

// TestViewOfPendingEntries changes a group with very many pending entries while there is a view. That must copy
// only some nodes of the index of these entries, and not the whole index.
func TestViewOfPendingEntries(t *testing.T) {
	const entries = 200_000
	l := machinetest.NewLog(t)
	l.Ask("XGROUP", "CREATE", "s", "g", "0", "MKSTREAM")
	for range entries / 1000 {
		var items [][]byte
		for range 1000 {
			items = append(items, logitem.Append(nil, 0, [][]byte{[]byte("XADD"), []byte("s"), []byte("*"), []byte("f"), []byte("v")}))
		}
		l.Apply(nil, items...)
	}
	l.Do(reply.Discard, "XREADGROUP", "GROUP", "g", "c", "COUNT", strconv.Itoa(entries-1), "STREAMS", "s", ">")
	_, release, err := l.M.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	defer release()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	l.Ask("XREADGROUP", "GROUP", "g", "c", "COUNT", "1", "STREAMS", "s", ">")
	runtime.ReadMemStats(&after)
	if n := after.TotalAlloc - before.TotalAlloc; n > 256<<10 {
		t.Errorf("reading one entry while there is a view allocated %d bytes, want at most 256 KiB", n)
	}
}
