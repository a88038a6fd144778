package storage

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/hashicorp/raft"
	raftwal "github.com/hashicorp/raft-wal"
	"github.com/hashicorp/raft-wal/types"

	"github.com/redraftdb/redraft/cluster/entry"
	"github.com/redraftdb/redraft/cluster/fileutil"
	"github.com/redraftdb/redraft/cluster/storage/damage"
	"github.com/redraftdb/redraft/cluster/storage/snapshots"
	"github.com/redraftdb/redraft/cluster/storage/storagetest"
	"github.com/redraftdb/redraft/cluster/storage/wal"
)

// testStores are the stores of a group that has a log, and has taken part in elections.
type testStores struct {
	t    testing.TB
	dir  string
	kind string
	last uint64
}

// newTestStores creates stores with the entries 1 to last. Each entry is written on its own, and segments are small.
func newTestStores(t testing.TB, kind string, last uint64) *testStores {
	t.Helper()
	s := &testStores{t: t, dir: storagetest.MemoryDir(t), kind: kind}
	stable, err := OpenStableOn(fileutil.Disk{}, s.dir, func(err error) { t.Error(err) })
	if err != nil {
		t.Fatal(err)
	}
	_ = stable.SetUint64([]byte(keyTerm), 2)
	_ = stable.SetUint64([]byte(keyVoteTerm), 2)
	_ = stable.Set([]byte(keyVoteCandidate), []byte("127.0.0.1:1"))
	if err := stable.Close(); err != nil {
		t.Fatal(err)
	}
	s.write(func(log *Log) {
		for i := uint64(1); i <= last; i++ {
			if err := log.StoreLogs(s.entries(i, i)); err != nil {
				t.Fatal(err)
			}
		}
	})
	s.last = last
	return s
}

// entries returns the entries of an index range. Their term is 1 below index 100, and 2 from there on.
func (s *testStores) entries(from, to uint64) []*raft.Log {
	logs := storagetest.Entries(from, to, 100)
	for _, l := range logs {
		l.Data = storagetest.Entry(storagetest.Pattern(l.Index, 50+int(l.Index*7%150)))
		l.Term += min(l.Index/100, 1)
	}
	return logs
}

// options returns options for a log with small segments.
func (s *testStores) options() Options {
	o := testOptions(s.kind, func(err error) { s.t.Error(err) })
	o.SegmentBytes = func() int64 { return testSegment }
	return o
}

const (
	testSegment   = 4 << 10 // the size of a segment
	segmentHeader = 32      // the size of a segment's header

	// Files of a snapshot
	stateFile = "state.bin"
	metaFile  = "meta.json"
)

func testOptions(kind string, fatal func(error)) Options {
	small := func() int64 { return minSegment } // each start reads the last segment to its end
	return Options{Kind: kind, Log: slog.New(slog.DiscardHandler), Fatal: fatal, SegmentBytes: small}
}

// open opens the log.
func (s *testStores) open() (*Log, error) { return OpenLog(s.dir, s.options()) }

// write opens the log, calls change, and closes the log.
func (s *testStores) write(change func(*Log)) {
	s.t.Helper()
	log, err := s.open()
	if err != nil {
		s.t.Fatal(err)
	}
	change(log)
	if err := log.Close(); err != nil {
		s.t.Fatal(err)
	}
}

// snapshot writes a snapshot of the state at an index, and then removes the entries up to cut from the log.
func (s *testStores) snapshot(index, cut uint64) {
	s.t.Helper()
	s.snapshotOfTerm(index, s.entries(index, index)[0].Term)
	if cut > 0 {
		s.write(func(log *Log) { _ = log.DeleteRange(1, cut) })
	}
}

