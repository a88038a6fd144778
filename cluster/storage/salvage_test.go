package storage

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/fileutil"
	"github.com/redraftdb/redraft/cluster/storage/storagetest"
)

// salvage calls Salvage, and checks that each entry that it returns is the one that was written.
func (s *testStores) salvage() *Salvaged {
	s.t.Helper()
	left, err := Salvage(s.dir, storagetest.MemoryDir(s.t), s.options())
	if err != nil {
		s.t.Fatal(err)
	}
	defer func() { _ = left.Close() }()
	for i := left.Snapshot + 1; i <= left.Last; i++ {
		var got raft.Log
		want := s.entries(i, i)[0]
		if err := left.GetLog(i, &got); err != nil || got.Term != want.Term || !bytes.Equal(got.Data, want.Data) {
			s.t.Fatalf("entry %d is %v, %v, want %v", i, got, err, want)
		}
	}
	return left
}

// TestSalvage damages the last segment. Damage to entries that the snapshot covers must not cost the entries after the snapshot.
// Other damage ends the log, and Reached and Why must say so.
func TestSalvage(t *testing.T) {
	const snapshot, last = 192, 197
	commitOfSnapshot := func(b []byte) []byte {
		const header = 8 // the size of a frame's header, and of a commit
		data := bytes.Index(b, (&testStores{}).entries(snapshot+1, snapshot+1)[0].Data)
		frame := data - data%header - header // of the entry after the snapshot; the commit is right in front of it
		return storagetest.Flip(frame - header)(b)
	}
	for name, test := range map[string]struct {
		damage   func([]byte) []byte
		wantLast uint64
	}{
		"nothing":                            {func(b []byte) []byte { return b }, last},
		"a bit before the snapshot":          {inEntry(185, storagetest.Flip), last},
		"a sector before the snapshot":       {storagetest.Zero(512, 1024), last},
		"the first sector":                   {storagetest.Zero(0, 512), last},
		"the length of the first entry":      {storagetest.Flip(segmentHeader + 6), last},
		"the commit of the snapshot's entry": {commitOfSnapshot, last},
		"a bit after the snapshot":           {inEntry(195, storagetest.Flip), 194},
		"a bit of the last entry":            {inEntry(last, storagetest.Flip), last - 1},
		"the whole segment":                  {storagetest.Remove, snapshot},
	} {
		t.Run(name, func(t *testing.T) {
			s := newTestStores(t, WAL, last)
			s.snapshot(snapshot, 0)
			storagetest.Change(t, s.file(logDir, "*.wal"), test.damage)
			left := s.salvage()
			if left.Last != test.wantLast || left.Reached != last || (left.Why == "") != (test.wantLast == last) {
				t.Errorf("the last entry is %d of %d (%q), want %d of %d", left.Last, left.Reached, left.Why, test.wantLast, last)
			}
		})
	}
}

// TestSalvageAfterInstalledSnapshot: a node has crashed after it received a snapshot, and before it emptied its log. The log has
// entries of another term that were never committed. Salvage must not return them.
func TestSalvageAfterInstalledSnapshot(t *testing.T) {
	for _, kind := range []string{WAL, BoltDB} {
		for name, test := range map[string]struct {
			index, term uint64 // of the snapshot
			damaged     bool   // the log's entry at that index
		}{
			"lower term":          {35, 2, false},
			"lower term, damaged": {35, 2, true},
			"higher term":         {105, 1, false},
		} {
			t.Run(kind+" "+name, func(t *testing.T) {
				s := newTestStores(t, kind, test.index+2)
				s.snapshotOfTerm(test.index, test.term)
				if test.damaged {
					files := map[string]string{WAL: "*.wal", BoltDB: boltLogFile}
					storagetest.Change(t, s.file(logDir, files[kind]), inEntry(test.index, storagetest.Flip))
				}
				if left := s.salvage(); left.Last != test.index || left.Term != test.term {
					t.Errorf("the last entry is %d of term %d, want that of the snapshot", left.Last, left.Term)
				}
			})
		}
	}
}

// TestSalvageWithDamagedTerm: in a boltdb log no checksum covers the terms. One wrong term must not cost the entries after it.
func TestSalvageWithDamagedTerm(t *testing.T) {
	const snapshot, last = 5, 10
	for damaged, wrongTerm := range map[uint64]uint64{snapshot: 5, snapshot + 2: 5, snapshot + 3: 0} {
		s := newTestStores(t, BoltDB, last)
		s.snapshot(snapshot, 0)
		store, err := openBoltLog(fileutil.Disk{}, s.file(logDir, boltLogFile))
		if err != nil {
			t.Fatal(err)
		}
		e := s.entries(damaged, damaged)[0]
		e.Term = wrongTerm
		if err := errors.Join(store.StoreLog(e), store.Close()); err != nil {
			t.Fatal(err)
		}
		left, err := Salvage(s.dir, storagetest.MemoryDir(t), s.options())
		if err != nil {
			t.Fatal(err)
		}
		_ = left.Close()
		if left.Last != last {
			t.Errorf("with a wrong term in entry %d, the last entry is %d (%q), want %d", damaged, left.Last, left.Why, last)
		}
	}
}

// TestSalvageOfEmptiedLog: the entries that a received snapshot has replaced must not count as lost.
func TestSalvageOfEmptiedLog(t *testing.T) {
	s := newTestStores(t, WAL, 20)
	s.snapshotOfTerm(15, 2)
	s.write(func(log *Log) { _ = log.DeleteRange(1, 20) })
	if left := s.salvage(); left.Last != 15 || left.Reached != 15 {
		t.Errorf("the last entry is %d of %d, want 15 of 15", left.Last, left.Reached)
	}
}

// TestSalvageWithoutNewestSegment: entries were removed from the end of the log, and then the segment after them was lost. They are
// still in the file of their segment, and must not come back.
func TestSalvageWithoutNewestSegment(t *testing.T) {
	s := newTestStores(t, WAL, 20)
	s.write(func(log *Log) { _ = log.DeleteRange(18, 20) })
	storagetest.Change(t, s.file(logDir, "*.wal"), storagetest.Remove)
	if left := s.salvage(); left.Last != 17 {
		t.Errorf("the last entry is %d, want 17", left.Last)
	}
}

// TestSalvageReturnsNoWrongEntry damages a log again and again, at random. Salvage must only ever return entries as they were
// written.
func TestSalvageReturnsNoWrongEntry(t *testing.T) {
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	rnd := rand.New(rand.NewPCG(seed, 0))
	whole := newTestStores(t, WAL, 60)
	whole.snapshot(35, 0)
	for range 30 {
		s := &testStores{t: t, dir: storagetest.MemoryDir(t), kind: WAL}
		if err := os.CopyFS(s.dir, os.DirFS(whole.dir)); err != nil {
			t.Fatal(err)
		}
		files, err := filepath.Glob(filepath.Join(s.dir, logDir, "*"))
		if err != nil {
			t.Fatal(err)
		}
		for range 5 {
			storagetest.Change(t, files[rnd.IntN(len(files))], func(b []byte) []byte {
				if len(b) == 0 {
					return b
				}
				return storagetest.Damage(b, rnd.IntN(len(b)), uint8(rnd.Uint32()))
			})
			s.salvage()
		}
	}
}
