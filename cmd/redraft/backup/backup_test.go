package backup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/redraftdb/redraft/cluster/archive"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/snapshot"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// testSnapshot returns a snapshot without keys. Its clock is 1000 times its index.
func testSnapshot(index uint64) []byte {
	var b bytes.Buffer
	w := snapshot.NewWriter(&b)
	w.Header()
	w.Aux(auxIndex, fmt.Append(nil, index))
	w.Aux(auxClock, fmt.Append(nil, index*1000))
	_ = w.Close() // a buffer returns no errors
	return b.Bytes()
}

// testBackup returns testSnapshot as a backup.
func testBackup(t *testing.T, cluster string, index uint64) []byte {
	s := testSnapshot(index)
	r, size := label(io.NopCloser(bytes.NewReader(s)), int64(len(s)), cluster)
	b, err := io.ReadAll(iotest.OneByteReader(r))
	if err != nil || int64(len(b)) != size {
		t.Fatalf("read %d bytes of %d: %v", len(b), size, err)
	}
	return b
}

func names(t *testing.T, dir string) (list []string) {
	t.Helper()
	files, err := os.ReadDir(dir)
	must(t, err)
	for _, f := range files {
		list = append(list, f.Name())
	}
	return list
}

func wantContent(t *testing.T, path string, want []byte) {
	t.Helper()
	if got, err := os.ReadFile(path); err != nil || !bytes.Equal(got, want) {
		t.Fatalf("%s has %q, want %q; error %v", path, got, want, err)
	}
}

func TestWrite(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "b.rdb")
	first := testBackup(t, "c1", 5)
	info, err := Write(path, bytes.NewReader(first))
	if want := (Info{path, "c1", 5, time.UnixMilli(5000).UTC(), int64(len(first)), 0, false}); err != nil || info != want {
		t.Fatalf("wrote %+v, want %+v; error %v", info, want, err)
	}
	if about, err := os.Stat(path); err != nil || about.Mode().Perm() != 0o600 {
		t.Errorf("the file has the wrong mode: %v, %v", about, err)
	}
	second := testBackup(t, "c1", 6)
	flipped := slices.Clone(second)
	flipped[len(flipped)/2]++
	for _, bad := range [][]byte{flipped, second[:len(second)-1], testSnapshot(6)} {
		if _, err := Write(path, bytes.NewReader(bad)); err == nil {
			t.Errorf("%q was accepted", bad)
		}
		wantContent(t, path, first)
	}
	_, err = Write(path, bytes.NewReader(second))
	must(t, err)
	wantContent(t, path, second)

	for _, foreign := range [][]byte{[]byte("text"), {}, testSnapshot(1)} {
		must(t, os.WriteFile(path, foreign, 0o600))
		if _, err := Write(path, bytes.NewReader(second)); !errors.Is(err, errNoBackup) {
			t.Errorf("writing over %q: %v", foreign, err)
		}
		wantContent(t, path, foreign)
	}
	if got := names(t, dir); len(got) != 1 {
		t.Errorf("the directory has %v", got)
	}
}

// TestLabelOfDamagedSnapshot: a backup must not get a new checksum if the snapshot fails at its very end.
func TestLabelOfDamagedSnapshot(t *testing.T) {
	s := testSnapshot(5)
	source := io.MultiReader(bytes.NewReader(s[:len(s)-1]), iotest.ErrReader(errors.New("damaged")))
	r, _ := label(io.NopCloser(source), int64(len(s)), "c1")
	if _, err := io.ReadAll(r); err == nil {
		t.Error("there was no error")
	}
}

