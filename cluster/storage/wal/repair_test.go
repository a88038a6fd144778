package wal

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	raftwal "github.com/hashicorp/raft-wal"
	walfs "github.com/hashicorp/raft-wal/fs"
	"github.com/hashicorp/raft-wal/types"

	"github.com/redraftdb/redraft/cluster/entry"
	"github.com/redraftdb/redraft/cluster/storage/storagetest"
)

// TestRepair writes a log with small segments, and copies it at each write and after each sync, in a state in which a crash could
// leave it. Each copy must have every acknowledged entry, and accept more entries.
func TestRepair(t *testing.T) {
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	rnd := rand.New(rand.NewPCG(seed, 0))
	dir := t.TempDir()
	crashing := &crashFiles{VFS: walfs.New(), t: t, rnd: rnd, dir: dir, crashes: t.TempDir()}
	log := openCrashed(t, dir, crashing)
	for last, batch := uint64(0), 0; batch < 60; batch++ {
		entries := crashEntries(rnd, last+1)
		last += uint64(len(entries))
		crashing.acknowledged.Store(entries[0].Index - 1)
		crashing.storing.Store(last)
		if err := log.StoreLogs(entries); err != nil {
			t.Fatal(err)
		}
	}
	if err := log.Close(); err != nil {
		t.Fatal(err)
	}
	stuck := 0
	for _, c := range crashing.all {
		if c.check(t, rnd) {
			stuck++
		}
	}
	t.Logf("tested %d crashes; after %d of them raft-wal alone accepts no entries", len(crashing.all), stuck)
	if stuck < 5 {
		t.Error("too few crashes stop raft-wal alone, want at least 5, or the test does not check the repair")
	}
}

// fullDisk is a file system on which a new file stays empty.
type fullDisk struct{ types.VFS }

func (d fullDisk) Create(dir, name string, _ uint64) (types.WritableFile, error) {
	f, err := d.VFS.Create(dir, name, 0)
	if err != nil {
		return nil, err
	}
	return nil, errors.Join(syscall.ENOSPC, f.Close())
}

// A segment that is shorter than the list says counts as truncated. So one whose space was never reserved must not get entries.
func TestSegmentFromFullDisk(t *testing.T) {
	dir := t.TempDir()
	failing := testOptions(t, fullDisk{walfs.New()})
	failing.Fail = func(err error) error { return err }
	if _, err := Open(dir, failing); !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("on a full disk: error %v", err)
	}
	log := openCrashed(t, dir, nil)
	if err := errors.Join(log.StoreLog(&raft.Log{Index: 1, Data: storagetest.Entry([]byte("an entry"))}), log.Close()); err != nil {
		t.Fatal(err)
	}
	if extent, err := Check(dir, Options{}); extent.Last != 1 || err != nil {
		t.Errorf("the log has %+v, error %v; want one entry", extent, err)
	}
}

// crashSegment is the size of a segment in these tests.
const crashSegment = 4 << 10

// testOptions returns options for small segments. If files is nil, the log uses the real file system.
func testOptions(t testing.TB, files types.VFS) Options {
	return Options{
		Logger:       hclog.NewNullLogger(),
		Fail:         func(err error) error { t.Error(err); return err },
		SegmentBytes: func() int64 { return crashSegment },
		WrapFiles: func(system types.VFS) types.VFS {
			if files != nil {
				return files
			}
			return system
		},
	}
}

func openCrashed(t testing.TB, dir string, files types.VFS) *raftwal.WAL {
	t.Helper()
	log, err := Open(dir, testOptions(t, files))
	if err != nil {
		t.Fatalf("opening %s: %v", dir, err)
	}
	return log
}

// crashEntries returns one to five entries for a single write, beginning with the index from.
func crashEntries(rnd *rand.Rand, from uint64) []*raft.Log {
	var entries []*raft.Log
	for i := range uint64(1 + rnd.IntN(5)) {
		data := storagetest.Pattern(from+i, entry.ChecksumSize+rnd.IntN(600))
		entries = append(entries, &raft.Log{Index: from + i, Data: storagetest.Entry(data)})
	}
	return entries
}

// crash is a copy of a log in a state in which a crash could leave it.
type crash struct {
	dir          string
	acknowledged uint64 // the index of the last entry that the copy must have
}

// crashFiles is a file system that copies its directory whenever a crash could leave it in a new state.
type crashFiles struct {
	types.VFS
	t            *testing.T
	rnd          *rand.Rand
	dir, crashes string
	acknowledged atomic.Uint64 // the last entry that was on disk before the current write
	storing      atomic.Uint64 // the last entry of the current write
	all          []crash
}

