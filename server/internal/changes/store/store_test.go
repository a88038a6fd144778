package store

import (
	"bytes"
	"io/fs"
	"log/slog"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/redraftdb/redraft/cluster/fileutil"
	"github.com/redraftdb/redraft/fsm/changefeed"
)

// testFeed returns the bytes of a feed, and the offsets between its records.
func testFeed(rnd *rand.Rand, records int) (feed []byte, offsets []uint64) {
	var w changefeed.Writer
	for range records {
		offsets = append(offsets, w.End())
		w.Write(&changefeed.Record{Kind: changefeed.Write, Key: bytes.Repeat([]byte{byte(rnd.Int())}, rnd.IntN(1<<rnd.IntN(16)))})
	}
	return w.Frames, append(offsets, w.End())
}

func quiet() *slog.Logger { return slog.New(slog.DiscardHandler) }

func openQuietly(dir string) *Store {
	return open(fileutil.Disk{}, dir, quiet(), func(int64) bool { return true })
}

func filesIn(dir string) []string {
	files, _ := filepath.Glob(filepath.Join(dir, "*"))
	return files
}

// damage deletes, shortens, extends or changes a file.
func damage(t *testing.T, rnd *rand.Rand, path string) {
	b, err := os.ReadFile(path)
	how := rnd.IntN(4)
	switch {
	case err != nil:
	case how == 0 || len(b) == 0:
		err = os.Remove(path)
	case how == 1:
		err = os.Truncate(path, int64(rnd.IntN(2*len(b))))
	default:
		b[rnd.IntN(len(b))]++
		err = os.WriteFile(path, b, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// readAll compares all that a store has with the feed, and fills its gaps. It returns how many bytes that took.
func readAll(t *testing.T, s *Store, feed []byte) (filled int) {
	buf := make([]byte, changefeed.MaxFrame)
	for at := uint64(0); at < uint64(len(feed)); {
		frames, err := s.Read(at, buf)
		if err != nil || !bytes.HasPrefix(feed[at:], frames) {
			t.Fatalf("wrong frames at offset %d: %v", at, err)
		}
		if len(frames) == 0 {
			if from, _ := s.Gap(0); from != at {
				t.Fatalf("offset %d is missing, and the first gap is at %d", at, from)
			}
			frames = changefeed.Intact(at, feed[at:min(len(feed), int(at)+changefeed.MaxFrame)])
			filled += len(frames)
			if !s.Fill(at, frames) || filled > 10*len(feed) {
				t.Fatalf("cannot fill the gap at %d", at)
			}
			continue
		}
		at += uint64(len(frames))
	}
	return filled
}

// TestRandomHistories: whatever was repeated, left out, lost in a crash or damaged, a store returns only the right bytes, and can be completed.
func TestRandomHistories(t *testing.T) {
	t.Parallel()
	for seed := range uint64(30) {
		rnd, dir := rand.New(rand.NewPCG(seed, 0)), t.TempDir()
		feed, offsets := testFeed(rnd, 200)
		s := openQuietly(dir)
		for range 20 {
			first := rnd.IntN(200)
			for i := first; i < min(200, first+rnd.IntN(200)); i++ {
				s.Append(offsets[i/20*20], offsets[i], feed[offsets[i]:offsets[i+1]])
			}
			if files := filesIn(dir); len(files) > 0 && rnd.IntN(3) == 0 {
				damage(t, rnd, files[rnd.IntN(len(files))])
			}
			if rnd.IntN(3) == 0 {
				s = openQuietly(dir)
			}
		}
		_, _ = s.takeUnsynced()
		readAll(t, s, feed)
		s = openQuietly(dir)
		if readAll(t, s, feed) > 0 || s.Lacks(0, uint64(len(feed))) > 0 {
			t.Fatalf("seed %d: a store that was complete has gaps after a restart", seed)
		}
	}
}

func TestWrongOffsetDestroysNothing(t *testing.T) {
	t.Parallel()
	feed, _ := testFeed(rand.New(rand.NewPCG(1, 0)), 10)
	s := openQuietly(t.TempDir())
	s.Fill(0, feed)
	if frames, err := s.Read(3, make([]byte, changefeed.MaxFrame)); len(frames) > 0 || err != nil || readAll(t, s, feed) > 0 {
		t.Errorf("Read within a frame returns %d bytes and %v, or has cut the file", len(frames), err)
	}
}

func TestFailedWriteIsRepeated(t *testing.T) {
	t.Parallel()
	feed, offsets := testFeed(rand.New(rand.NewPCG(1, 0)), 10)
	dir := filepath.Join(t.TempDir(), "store")
	s := openQuietly(dir)
	if err := os.WriteFile(dir, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	s.Append(0, 0, feed[:offsets[5]])
	if s.Sync() == nil {
		t.Error("Sync hides the error")
	}
	if err := os.Remove(dir); err != nil {
		t.Fatal(err)
	}
	s.Append(0, offsets[5], feed[offsets[5]:])
	if s.Sync() != nil || readAll(t, openQuietly(dir), feed) > 0 {
		t.Error("the files lack a part")
	}
}

func TestFeedOfAnotherClusterIsDeleted(t *testing.T) {
	t.Parallel()
	feed, _ := testFeed(rand.New(rand.NewPCG(1, 0)), 10)
	dir := t.TempDir()
	OpenDir(fileutil.Disk{}, dir, "old", quiet()).Of(2).Fill(0, feed)
	if readAll(t, OpenDir(fileutil.Disk{}, dir, "old", quiet()).Find(2), feed) > 0 {
		t.Error("the same cluster has lost its feed")
	}
	if OpenDir(fileutil.Disk{}, dir, "new", quiet()).Find(2) != nil || len(filesIn(dir)) > 0 {
		t.Errorf("the new cluster has %v", filesIn(dir))
	}
}

// syncCounter is the system's FS. It counts the syncs.
type syncCounter struct {
	fileutil.Disk
	syncs int
}

func (c *syncCounter) Sync(name string) error {
	c.syncs++
	return c.Disk.Sync(name)
}

// Append runs while entries are applied, so it must not wait for the disk.
func TestAppendDoesNotSync(t *testing.T) {
	files, dir := new(syncCounter), filepath.Join(t.TempDir(), "changes", "0-cluster")
	s := open(fileutil.NewDisk(files), dir, quiet(), func(int64) bool { return true })
	feed, offsets := testFeed(rand.New(rand.NewPCG(1, 1)), 2)
	s.Append(0, 0, feed[:offsets[1]])
	s.Append(offsets[1], offsets[1], feed[offsets[1]:]) // a new segment
	if len(filesIn(dir)) == 0 || files.syncs > 0 {
		t.Errorf("%d files and %d syncs, want files and no syncs", len(filesIn(dir)), files.syncs)
	}
}

// A faultyDisk is the system's FS, with operations that fail on request. Like Linux, it never again writes the bytes of a failed sync,
// unless they are overwritten.
type faultyDisk struct {
	fileutil.Disk
	failWrites, failSyncs bool

	dirty, durable map[int64]byte // the bytes of the only file, by position
}

func newFaultyDisk() *faultyDisk {
	return &faultyDisk{dirty: map[int64]byte{}, durable: map[int64]byte{}}
}

func (d *faultyDisk) open(dir string) *Store {
	return open(fileutil.NewDisk(d), dir, quiet(), func(int64) bool { return true })
}

type faultyFile struct {
	fileutil.File
	disk *faultyDisk
}

func (d *faultyDisk) OpenFile(name string, flag int, perm fs.FileMode) (fileutil.File, error) {
	f, err := d.Disk.OpenFile(name, flag, perm)
	return faultyFile{f, d}, err
}

func (f faultyFile) WriteAt(b []byte, at int64) (int, error) {
	if f.disk.failWrites {
		return 0, syscall.EIO
	}
	for i, c := range b {
		f.disk.dirty[at+int64(i)] = c
	}
	return f.File.WriteAt(b, at)
}

func (d *faultyDisk) Sync(name string) error {
	if filepath.Ext(name) != suffix {
		return nil
	}
	defer clear(d.dirty)
	if d.failSyncs {
		return syscall.EIO
	}
	maps.Copy(d.durable, d.dirty)
	return nil
}

// TestSyncSucceedsOnlyWhenFramesAreDurable: the caller deletes the log after a successful Sync.
func TestSyncSucceedsOnlyWhenFramesAreDurable(t *testing.T) {
	t.Parallel()
	feed, _ := testFeed(rand.New(rand.NewPCG(1, 0)), 3)
	for _, c := range []struct{ failWrites, failSyncs, restart bool }{{true, false, false}, {false, true, false}, {false, true, true}} {
		disk, dir := newFaultyDisk(), t.TempDir()
		disk.failWrites, disk.failSyncs = c.failWrites, c.failSyncs
		s := disk.open(dir)
		s.Append(0, 0, feed)
		if s.Sync() == nil {
			t.Errorf("%+v: Sync hides the error", c)
		}
		disk.failWrites, disk.failSyncs = false, false
		if c.restart {
			clear(disk.dirty) // the process was killed immediately after the failure
			s = disk.open(dir)
			s.Append(0, 0, feed)
		}
		if err := s.Sync(); err != nil || len(disk.durable) != len(feed) {
			t.Errorf("%+v: Sync returns %v, and %d of %d bytes are durable", c, err, len(disk.durable), len(feed))
		}
	}
}

// TestSyncGivesUp: a feed that cannot be stored must not keep the log from being compacted for ever.
func TestSyncGivesUp(t *testing.T) {
	t.Parallel()
	full := open(fileutil.Disk{}, t.TempDir(), quiet(), func(int64) bool { return false })
	full.Append(0, 0, []byte("frames"))
	if err := full.Sync(); err != nil {
		t.Errorf("with a full disk, Sync returns %v", err)
	}
	disk := newFaultyDisk()
	disk.failWrites = true
	broken := disk.open(t.TempDir())
	broken.Append(0, 0, make([]byte, maxTail+1))
	broken.Append(0, maxTail+1, []byte("frames"))
	if err := broken.Sync(); err != nil {
		t.Errorf("after frames were dropped, Sync returns %v", err)
	}
}

// TestDropFromWhileWritesFail: the frames of a script that is rolled back disappear, and the earlier ones stay.
func TestDropFromWhileWritesFail(t *testing.T) {
	t.Parallel()
	feed, offsets := testFeed(rand.New(rand.NewPCG(1, 0)), 3)
	disk, dir := newFaultyDisk(), t.TempDir()
	s := disk.open(dir)
	disk.failWrites = true
	s.Append(0, 0, feed)
	s.DropFrom(offsets[1])
	s.Append(0, offsets[1], feed[offsets[1]:offsets[2]])
	disk.failWrites = false
	if err := s.Sync(); err != nil || len(disk.durable) != int(offsets[2]) {
		t.Errorf("Sync returns %v, and %d bytes are durable instead of %d", err, len(disk.durable), offsets[2])
	}
}
