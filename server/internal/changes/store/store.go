// Package store keeps the change feeds of groups in files.
//
// A feed consists of the same bytes on all nodes (package changefeed), so a Store is a set of byte ranges of the feed. It keeps no state
// besides its files, each of which is named for its first offset. Frames that it already has are ignored, whether the machine repeats them
// after a restart or another node sends them. Damaged data is truncated. That leaves a gap, as a snapshot from the leader does, and the
// caller fills gaps from other nodes. So no failure of a Store stops the node. There may be no other node, so Sync
// reports a failure, and the caller keeps the log from which a restart produces the frames again.
package store

import (
	"cmp"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/cluster/fileutil"
	"github.com/redraftdb/redraft/fsm/changefeed"
)

const (
	tailBytes = 256 << 10 // bytes of the newest frames that are buffered in memory
	maxTail   = 8 << 20   // bytes that are buffered while they cannot be written; beyond that they are dropped
	fileBytes = 16 << 20  // size at which a new file is started
)

// A Store holds what this node keeps of the feed of one group. Any goroutine may use it. Readers do not hold its lock while they read
// files.
type Store struct {
	disk     fileutil.Disk
	dir      string
	log      *slog.Logger
	hasRoom  func(bytes int64) bool
	warnedAt atomic.Int64  // Unix time
	givenUp  atomic.Uint64 // see GiveUp
	syncing  sync.Mutex    // held by Sync

	mu       sync.Mutex
	files    []*file // ordered, and without overlap
	tail     []byte  // the newest frames
	tailAt   uint64
	segment  uint64 // the tail's segment; see changefeed.Sink
	modified time.Time

	dropping    bool // frames were dropped because they could not be written, and no write has succeeded since
	dirUnsynced bool // the directory has to be synced even if no file has
}

// open lists the files of a directory, which need not exist.
func open(disk fileutil.Disk, dir string, log *slog.Logger, hasRoom func(int64) bool) *Store {
	s := &Store{disk: disk, dir: dir, log: log, hasRoom: hasRoom}
	entries, err := os.ReadDir(dir)
	if !errors.Is(err, fs.ErrNotExist) {
		s.warn(err)
	}
	for _, e := range entries {
		start, ok := parseName(e.Name())
		info, err := e.Info()
		if !ok || err != nil {
			continue
		}
		if n := len(s.files); n > 0 {
			s.files[n-1].end = min(s.files[n-1].end, start)
		}
		s.files = append(s.files, s.newFile(start, start+uint64(info.Size())))
		s.modified = slices.MaxFunc([]time.Time{s.modified, info.ModTime()}, time.Time.Compare)
	}
	s.modified = slices.MinFunc([]time.Time{s.modified, time.Now()}, time.Time.Compare)
	s.files = slices.DeleteFunc(s.files, s.removeIfEmpty)
	return s
}

// warn logs an error, at most once a minute.
func (s *Store) warn(err error) {
	if err != nil && time.Now().Unix()-s.warnedAt.Load() >= 60 {
		s.warnedAt.Store(time.Now().Unix())
		s.log.Warn("this node lacks a part of the change feed, and gets it from other nodes if they have it", "error", err)
	}
}

// Append stores frames from the machine, as described at changefeed.Sink.
func (s *Store) Append(segment, offset uint64, frames []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	// The tail is flushed first, so that a consumer that keeps up finds the new frames in memory. Sync reports a lasting failure.
	if segment != s.segment || offset != s.tailEnd() || len(s.tail)/tailBytes != (len(s.tail)+len(frames))/tailBytes {
		_ = s.flush()
	}
	if offset != s.tailEnd() || len(s.tail) > maxTail {
		s.dropping = s.dropping || len(s.tail) > 0
		s.tailAt = offset
		s.tail = nil
	}
	s.segment = segment
	s.tail = append(s.tail, frames...)
}

func (s *Store) tailEnd() uint64 { return s.tailAt + uint64(len(s.tail)) }

// flush moves the tail to the files. If that fails, the tail stays for the next attempt. The caller holds mu.
func (s *Store) flush() error {
	s.dropOtherHistory()
	err := s.put(s.segment, s.tailAt, s.tail)
	s.warn(err)
	if err == nil {
		s.tailAt = s.tailEnd()
		s.tail = s.tail[:0]
		s.dropping = false
	}
	return err
}

