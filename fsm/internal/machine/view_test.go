package machine_test

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/internal/testsize"
	"github.com/redraftdb/redraft/fsm/logitem"
)

// TestViewBesideWrites writes snapshots while commands run. Each must contain the data at the index at which it
// was taken. A view is read without a lock, so this test is most useful with the race detector.
func TestViewBesideWrites(t *testing.T) {
	t.Parallel()
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	rnd := rand.New(rand.NewPCG(seed, 1))
	l := machinetest.NewLog(t)
	specs := machinetest.WriteCommands(l.Commands())
	entries := func(n int) {
		for range n {
			var items [][]byte
			for range 10 {
				items = append(items, logitem.Append(nil, rnd.IntN(3), machinetest.RandomCommand(rnd, specs)))
			}
			l.Stamp += int64(rnd.IntN(200))
			l.Apply(nil, items...)
		}
	}
	for range testsize.Of(3, 15) {
		entries(100)
		want, digest := l.Image(), l.M.DebugDigest()
		write, release, err := l.M.Snapshot()
		if err != nil {
			t.Fatal(err)
		}
		var got bytes.Buffer
		done := make(chan error)
		go func() { done <- write(&got) }()
		entries(100)
		if err := <-done; err != nil {
			t.Fatal(err)
		}
		entries(20)
		release()
		if !bytes.Equal(got.Bytes(), want) {
			t.Fatalf("got a snapshot of %d bytes during writes that differs from one of %d bytes without writes", got.Len(), len(want))
		}
		restored := fsm.New()
		if err := restored.Restore(&got); err != nil {
			t.Fatal(err)
		}
		if d := restored.DebugDigest(); d != digest {
			t.Fatalf("got digest %s before, and %s after a restore", digest, d)
		}
		l.Check()
	}
}

// TestOneViewAtATime checks that there can be only one view, and that the next one is possible after a restore and
// the release of the first.
func TestOneViewAtATime(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	l.Ask("SET", "key", "value")
	image := l.Image()
	_, release, err := l.M.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	if _, _, err := l.M.Snapshot(); err != fsm.ErrSnapshotRunning {
		t.Fatalf("second view: got error %v, want ErrSnapshotRunning", err)
	}
	if err := l.M.Restore(bytes.NewReader(image)); err != nil {
		t.Fatal(err)
	}
	release()
	if got := l.Image(); !bytes.Equal(got, image) {
		t.Fatal("the restored machine writes another snapshot")
	}
}