func TestDump(t *testing.T) {
	dir := t.TempDir()
	lines := new(strings.Builder)
	path := filepath.Join(dir, "dump.rdb")
	log := slog.New(slog.NewTextHandler(lines, nil))
	d := NewDump(dir, "dump.rdb", log)
	update := func(index uint64, state string, want []byte) {
		t.Helper()
		file := filepath.Join(t.TempDir(), "state.bin")
		must(t, os.WriteFile(file, testSnapshot(index), 0o644))
		d.Update(file)
		d.Update(file) // as at the next start
		must(t, os.Remove(file))
		wantContent(t, path, want)
		if d.State() != state {
			t.Fatalf("the state is %s, want %s", d.State(), state)
		}
	}
	update(1, dumpOK, testSnapshot(1))
	d = NewDump(dir, "dump.rdb", log)
	update(2, dumpOK, testSnapshot(2))
	if about, err := os.Stat(path); err != nil || about.Mode().Perm() != 0o600 || len(names(t, dir)) != 2 {
		t.Errorf("the file is %v, %v, and the directory has %v", about, err, names(t, dir))
	}

	must(t, os.WriteFile(path, testSnapshot(9), 0o600)) // as cp would
	update(3, dumpForeign, testSnapshot(9))
	update(4, dumpForeign, testSnapshot(9))
	if n := strings.Count(lines.String(), "move it away"); n != 1 {
		t.Errorf("there are %d warnings:\n%s", n, lines)
	}
	must(t, os.Remove(path))
	update(5, dumpOK, testSnapshot(5))

	next := filepath.Join(t.TempDir(), "state.bin")
	must(t, os.WriteFile(next, testSnapshot(6), 0o600))
	d.Update(next)
	must(t, errors.Join(os.Remove(path), os.WriteFile(path, testSnapshot(5), 0o600))) // the user moves a copy of the previous one back
	update(7, dumpForeign, testSnapshot(5))
	must(t, os.Remove(path))
	update(8, dumpOK, testSnapshot(8))

	d.Update(filepath.Join(dir, "missing"))
	if _, err := os.Stat(path); err == nil || d.State() != dumpFailed {
		t.Errorf("after a failure the state is %s, and the old file is there: %v", d.State(), err == nil)
	}
}

// testNode is a Node and its archive.Log.
type testNode struct {
	archive.Log
	id      string
	index   uint64
	err     error // returned by WaitLinearizable
	loadErr error // returned by Options.CheckNotLoading
}

func (n *testNode) ID() string                                        { return n.id }
func (n *testNode) ClusterID() string                                 { return "c1" }
func (n *testNode) WaitLinearizable(context.Context, int, bool) error { return n.err }
func (n *testNode) AppliedLog(int) (archive.Log, error)               { return n, nil }
func (n *testNode) Range() (first, last uint64)                       { return 1, n.index }

func (n *testNode) OpenSnapshot(context.Context, int) (io.ReadCloser, int64, error) {
	s := testSnapshot(n.index)
	return io.NopCloser(bytes.NewReader(s)), int64(len(s)), nil
}

// newTestService returns a Service without goroutines. It keeps two hourly backups, and two days of the archive, all in dir.
func newTestService(t *testing.T, dir string, n *testNode) *Service {
	s := NewService(Options{Log: slog.New(slog.DiscardHandler), KeepBackups: func() int { return 2 },
		Map:             clustermap.New,
		CheckNotLoading: func() error { return n.loadErr },
		LastDue:         func(now time.Time) time.Time { return now.Truncate(time.Hour) },
		KeepArchive:     func() time.Duration { return 48 * time.Hour }})
	must(t, s.Start(n))
	s.backups.init(s, "backup", dir, n)
	s.archives[0] = newGroupArchive(s, dir, 0, n)
	return s
}

// wantIndexes checks the indexes of the backups in a series.
func wantIndexes(t *testing.T, r *series, want ...uint64) {
	t.Helper()
	all, err := (&series{kind: r.kind, dir: r.dir, cluster: r.cluster, node: r.node}).list(r.kind == "backup")
	must(t, err)
	var got []uint64
	for _, b := range all {
		got = append(got, b.Index)
	}
	if !slices.Equal(got, want) {
		t.Fatalf("the indexes are %v, want %v; status %+v", got, want, r.status())
	}
}

// TestNoBackupWhileLoading: a backup that cannot be restored must not take the place of one that can. The archive still needs its base
// backup.
func TestNoBackupWhileLoading(t *testing.T) {
	n := &testNode{id: "a", index: 5, loadErr: errors.New("only a part")}
	now := time.Date(2026, 12, 17, 10, 30, 0, 0, time.UTC)
	s := newTestService(t, t.TempDir(), n)
	s.backUpIfDue(now)
	wantIndexes(t, &s.backups)
	if !errors.Is(s.Status().Backups.Err, n.loadErr) {
		t.Errorf("the status is %+v", s.Status())
	}
	s.archives[0].maintain(now, archive.Status{First: 1})
	wantIndexes(t, &s.archives[0].bases, 5)
}