// dropOtherHistory truncates the files at the start of the tail, if their contents contradict the tail. That happens when the disks were
// rolled back, and these files are more recent than the log with which the cluster continued. The caller holds mu.
func (s *Store) dropOtherHistory() {
	later := s.files[max(0, s.after(s.tailAt)-1):]
	contradicts := func(f *file) bool {
		from := max(f.start, s.tailAt)
		return from < min(f.end, s.tailEnd()) && f.differs(from, s.tail[from-s.tailAt:])
	}
	if !slices.ContainsFunc(later, contradicts) {
		return
	}
	for _, f := range slices.Clone(later) {
		s.cut(f, max(f.start, s.tailAt))
		f.checked = false // it may end within a frame now
	}
}

// DropFrom discards the frames at and after offset. If that cannot be made durable now, the next Sync tries again.
func (s *Store) DropFrom(offset uint64) {
	s.truncate(offset)
	_ = s.Sync()
}

func (s *Store) truncate(offset uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.tail = s.tail[:min(s.tailEnd(), max(s.tailAt, offset))-s.tailAt]
	s.dirUnsynced = true // for the files that are deleted
	for _, f := range s.files {
		if f.end > offset {
			f.end = max(f.start, offset)
			f.checked = false
			f.unsynced = min(f.unsynced, f.end)
			s.warn(s.disk.Truncate(f.path, int64(f.end-f.start)))
		}
	}
	s.files = slices.DeleteFunc(s.files, s.removeIfEmpty)
}

// Fill stores intact frames from another node, and reports whether it succeeded.
func (s *Store) Fill(offset uint64, frames []byte) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	err := s.put(0, offset, frames)
	s.warn(err)
	return err == nil
}

// after returns the index of the first file that begins after an offset. The caller holds mu.
func (s *Store) after(offset uint64) int {
	i, _ := slices.BinarySearchFunc(s.files, offset+1, func(f *file, at uint64) int { return cmp.Compare(f.start, at) })
	return i
}

// put writes the frames that no file has yet. It never extends a file that starts before segment, so that Trim can delete that file.
func (s *Store) put(segment, offset uint64, frames []byte) error {
	for len(frames) > 0 {
		i, n := s.after(offset), uint64(len(frames))
		if i < len(s.files) {
			n = min(n, s.files[i].start-offset)
		}
		var f *file // the file that contains the offset, or ends there
		if i > 0 && s.files[i-1].end >= offset {
			f = s.files[i-1]
		}
		switch {
		case f != nil && !f.checked: // a crash may have left anything at its end
			end, err := f.intactUpTo(f.end)
			if err != nil {
				return err
			}
			s.cut(f, end)
			continue
		case f != nil && f.end > offset:
			n = min(n, f.end-offset)
			f.doubtful = true // an earlier process may have failed to sync these frames
		case !s.hasRoom(int64(n)):
			return errNoRoom
		default:
			if f == nil || f.start < segment || f.end-f.start >= fileBytes {
				f = s.newFile(offset, offset)
				s.files = slices.Insert(s.files, i, f)
				f.checked = true
			}
			if err := f.append(frames[:n]); err != nil {
				s.files = slices.DeleteFunc(s.files, s.removeIfEmpty)
				return err
			}
		}
		f.unsynced = min(f.unsynced, offset)
		s.modified = time.Now()
		offset += n
		frames = frames[n:]
	}
	return nil
}

// cut truncates f at newEnd, an offset in the feed, and marks f as checked. So the frames before newEnd must be intact. The caller holds
// mu.
func (s *Store) cut(f *file, newEnd uint64) {
	f.checked = true
	if newEnd < f.end && slices.Contains(s.files, f) {
		s.warn(errors.Join(&fs.PathError{Op: "read", Path: f.path, Err: errDamaged}, s.disk.Truncate(f.path, int64(newEnd-f.start))))
		f.end = newEnd
		s.files = slices.DeleteFunc(s.files, s.removeIfEmpty)
	}
}

func (s *Store) removeIfEmpty(f *file) bool {
	if f.start == f.end {
		s.warn(f.remove())
	}
	return f.start == f.end
}

// Read returns intact frames from an offset on, or none if the store lacks them. It reads them into buf, which must have room for
// changefeed.MaxFrame bytes unless a frame is known to end exactly at the end of buf. An error means that the frames may exist, but cannot
// be read.
func (s *Store) Read(offset uint64, buf []byte) ([]byte, error) {
	f, end, n := s.locate(offset, buf)
	if f == nil {
		return changefeed.Intact(offset, buf[:n]), nil
	}
	frames, err := f.read(offset, end, buf)
	if err != nil || len(frames) > 0 {
		return frames, err
	}
	return nil, s.check(f, end) // the file is damaged, or no frame begins at the offset
}

