package machinetest

import (
	"bytes"
	"slices"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// Image returns the machine's data as a snapshot.
func (l *Log) Image() []byte {
	l.T.Helper()
	write, release, err := l.M.Snapshot()
	if err != nil {
		l.T.Fatal(err)
	}
	defer release()
	b := new(bytes.Buffer)
	if size := int(l.M.Used()); size > 8<<20 { // growing step by step would take longer than writing
		b = bytes.NewBuffer(bigcopy.Reserve(size))
	}
	if err := write(b); err != nil {
		l.T.Fatal(err)
	}
	return b.Bytes()
}

// BeginSnapshot takes a view and returns a function that writes it as a snapshot and releases it.
func (l *Log) BeginSnapshot() func() []byte {
	l.T.Helper()
	write, release, err := l.M.Snapshot()
	if err != nil {
		l.T.Fatal(err)
	}
	return func() []byte {
		l.T.Helper()
		defer release()
		var b bytes.Buffer
		if err := write(&b); err != nil {
			l.T.Fatal(err)
		}
		return b.Bytes()
	}
}

// Restart replaces the machine by a new one that is restored from its snapshot.
func (l *Log) Restart() {
	l.T.Helper()
	fresh := (*fsm.Machine)(machine.New(l.Core().Catalog()))
	if err := fresh.Restore(bytes.NewReader(l.Image())); err != nil {
		l.T.Fatal(err)
	}
	l.M = fresh
}

// Reload restores the machine from its own snapshot, and checks that it then writes the same snapshot again.
func (l *Log) Reload() {
	l.T.Helper()
	image := l.Image()
	if err := l.M.Restore(bytes.NewReader(image)); err != nil {
		l.T.Fatal(err)
	}
	if !slices.Equal(image, l.Image()) {
		l.T.Fatal("the restored machine writes another snapshot")
	}
}

// Twin returns the log of another machine, which has loaded a snapshot of this one.
func (l *Log) Twin() *Log {
	other := new(*l)
	other.M = l.M.NewSibling(l.Core().Group())
	if err := other.M.Restore(bytes.NewReader(l.Image())); err != nil {
		l.T.Fatal(err)
	}
	return other
}

// RequireEqual fails the test unless both machines have the same size and digest, and write the same snapshot.
func RequireEqual(t *testing.T, a, b *Log) {
	t.Helper()
	RequireEqualSizes(t, a, b)
	if x, y := a.M.DebugDigest(), b.M.DebugDigest(); x != y {
		t.Fatalf("entry %d: digests differ: %s, %s", a.Index, x, y)
	}
	if x, y := a.Image(), b.Image(); !bytes.Equal(x, y) {
		t.Fatalf("entry %d: snapshots differ, %d and %d bytes", a.Index, len(x), len(y))
	}
}

// RequireEqualSizes fails the test unless the data of both machines has the same size.
func RequireEqualSizes(t *testing.T, a, b *Log) {
	t.Helper()
	if x, y := a.DataBytes(), b.DataBytes(); x != y {
		t.Fatalf("entry %d: the data take %d and %d bytes", a.Index, x, y)
	}
}

// CheckTwoMachines is a Runner. It also runs the command on a second machine, which has just loaded a snapshot and discards the reply. Both
// machines must count the same work and reach the same state. l then continues with the second machine.
func CheckTwoMachines(l *Log, out *reply.Recorder, words []string) {
	other := l.Twin()
	other.DoLogged(reply.Discard, words)
	l.DoLogged(out, words)
	if a, b := l.State().DataBytes(), other.State().DataBytes(); a != b || l.Work() != other.Work() {
		l.T.Errorf("%.80q: %d bytes and %d units, but %d and %d after a restart", words, a, l.Work(), b, other.Work())
	}
	if !bytes.Equal(l.Image(), other.Image()) {
		l.T.Errorf("%.80q: the snapshots of two machines differ", words)
	}
	l.Check()
	l.M = other.M
}