// snapshotOfTerm writes a snapshot whose last entry has an index and a term.
func (s *testStores) snapshotOfTerm(index, term uint64) {
	s.t.Helper()
	store, err := snapshots.Open(s.dir, snapshots.Options{Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		s.t.Fatal(err)
	}
	sink, err := store.Create(1, index, term, raft.Configuration{}, 1, nil)
	if err != nil {
		s.t.Fatal(err)
	}
	_, _ = fmt.Fprint(sink, strings.Repeat("state ", 1000))
	if err := sink.Close(); err != nil {
		s.t.Fatal(err)
	}
}

// find calls FindDamage, and checks that it does not change any file.
func (s *testStores) find() *damage.Error {
	s.t.Helper()
	before := s.content()
	found, err := FindDamage(s.dir, s.options())
	if err != nil {
		s.t.Fatal(err)
	}
	if after := s.content(); !bytes.Equal(before, after) {
		s.t.Error("FindDamage has changed the files")
	}
	return found
}

// content returns the names, sizes and checksums of all files.
func (s *testStores) content() []byte {
	s.t.Helper()
	var all []byte
	err := filepath.WalkDir(s.dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		b, err := os.ReadFile(path)
		all = fmt.Appendf(all, "%s %d %x\n", path, len(b), entry.Checksum(b))
		return err
	})
	if err != nil {
		s.t.Fatal(err)
	}
	return all
}

// file returns the path of the last file that matches a pattern. The arguments are the elements of the pattern.
func (s *testStores) file(pattern ...string) string {
	s.t.Helper()
	found, err := filepath.Glob(filepath.Join(append([]string{s.dir}, pattern...)...))
	if err != nil || len(found) == 0 {
		s.t.Fatalf("%v: no such file (%v)", pattern, err)
	}
	return found[len(found)-1]
}

// inEntry returns a function that damages a file at an offset within an entry, 40 bytes before its end. how returns the damage at
// an offset.
func inEntry(index uint64, how func(at int) func([]byte) []byte) func([]byte) []byte {
	return func(b []byte) []byte {
		return how(bytes.LastIndex(b, storagetest.Pattern(index, 40)))(b)
	}
}

// loss is a kind of data loss. want is a part of the error that FindDamage must return; it is empty if FindDamage must find
// nothing.
type loss struct {
	name string
	lose func(*testStores)
	want string
}

func walLosses() []loss {
	last := func(how func([]byte) []byte) func(*testStores) {
		return func(s *testStores) { storagetest.Change(s.t, s.file(logDir, "*.wal"), how) }
	}
	first := func(how func([]byte) []byte) func(*testStores) {
		return func(s *testStores) { storagetest.Change(s.t, s.file(logDir, "*1-0000000000000000.wal"), how) }
	}
	meta := func(how func([]byte) []byte) func(*testStores) {
		return func(s *testStores) { storagetest.Change(s.t, s.file(logDir, wal.ListFile), how) }
	}
	replace := func(old, damaged string) func([]byte) []byte {
		return func(b []byte) []byte { return bytes.ReplaceAll(b, []byte(old), []byte(damaged)) }
	}
	return []loss{
		{name: "nothing", lose: func(*testStores) {}},
		{
			name: "a sector of the last segment",
			lose: last(storagetest.Zero(512, 1024)),
			want: "entries are missing, and others follow",
		},
		{
			name: "the first sector of the last segment",
			lose: last(storagetest.Zero(0, 512)),
			want: "entries are missing, and others follow",
		},
		{name: "a bit of an entry", lose: last(inEntry(185, storagetest.Flip)), want: "wrong checksum, and more follow"},
		{name: "a bit of the last entry", lose: last(inEntry(197, storagetest.Flip)), want: "wrong checksum, although all of them were written"},
		{
			name: "a bit of a frame's type",
			lose: last(func(b []byte) []byte { b[segmentHeader] ^= 8; return b }),
			want: "no frame begins there",
		},
		{
			name: "a bit of a length",
			lose: last(func(b []byte) []byte { b[segmentHeader+6] ^= 1; return b }),
			want: "entries are missing",
		},
		{
			name: "the last entries",
			lose: last(inEntry(195, func(at int) func([]byte) []byte { return storagetest.Zero(at-100, testSegment) })),
			want: "it has had entry 197",
		},
		{name: "the end of the last segment", lose: last(storagetest.Truncate(1000)), want: "it was made with 4096"},
		{name: "the last segment", lose: last(storagetest.Remove), want: "missing"},
		{name: "a sector of a closed segment", lose: first(storagetest.Zero(1024, 1536)), want: "cannot be read"},
		{name: "a bit of a closed segment", lose: first(storagetest.Flip(2000)), want: "cannot be read"},
		{name: "the end of a closed segment", lose: first(storagetest.Truncate(3000)), want: "cannot be read"},
		{name: "a closed segment", lose: first(storagetest.Remove), want: "missing"},
		{name: "the list of segments", lose: meta(storagetest.Remove), want: "there are segments"},
		{name: "a page of the list of segments", lose: meta(storagetest.Zero(0, 512)), want: "wrong checksum"},
		{name: "a bit of a bucket's name", lose: meta(replace("stable", "stabme")), want: `bucket "stable" is missing`},
		{name: "a segment's first index", lose: meta(replace(`"MinIndex":27,`, `"MinIndex":29,`)), want: "segment of entry 27 is wrong"},
		{name: "the mark of the last index", lose: func(s *testStores) { storagetest.Change(s.t, s.file(logDir, reachedFile), storagetest.Remove) }},
	}
}