// IsWithinFrame reports whether the store has intact frames around an offset, none of which begins there. buf is as for Read.
func (s *Store) IsWithinFrame(offset uint64, buf []byte) bool {
	has := func() bool { return s.Lacks(offset, offset+1) == 0 }
	if !has() {
		return false
	}
	frames, err := s.Read(offset, buf) // Read cuts off damaged data, so call has again
	return len(frames) == 0 && err == nil && has()
}

// locate returns the file that has an offset, and how far to read it. If the tail has the offset, locate copies n bytes to buf instead.
func (s *Store) locate(offset uint64, buf []byte) (f *file, end uint64, n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.tailAt <= offset && offset < s.tailEnd() {
		return nil, 0, copy(buf, s.tail[offset-s.tailAt:])
	}
	if i := s.after(offset) - 1; i >= 0 && offset < s.files[i].end {
		if offset < s.tailAt && len(s.tail) > 0 { // dropOtherHistory has not yet compared the rest of the file with the tail
			return s.files[i], min(s.files[i].end, s.tailAt), 0
		}
		return s.files[i], s.files[i].end, 0
	}
	return nil, 0, 0
}

// check reads a file up to end, and cuts it where it is damaged.
func (s *Store) check(f *file, end uint64) error {
	intact, err := f.intactUpTo(end)
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	f.checked = f.checked || end >= f.end
	if intact < end {
		s.cut(f, intact)
	}
	return nil
}

// Gap returns the first missing range at or after offset. gapEnd is math.MaxUint64 if the store has nothing after gapStart.
func (s *Store) Gap(offset uint64) (gapStart, gapEnd uint64) {
	gapStart, gapEnd, unchecked := s.gap(offset)
	for unchecked != nil && s.check(unchecked, gapStart) == nil { // an unchecked file may end within a frame
		gapStart, gapEnd, unchecked = s.gap(offset)
	}
	return gapStart, gapEnd
}

// GiveUp notes that no node can fill the gap before an offset. It affects only Wanted, and is forgotten at a restart.
func (s *Store) GiveUp(offset uint64) { s.givenUp.Store(offset) }

// Wanted returns the offset from which gaps are worth filling, given the start of the feed.
func (s *Store) Wanted(start uint64) uint64 { return max(start, s.givenUp.Load()) }

// Lacks returns how many bytes of a range are known to be missing. It does not read any file.
func (s *Store) Lacks(start, end uint64) (bytes int64) {
	for start < end {
		from, to, _ := s.gap(start)
		bytes += int64(min(to, end) - min(from, end))
		start = to
	}
	return bytes
}

// gap is like Gap, but does not read any file. It also returns the file that ends at gapStart, if that file was never checked.
func (s *Store) gap(offset uint64) (gapStart, gapEnd uint64, unchecked *file) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for gapStart = offset; ; {
		i := s.after(gapStart)
		switch {
		case s.tailAt <= gapStart && gapStart < s.tailEnd():
			gapStart, unchecked = s.tailEnd(), nil
		case i > 0 && gapStart < s.files[i-1].end:
			gapStart, unchecked = s.files[i-1].end, nil
			if !s.files[i-1].checked {
				unchecked = s.files[i-1]
			}
		default:
			gapEnd = ^uint64(0)
			if i < len(s.files) {
				gapEnd = s.files[i].start
			}
			if gapStart < s.tailAt && len(s.tail) > 0 {
				gapEnd = min(gapEnd, s.tailAt)
			}
			return gapStart, gapEnd, unchecked
		}
	}
}

// Trim deletes the files that end at or before offset.
func (s *Store) Trim(offset uint64) {
	for s.trimFirst(offset) {
	}
}

func (s *Store) trimFirst(offset uint64) (trimmed bool) {
	s.mu.Lock()
	if s.tailEnd() <= offset {
		s.tailAt = s.tailEnd()
		s.tail = nil
	}
	trimmed = len(s.files) > 0 && s.files[0].end <= offset
	if trimmed {
		if held, err := os.Open(s.files[0].path); err == nil { // hold it open, so that its blocks are freed after mu is released
			defer func() { _ = held.Close() }()
		}
		s.warn(s.files[0].remove())
		s.files = s.files[1:]
		if len(s.files) == 0 {
			_ = s.disk.Remove(s.dir) // fails harmlessly if the directory contains other files
		}
	}
	s.mu.Unlock()
	return trimmed
}

// Usage returns the size of the files, and when one was last written.
func (s *Store) Usage() (bytes int64, modified time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, f := range s.files {
		bytes += int64(f.end - f.start)
	}
	return bytes, s.modified
}