func (c *crashFiles) Create(dir, name string, size uint64) (types.WritableFile, error) {
	f, err := c.VFS.Create(dir, name, size)
	return &crashFile{WritableFile: f, files: c, name: name}, err
}

// crashFile is a file that can lose any sector of a write that was not synced.
type crashFile struct {
	types.WritableFile
	files   *crashFiles
	name    string
	written bool
}

func (f *crashFile) WriteAt(p []byte, offset int64) (int, error) {
	const sector = 512
	f.written = true
	torn := f.files.crash(f.files.acknowledged.Load())
	out, err := os.OpenFile(filepath.Join(torn.dir, f.name), os.O_RDWR, 0)
	if err != nil {
		f.files.t.Fatal(err)
	}
	defer out.Close()
	prefix := f.files.rnd.IntN(2) == 0 // a full disk leaves the beginning of the write, a power failure leaves any of its sectors
	until := int64(f.files.rnd.IntN(min(len(p), 2*crashSegment) + 1))
	for at := int64(0); at < int64(len(p)); {
		to := min((offset+at)/sector*sector+sector-offset, int64(len(p)))
		if prefix {
			to = min(to, until)
		}
		if prefix || f.files.rnd.IntN(4) > 0 {
			if _, err := out.WriteAt(p[at:to], offset+at); err != nil {
				f.files.t.Fatal(err)
			}
		}
		at = to
		if prefix && at == until {
			break
		}
	}
	return f.WritableFile.WriteAt(p, offset)
}

func (f *crashFile) Sync() error {
	if err := f.WritableFile.Sync(); err != nil {
		return err
	}
	if f.written {
		f.files.crash(f.files.storing.Load())
	} else { // this is a new segment; the next write may already have begun
		f.files.crash(f.files.acknowledged.Load())
	}
	return nil
}

// crash copies the directory. The copy must have the entries up to acknowledged.
func (c *crashFiles) crash(acknowledged uint64) crash {
	made := crash{dir: filepath.Join(c.crashes, fmt.Sprint(len(c.all))), acknowledged: acknowledged}
	if err := os.CopyFS(made.dir, os.DirFS(c.dir)); err != nil {
		c.t.Fatal(err)
	}
	c.all = append(c.all, made)
	return made
}

// check opens the copy, appends entries, and opens it again. It reports whether raft-wal without the repair would accept no
// entries.
func (c crash) check(t *testing.T, rnd *rand.Rand) (stuck bool) {
	t.Helper()
	alone := c.dir + "-alone"
	if err := os.CopyFS(alone, os.DirFS(c.dir)); err != nil {
		t.Fatal(err)
	}
	lib, err := raftwal.Open(alone, raftwal.WithSegmentSize(crashSegment))
	if err != nil {
		t.Fatal(err)
	}
	want := c.last(t, lib)
	stuck = errors.Is(lib.StoreLogs(crashEntries(rnd, want+1)), types.ErrSealed)
	_ = lib.Close()

	if found, err := Check(c.dir, testOptions(t, nil)); err != nil || found.Last != want {
		t.Fatalf("%s: Check returned %v, and the last entry %d, want no damage and entry %d", c.dir, err, found.Last, want)
	}
	log := openCrashed(t, c.dir, walfs.New())
	last := c.last(t, log)
	if last != want {
		t.Fatalf("%s: the last entry is %d, but raft-wal alone finds %d", c.dir, last, want)
	}
	for range 1 + rnd.IntN(8) {
		entries := crashEntries(rnd, last+1)
		if err := log.StoreLogs(entries); err != nil {
			t.Fatalf("%s: storing entry %d: %v", c.dir, last+1, err)
		}
		last += uint64(len(entries))
	}
	if err := log.Close(); err != nil {
		t.Fatal(err)
	}
	log = openCrashed(t, c.dir, walfs.New())
	if found := c.last(t, log); found != last {
		t.Fatalf("%s: the log ended at %d before it was closed, and at %d after it was opened again", c.dir, last, found)
	}
	_ = log.Close()
	return stuck
}

// last checks the content of all entries, and returns the index of the last one.
func (c crash) last(t *testing.T, log *raftwal.WAL) uint64 {
	t.Helper()
	last, err := log.LastIndex()
	if err != nil || last < c.acknowledged {
		t.Fatalf("%s: the last entry is %d (error %v), but %d was acknowledged", c.dir, last, err, c.acknowledged)
	}
	for i := uint64(1); i <= last; i++ {
		var l raft.Log
		err := log.GetLog(i, &l)
		want := storagetest.Entry(storagetest.Pattern(i, len(l.Data)))
		if err != nil || l.Index != i || !bytes.Equal(l.Data, want) {
			t.Fatalf("%s: entry %d of %d was read as %v, %v", c.dir, i, last, l, err)
		}
	}
	return last
}