func boltLosses() []loss {
	log := func(how func([]byte) []byte) func(*testStores) {
		return func(s *testStores) { storagetest.Change(s.t, s.file(logDir, boltLogFile), how) }
	}
	return []loss{
		{name: "nothing", lose: func(*testStores) {}},
		{name: "a bit of an entry", lose: log(inEntry(120, storagetest.Flip)), want: "checksum is wrong"},
		{
			name: "a sector",
			lose: log(inEntry(120, func(at int) func([]byte) []byte { return storagetest.Zero(at/512*512, at/512*512+512) })),
			want: boltLogFile,
		},
		{name: "the file", lose: log(storagetest.Remove), want: "missing"},
		{name: "the end of the file", lose: log(storagetest.Truncate(8192)), want: boltLogFile},
	}
}

// commonLosses returns the losses that are tested with both kinds of log.
func commonLosses() []loss {
	stable := func(how func([]byte) []byte) func(*testStores) {
		return func(s *testStores) { storagetest.Change(s.t, s.file(stableFile), how) }
	}
	snapshotFile := func(first, second uint64, file string, how func([]byte) []byte) func(*testStores) {
		return func(s *testStores) {
			s.snapshot(100, first)
			s.snapshot(150, second)
			storagetest.Change(s.t, s.file(snapshots.Dir, "2-150-*", file), how)
		}
	}
	return []loss{
		{
			name: "the log",
			lose: func(s *testStores) { _ = os.RemoveAll(filepath.Join(s.dir, logDir)) },
			want: "missing, and this node has taken part",
		},
		{name: "term and vote", lose: stable(storagetest.Remove), want: "missing, and there is a log"},
		{name: "a page of term and vote", lose: stable(storagetest.Zero(4096, 4608)), want: "wrong checksum"},
		{name: "the end of term and vote", lose: stable(storagetest.Truncate(8192)), want: stableFile},
		{name: "a bit of the vote", lose: stable(func(b []byte) []byte {
			return bytes.ReplaceAll(b, []byte("127.0.0.1:1"), []byte("127.0.0.1:3"))
		}), want: "checksum of term and vote"},
		{name: "nothing, but an older version changed the term", lose: func(s *testStores) {
			bolt, _ := openBoltLog(fileutil.Disk{}, s.file(stableFile))
			_ = bolt.SetUint64([]byte(keyTerm), 3)
			_ = bolt.Close()
		}},
		{name: "an older term", lose: func(s *testStores) {
			bolt, _ := openBoltLog(fileutil.Disk{}, s.file(stableFile))
			_ = bolt.Set([]byte(keyVote), make([]byte, 8))
			_ = bolt.SetUint64([]byte(keyTerm), 1)
			_ = bolt.Close()
		}, want: "entries of term 2"},
		{name: "the newest snapshot", lose: snapshotFile(90, 140, stateFile, storagetest.Flip(2000)), want: "checksum is wrong"},
		{name: "the newest snapshot, with a complete log", lose: snapshotFile(0, 100, stateFile, storagetest.Flip(2000))},
		{
			name: "the metadata of the newest snapshot",
			lose: snapshotFile(90, 140, metaFile, storagetest.Zero(0, 100)),
			want: metaFile,
		},
		{name: "the newest snapshot's file", lose: snapshotFile(90, 140, stateFile, storagetest.Remove), want: "missing"},
		{name: "all snapshots", lose: func(s *testStores) {
			s.snapshot(150, 140)
			_ = os.RemoveAll(filepath.Join(s.dir, snapshots.Dir))
		}, want: "the log begins with entry 141"},
		{name: "everything", lose: func(s *testStores) {
			_ = os.RemoveAll(s.dir)
			_ = os.Mkdir(s.dir, 0o700)
		}, want: "neither a log nor"},
	}
}

