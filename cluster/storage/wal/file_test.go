package wal

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/hashicorp/raft-wal/metadb"
	"github.com/hashicorp/raft-wal/types"
)

// testFiles returns the file system of a new log in dir.
func testFiles(t testing.TB, dir string) *fileSystem {
	t.Helper()
	o := testOptions(t, nil).fill()
	list := &listStore{MetaStore: &metadb.BoltMetaDB{}, options: o, sizes: segmentSizes{next: o.SegmentBytes}}
	if _, err := list.Load(dir); err != nil {
		t.Fatal(err)
	}
	return &fileSystem{VFS: o.files, fail: o.Fail, list: list}
}

// TestSegmentFilePads: a segment must contain what was written to it, followed by zeros up to its size.
func TestSegmentFilePads(t *testing.T) {
	dir := t.TempDir()
	files := testFiles(t, dir)
	const size = 3*zeroStep + 100
	f, err := files.Create(dir, "x", size)
	if err != nil {
		t.Fatal(err)
	}
	want := make([]byte, size)
	at := 0
	write := func(n int) {
		t.Helper()
		p := bytes.Repeat([]byte{byte(at + 1)}, n)
		copy(want[at:], p)
		if k, err := f.WriteAt(p, int64(at)); k != n || err != nil {
			t.Fatalf("writing %d bytes at offset %d: %d, %v", n, at, k, err)
		}
		if err := f.Sync(); err != nil {
			t.Fatal(err)
		}
		at += n
	}
	for _, n := range []int{10, zeroStep - 10, 1, 2*zeroStep + 9, 5} {
		write(n)
	}
	_ = f.Close()
	f, err = files.OpenWriter(dir, "x")
	if err != nil {
		t.Fatal(err)
	}
	at -= 3 // the last write was incomplete, so it is repeated
	write(20)
	_ = f.Close()
	got, err := os.ReadFile(filepath.Join(dir, "x"))
	if err != nil || !bytes.Equal(got, want) {
		t.Fatalf("the file has %d bytes, want %d, or has another content (error %v)", len(got), len(want), err)
	}
}

// BenchmarkSegmentFile writes and syncs entries, with and without writing zeros ahead of them.
func BenchmarkSegmentFile(b *testing.B) {
	for _, entry := range []int{200, 3000, 64 << 10} {
		for _, ahead := range []bool{true, false} {
			b.Run(fmt.Sprintf("%d/ahead=%v", entry, ahead), func(b *testing.B) {
				dir := b.TempDir()
				const size = 64 << 20
				f, err := testFiles(b, dir).Create(dir, "x", size)
				if err != nil {
					b.Fatal(err)
				}
				defer f.Close()
				p, at := bytes.Repeat([]byte{1}, entry), int64(0)
				for b.Loop() {
					if !ahead {
						f.(*segmentFile).size = 0
					}
					_, _ = f.WriteAt(p, at)
					_ = f.Sync()
					at = (at + int64(entry)) % (size - 2*zeroStep)
				}
			})
		}
	}
}

// brokenMeta is a MetaStore that cannot write the list of segments.
type brokenMeta struct{ types.MetaStore }

func (brokenMeta) CommitState(types.PersistentState) error { return syscall.EIO }

// TestListFailureIsReported: a failure to write the list of segments must be reported with Options.Fail, because raft-wal only
// logs it.
func TestListFailureIsReported(t *testing.T) {
	var failures []error
	o := Options{Fail: func(err error) error { failures = append(failures, err); return err }}.fill()
	list := &listStore{MetaStore: brokenMeta{}, options: o}
	if err := list.CommitState(types.PersistentState{}); err == nil || len(failures) != 1 {
		t.Errorf("CommitState returned %v; reported failures: %v, want one", err, failures)
	}
}
