package snapshots

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/storage/storagetest"
)

// openTest opens the store of snapshots in dir. replace may be nil.
func openTest(t *testing.T, dir string, replace func()) *Store {
	t.Helper()
	s, err := Open(dir, Options{Log: slog.New(slog.DiscardHandler), Replace: replace})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// begin begins a snapshot of the state at an index, and writes 6,000 bytes to it.
func begin(t *testing.T, s *Store, index uint64) raft.SnapshotSink {
	t.Helper()
	sink, err := s.Create(1, index, 1, raft.Configuration{}, 1, nil)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := io.WriteString(sink, strings.Repeat("state ", 1000)); err != nil {
		t.Fatal(err)
	}
	return sink
}

// testSnapshots writes snapshots of the given indexes, and returns their directory.
func testSnapshots(t *testing.T, indexes ...uint64) string {
	t.Helper()
	dir := t.TempDir()
	for _, index := range indexes {
		time.Sleep(2 * time.Millisecond) // a snapshot's name contains the time, so two of the same index need different times
		if err := begin(t, openTest(t, dir, nil), index).Close(); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// corrupt damages the snapshot of an index.
func corrupt(t *testing.T, dir string, index uint64) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(dir, Dir, fmt.Sprintf("1-%d-*", index), stateFile))
	if err != nil || len(files) != 1 {
		t.Fatal(files, err)
	}
	storagetest.Change(t, files[0], storagetest.Flip(100))
}

func TestSnapshotsNeverGoBack(t *testing.T) {
	dir, began := t.TempDir(), time.Now()
	if err := os.MkdirAll(filepath.Join(dir, Dir, "9-9-9.tmp"), 0o700); err != nil {
		t.Fatal(err)
	}
	s := openTest(t, dir, nil)
	if _, err := os.Stat(filepath.Join(dir, Dir, "9-9-9.tmp")); !errors.Is(err, os.ErrNotExist) {
		t.Error("Open did not remove an unfinished snapshot")
	}
	time.Sleep(storagetest.FileTimeStep)
	old := begin(t, s, 10)
	if err := begin(t, s, 20).Close(); err != nil {
		t.Fatal(err)
	}
	if err := old.Close(); err == nil {
		t.Error("a snapshot was accepted although there is a newer one")
	}
	if err := old.Cancel(); err != nil {
		t.Error(err)
	}
	if last := s.Newest(); last.Index != 20 || last.Size != 6000 || last.Completed.Before(began) {
		t.Errorf("the newest snapshot is %+v, want index 20 and 6000 bytes", last)
	}
	last := openTest(t, dir, nil).Newest()
	if last.Index != 20 || last.Size != 6000 || last.Completed.Before(began.Add(-time.Second)) {
		t.Errorf("after a restart the newest snapshot is %+v, want index 20 and 6000 bytes", last)
	}
}

// TestDamagedSnapshotsAreRemovedFirst: both snapshots are damaged, so a node applies its log again. It takes a new snapshot
// before it has reached their index. The new snapshot must be kept although it is older, and the damaged ones must be removed.
func TestDamagedSnapshotsAreRemovedFirst(t *testing.T) {
	dir := testSnapshots(t, 10, 20)
	corrupt(t, dir, 10)
	corrupt(t, dir, 20)
	store := openTest(t, dir, nil)
	for range 2 {
		list, err := store.List()
		if err != nil || len(list) == 0 {
			t.Fatal(list, err)
		}
		_, source, err := store.Open(list[0].ID)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := io.Copy(io.Discard, source); err == nil {
			t.Errorf("reading the damaged snapshot %d returned no error", list[0].Index)
		}
		if err := source.Close(); err != nil {
			t.Error(err)
		}
	}
	if err := begin(t, store, 5).Close(); err != nil {
		t.Fatal(err)
	}
	if all, err := list(dir); err != nil || len(all) != 1 || all[0].index != 5 {
		t.Errorf("the snapshots on disk are %+v, %v, want only the new one", all, err)
	}
	if list, err := store.List(); err != nil || len(list) != 1 || store.Newest().Index != 5 {
		t.Errorf("List returned %v, %v, and the newest snapshot is %+v, want only the new one", list, err, store.Newest())
	}
}

// TestSnapshotReader: reading a damaged snapshot must fail before its end. The store must then no longer list the snapshot, and
// ask for a new one.
func TestSnapshotReader(t *testing.T) {
	dir, replaced := testSnapshots(t, 10, 20), 0
	corrupt(t, dir, 20)
	store := openTest(t, dir, func() { replaced++ })
	for _, c := range []struct {
		index uint64
		whole bool
	}{{20, false}, {10, true}} {
		list, err := store.List()
		if err != nil || len(list) == 0 || list[0].Index != c.index || store.Newest().Index != c.index {
			t.Fatalf("List returned %v (error %v) and Newest %+v, want snapshot %d first", list, err, store.Newest(), c.index)
		}
		meta, source, err := store.Open(list[0].ID)
		if err != nil {
			t.Fatal(err)
		}
		var got bytes.Buffer
		n, err := io.Copy(&got, source)
		if whole := n == meta.Size; whole != c.whole || (err == nil) != c.whole {
			t.Errorf("snapshot %d: read %d of %d bytes, %v", c.index, n, meta.Size, err)
		}
		if err := source.Close(); err != nil {
			t.Error(err)
		}
	}
	if replaced != 1 {
		t.Errorf("the store asked for a new snapshot %d times, want once", replaced)
	}
}

// TestSnapshotsOfOneIndex: RemoveOld must keep only one of two snapshots with the same index.
func TestSnapshotsOfOneIndex(t *testing.T) {
	dir := testSnapshots(t, 10, 10)
	store := openTest(t, dir, nil)
	all, err := list(dir)
	if err != nil || len(all) != 2 {
		t.Fatal(all, err)
	}
	if err := store.RemoveOld(10); err != nil {
		t.Fatal(err)
	}
	if left, err := list(dir); err != nil || len(left) != 1 || left[0] != all[0] {
		t.Errorf("%v remain of the snapshots %v, %v, want the first", left, all, err)
	}
}

// TestSnapshotOfAnotherSize: another file in the place of the state must be noticed even by a caller that does not read to its end.
func TestSnapshotOfAnotherSize(t *testing.T) {
	dir, replaced := testSnapshots(t, 10), 0
	store := openTest(t, dir, func() { replaced++ })
	list, err := store.List()
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, Dir, list[0].ID, stateFile), []byte("other"), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	if _, _, err := store.Open(list[0].ID); err == nil || replaced != 1 {
		t.Errorf("the error is %v, and %d new snapshots were asked for", err, replaced)
	}
}

