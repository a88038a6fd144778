package storage

import (
	"bytes"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/storage/storagetest"
)

// salvage calls Salvage, and checks that each entry that it returns is the one that was written.
func (s *testStores) salvage() *Salvaged {
	s.t.Helper()
	left, err := Salvage(s.dir, s.t.TempDir(), s.options())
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

// TestSalvage damages the last segment, which has the entries from 179 to 197. Damage to entries that the snapshot covers must not
// cost the entries behind the snapshot. Other damage ends the log, and Why must say so.
func TestSalvage(t *testing.T) {
	const snapshot, last = 192, 197
	for name, test := range map[string]struct {
		damage   func([]byte) []byte
		wantLast uint64
	}{
		"nothing":                       {func(b []byte) []byte { return b }, last},
		"a bit before the snapshot":     {inEntry(185, storagetest.Flip), last},
		"a sector before the snapshot":  {storagetest.Zero(512, 1024), last},
		"the first sector":              {storagetest.Zero(0, 512), last},
		"the length of the first entry": {storagetest.Flip(segmentHeader + 6), last},
		"a bit behind the snapshot":     {inEntry(195, storagetest.Flip), 194},
	} {
		t.Run(name, func(t *testing.T) {
			s := newTestStores(t, WAL, last)
			s.snapshot(snapshot, 0)
			storagetest.Change(t, s.file(logDir, "*.wal"), test.damage)
			if left := s.salvage(); left.Last != test.wantLast || (left.Why == "") != (test.wantLast == last) {
				t.Errorf("the last entry is %d (%q), want %d", left.Last, left.Why, test.wantLast)
			}
		})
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
		s := &testStores{t: t, dir: t.TempDir(), kind: WAL}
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