func TestSchedule(t *testing.T) {
	dir := t.TempDir()
	n := &testNode{id: "a"}
	start := time.Date(2026, 12, 17, 10, 30, 0, 0, time.UTC)
	others := map[string][]byte{
		"backup-20200101T000000Z-1-a-b.rdb": testBackup(t, "c1", 1), // of another node
		"backup-20200101T000000Z-2-a.rdb":   testBackup(t, "c2", 2), // of another cluster
		"backup-20200101T000000Z-3-a.rdb":   []byte("no backup"),
		"by-hand.rdb":                       testBackup(t, "c1", 4),
	}
	for name, content := range others {
		must(t, os.WriteFile(filepath.Join(dir, name), content, 0o600))
	}
	s := newTestService(t, dir, n)
	at := func(minutes uint64, want ...uint64) {
		t.Helper()
		n.index = 100 + minutes
		s.backUpIfDue(start.Add(time.Duration(minutes) * time.Minute))
		wantIndexes(t, &s.backups, want...)
	}
	at(0, 100)
	s = newTestService(t, dir, n) // a restart
	at(29, 100)
	at(30, 100, 130)
	n.err = errors.New("no leader")
	at(90, 100, 130)
	if !errors.Is(s.Status().Backups.Err, n.err) {
		t.Errorf("after a failure the status is %+v", s.Status())
	}
	n.err = nil
	at(90, 100, 130) // too soon
	at(91, 130, 191)
	if s.Status().Backups != (SeriesStatus{Newest: start.Add(91 * time.Minute)}) {
		t.Errorf("the status is %+v", s.Status())
	}
	for name, content := range others {
		wantContent(t, filepath.Join(dir, name), content)
	}
	if got := names(t, dir); len(got) != len(others)+2 {
		t.Errorf("the directory has %v", got)
	}
}

func TestBases(t *testing.T) {
	dir := t.TempDir()
	n := &testNode{id: "a"}
	start := time.Date(2026, 12, 17, 10, 0, 0, 0, time.UTC)
	s := newTestService(t, dir, n)
	at := func(hours time.Duration, first, last uint64, want ...uint64) {
		t.Helper()
		n.index = last
		s.archives[0].maintain(start.Add(hours*time.Hour), archive.Status{First: first, Last: last})
		wantIndexes(t, &s.archives[0].bases, want...)
	}
	at(0, 1, 10, 10)
	at(1, 11, 20, 10)     // the entries follow the base
	at(2, 25, 30, 10, 30) // after a gap
	n = &testNode{id: "b"}
	s = newTestService(t, dir, n) // another node in the same directory
	at(25, 25, 40, 10, 30)
	at(26, 25, 50, 10, 30, 50)
	at(49, 25, 60, 10, 30, 50) // the base of hour 0 is needed for hour 1
	at(50, 25, 50, 30, 50)

	all, err := s.archives[0].bases.list(false)
	must(t, err)
	must(t, os.Truncate(all[1].Path, int64(len(testBackup(t, "c1", 50))-1)))
	at(80, 25, 50, 30, 50) // a damaged base replaces nothing
}

// TestPruneBeforeFirstWrite: a node that starts with a full disk has archived nothing yet, and only pruning makes room.
func TestPruneBeforeFirstWrite(t *testing.T) {
	dir := t.TempDir()
	n := &testNode{id: "a"}
	start := time.Date(2026, 12, 17, 10, 0, 0, 0, time.UTC)
	s := newTestService(t, dir, n)
	for n.index = 1; n.index <= 2; n.index++ {
		must(t, s.archives[0].bases.write(start, s.archives[0].openBase))
	}
	s.archives[0].maintain(start.Add(100*time.Hour), archive.Status{Err: errors.New("the disk is full")})
	wantIndexes(t, &s.archives[0].bases, 2)
}

// TestBaseAfterLostArchive: an archive that starts over, because its files are gone, needs a base backup immediately.
func TestBaseAfterLostArchive(t *testing.T) {
	dir := t.TempDir()
	n := &testNode{id: "a", index: 10}
	start := time.Date(2026, 12, 17, 10, 0, 0, 0, time.UTC)
	s := newTestService(t, dir, n)
	s.archives[0].maintain(start, archive.Status{First: 5, Last: 10})
	must(t, os.RemoveAll(dir))
	n.index = 20
	s.archives[0].maintain(start.Add(time.Second), archive.Status{First: 5, Last: 20})
	wantIndexes(t, &s.archives[0].bases, 20)
}