// A snapshot may be replaced between List and Open. That is no damage, unless nothing has taken its place.
func TestOpenRemovedSnapshot(t *testing.T) {
	dir, replacements := testSnapshots(t, 10), 0
	s := openTest(t, dir, func() { replacements++ })
	newestID := func() string {
		all, err := s.List()
		if err != nil {
			t.Fatal(err)
		}
		return all[0].ID
	}
	old := newestID()
	if err := errors.Join(begin(t, s, 20).Close(), s.RemoveOld(20)); err != nil {
		t.Fatal(err)
	}
	if _, _, err := s.Open(old); err == nil || replacements != 0 {
		t.Errorf("a replaced snapshot: error %v and %d new snapshots, want an error and none", err, replacements)
	}
	only := newestID()
	if err := os.RemoveAll(filepath.Join(dir, Dir, only)); err != nil {
		t.Fatal(err)
	}
	if _, _, err := s.Open(only); err == nil || replacements != 1 {
		t.Errorf("a deleted snapshot: error %v and %d new snapshots, want an error and one", err, replacements)
	}
}

// A snapshot cannot be listed while the process has too many open files, for example. That must not make it look like an old one.
func TestUnlistedSnapshotStays(t *testing.T) {
	dir := testSnapshots(t, 10, 20)
	s := openTest(t, dir, nil)
	var about string
	s.options.OnNewest = func(state string) {
		about = filepath.Join(filepath.Dir(state), metaFile)
		if err := os.Rename(about, about+".away"); err != nil {
			t.Error(err)
		}
	}
	if err := begin(t, s, 30).Close(); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(about+".away", about); err != nil {
		t.Errorf("the newest snapshot is gone: %v", err)
	}
}

// The library lists a snapshot under the ID in its meta.json, which may be damaged.
func TestSnapshotWithWrongID(t *testing.T) {
	dir, replacements := testSnapshots(t, 10), 0
	s := openTest(t, dir, func() { replacements++ })
	all, err := s.List()
	if err != nil {
		t.Fatal(err)
	}
	id, wrongID := all[0].ID, all[0].ID+"0"
	storagetest.Change(t, filepath.Join(dir, Dir, id, metaFile), func(b []byte) []byte {
		return bytes.Replace(b, []byte(id), []byte(wrongID), 1)
	})
	if _, _, err := s.Open(wrongID); err == nil || replacements != 1 {
		t.Errorf("Open: error %v and %d new snapshots, want an error and one", err, replacements)
	}
	if _, _, err := FindUsable(dir, 11, 20, nil); err == nil {
		t.Error("FindUsable has accepted the snapshot")
	}
}

func TestLinkNewest(t *testing.T) {
	from, to := testSnapshots(t, 10, 20), t.TempDir()
	corrupt(t, from, 20)
	if index, _, err := LinkNewest(from, to); index != 10 || err != nil {
		t.Fatalf("the snapshot of entry %d was linked, error %v; want the undamaged one", index, err)
	}
	if index, _, err := FindUsable(to, 11, 20, nil); index != 10 || err != nil {
		t.Errorf("the new directory has the snapshot of entry %d, error %v", index, err)
	}
}