// TestFindDamage: FindDamage must find each loss that matters, and describe it.
func TestFindDamage(t *testing.T) {
	for kind, own := range map[string][]loss{WAL: walLosses(), BoltDB: boltLosses()} {
		whole := newTestStores(t, kind, 197)
		for _, l := range slices.Concat(own, commonLosses()) {
			t.Run(kind+"/"+l.name, func(t *testing.T) {
				s := &testStores{t: t, dir: filepath.Join(storagetest.MemoryDir(t), "copy"), kind: kind, last: whole.last}
				if err := os.CopyFS(s.dir, os.DirFS(whole.dir)); err != nil {
					t.Fatal(err)
				}
				l.lose(s)
				found := s.find()
				switch {
				case l.want == "" && found != nil:
					t.Errorf("FindDamage returned %v, want no damage", found)
				case l.want != "" && (found == nil || !strings.Contains(found.Error(), l.want)):
					t.Errorf("FindDamage returned %+v, want an error with %q", found, l.want)
				}
			})
		}
	}
}

// TestStoresOfOlderVersions: older versions wrote stores without marks and checksums. They must be usable, and damage in them
// must be found.
func TestStoresOfOlderVersions(t *testing.T) {
	s := &testStores{t: t, dir: storagetest.MemoryDir(t), kind: WAL}
	stable, err := openBoltLog(fileutil.Disk{}, filepath.Join(s.dir, stableFile))
	if err != nil {
		t.Fatal(err)
	}
	_ = stable.SetUint64([]byte(keyTerm), 2)
	_ = stable.Set([]byte(keyVote), append(make([]byte, 8), "127.0.0.1:1"...))
	_ = stable.Close()
	dir := filepath.Join(s.dir, logDir)
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	log, err := raftwal.Open(dir, raftwal.WithSegmentSize(testSegment))
	if err != nil {
		t.Fatal(err)
	}
	for i := uint64(1); i <= 120; i++ {
		if err := log.StoreLogs(s.entries(i, i)); err != nil {
			t.Fatal(err)
		}
	}
	err = errors.Join(log.DeleteRange(111, 120), log.StoreLogs(s.entries(111, 118)), log.StoreLogs(s.entries(119, 119)),
		log.StoreLogs(s.entries(120, 120)), log.Close())
	if err != nil {
		t.Fatal(err)
	}
	if found := s.find(); found != nil {
		t.Errorf("FindDamage returned %v for undamaged stores", found)
	}
	path := s.file(logDir, "*.wal")
	whole, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	storagetest.Change(t, path, storagetest.Zero(512, 1024))
	if found := s.find(); found == nil || !strings.Contains(found.Error(), "others follow") {
		t.Errorf("FindDamage returned %v for a lost sector", found)
	}
	storagetest.Change(t, path, func([]byte) []byte { return whole })
	s.write(func(log *Log) { _ = log.StoreLogs(s.entries(121, 140)) })
	if found := s.find(); found != nil {
		t.Errorf("FindDamage returned %v after this version has written entries", found)
	}
}

// unreadableFiles is a file system in which reading fails with an error.
type unreadableFiles struct {
	types.VFS
	why error
}

func (u unreadableFiles) OpenReader(string, string) (types.ReadableFile, error) { return u, nil }
func (u unreadableFiles) ReadAt([]byte, int64) (int, error)                     { return 0, u.why }
func (u unreadableFiles) Close() error                                          { return nil }

func (s *testStores) findWith(files types.VFS) (*damage.Error, error) {
	o := s.options()
	o.WrapFiles = func(types.VFS) types.VFS { return files }
	return FindDamage(s.dir, o)
}

// TestUnreadableFiles: a sector that the disk cannot read counts as damage. Other read errors do not, and must be returned as
// such.
func TestUnreadableFiles(t *testing.T) {
	s := newTestStores(t, WAL, 10)
	found, err := s.findWith(unreadableFiles{why: syscall.EIO})
	if found == nil || err != nil || !strings.Contains(found.Error(), syscall.EIO.Error()) {
		t.Errorf("with EIO: found %v, %v, want damage", found, err)
	}
	found, err = s.findWith(unreadableFiles{why: syscall.EACCES})
	if found != nil || !errors.Is(err, syscall.EACCES) {
		t.Errorf("with EACCES: found %v, %v, want the error", found, err)
	}
}

// TestDamageOrAllEntries damages a random file of a log 50 times. Each time, FindDamage must find the damage, or the log must
// still have every entry.
func TestDamageOrAllEntries(t *testing.T) {
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	rnd := rand.New(rand.NewPCG(seed, 0))
	whole := newTestStores(t, WAL, 150)
	noticed := 0
	for range 50 {
		if whole.findsDamage(t, uint8(rnd.Uint32()), rnd.Uint32(), uint8(rnd.Uint32())) {
			noticed++
		}
	}
	t.Logf("FindDamage found the damage in %d of 50 cases", noticed)
}

// FuzzDamagedLog is like TestDamageOrAllEntries, but the fuzzer chooses the damage.
func FuzzDamagedLog(f *testing.F) {
	whole := newTestStores(f, WAL, 150)
	for i := range uint8(10) {
		f.Add(i, uint32(i)*400, i)
	}
	f.Fuzz(func(t *testing.T, file uint8, at uint32, how uint8) { whole.findsDamage(t, file, at, how) })
}

// findsDamage damages a file in a copy of the log, and reports whether FindDamage finds that. If not, it checks that the log has
// every entry.
func (s *testStores) findsDamage(t *testing.T, file uint8, at uint32, how uint8) bool {
	t.Helper()
	dir, err := os.MkdirTemp("", "damaged")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = os.RemoveAll(dir) }()
	c := &testStores{t: t, dir: dir, kind: s.kind, last: s.last}
	if err := os.CopyFS(c.dir, os.DirFS(s.dir)); err != nil {
		t.Fatal(err)
	}
	files, err := filepath.Glob(filepath.Join(dir, logDir, "*"))
	if err != nil {
		t.Fatal(err)
	}
	path := files[int(file)%len(files)]
	storagetest.Change(t, path, func(b []byte) []byte { return storagetest.Damage(b, int(at)%len(b), how) })
	if c.find() != nil {
		return true
	}
	log, err := c.open()
	if err != nil {
		t.Fatalf("%d %d %d, %s: FindDamage found nothing, but the log cannot be opened: %v", file, at, how, path, err)
	}
	defer func() { _ = log.Close() }()
	for i := uint64(1); i <= c.last; i++ {
		var l raft.Log
		if err := log.GetLog(i, &l); err != nil || !bytes.Equal(l.Data, c.entries(i, i)[0].Data) {
			t.Fatalf("%d %d %d, %s: FindDamage found nothing, but entry %d is %v, %v", file, at, how, path, i, l, err)
		}
	}
	return false
}
