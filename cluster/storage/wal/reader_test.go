package wal

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/storage/storagetest"
)

// writeLog writes a log of one segment, with a batch for each of the values. It returns the path of the segment.
func writeLog(t *testing.T, values ...[]byte) string {
	t.Helper()
	dir := t.TempDir()
	options := testOptions(t, nil)
	options.SegmentBytes = func() int64 { return 1 << 20 }
	log, err := Open(dir, options)
	if err != nil {
		t.Fatal(err)
	}
	for i, value := range values {
		if err := log.StoreLog(&raft.Log{Index: uint64(i + 1), Term: 1, Data: storagetest.Entry(value)}); err != nil {
			t.Fatal(err)
		}
	}
	if err := log.Close(); err != nil {
		t.Fatal(err)
	}
	files, err := filepath.Glob(filepath.Join(dir, "*.wal"))
	if err != nil || len(files) != 1 {
		t.Fatal(files, err)
	}
	return files[0]
}

// writeSegment is writeLog that returns the segment's bytes and marks.
func writeSegment(t *testing.T, values ...[]byte) ([]byte, commitMarks) {
	t.Helper()
	path := writeLog(t, values...)
	segment, readErr := os.ReadFile(path)
	list, listErr := readList(filepath.Dir(path))
	if err := errors.Join(readErr, listErr); err != nil {
		t.Fatal(err)
	}
	return segment, newCommitMarks(list.marksKey, filepath.Base(path))
}

// expectEntries checks the indexes of the entries that are found in the first segment of a log.
func expectEntries(t *testing.T, segment io.ReaderAt, marks commitMarks, want ...uint64) {
	t.Helper()
	s := &readerSegment{base: 1}
	err := s.findEntries(segment, marks)
	var found []uint64
	for i, offset := range s.offsets {
		if offset != 0 {
			found = append(found, s.base+uint64(i))
		}
	}
	if err != nil || !slices.Equal(found, want) {
		t.Errorf("with marks %x: found the entries %v, %v, want %v", marks, found, err, want)
	}
}

// TestReaderIgnoresForgedBatches: the value of entry 2 looks like batches with entry 2, and the real batch is damaged. The reader
// must not take the value for the entry, with or without marks.
func TestReaderIgnoresForgedBatches(t *testing.T) {
	frame := []byte{entryFrame, 0, 0, 0, 8, 0, 0, 0, 2, 1, 0, 0, 0, 0, 0, 0} // index 2, term 1
	batch := slices.Concat([]byte{commitFrame, 0, 0, 0, 0, 0, 0, 0}, frame, []byte{commitFrame, 0, 0, 0})
	batch = binary.LittleEndian.AppendUint32(batch, crc32.Checksum(frame, castagnoli()))
	needle := []byte("damage this")
	forged := slices.Concat(needle, bytes.Repeat(append(batch, 0xFF), frameHeader), make([]byte, 8)) // at every alignment
	segment, marks := writeSegment(t, make([]byte, 60), forged, make([]byte, 60))
	segment[bytes.Index(segment, needle)] ^= 1
	expectEntries(t, bytes.NewReader(segment), marks, 1, 3)
	expectEntries(t, bytes.NewReader(segment), 0, 1)
}

// TestReaderPassesManyFrames: the value of the damaged entry 2 looks like a long row of frames. The work of trying them must not make
// the reader give up before entry 3.
func TestReaderPassesManyFrames(t *testing.T) {
	frames := append(bytes.Repeat([]byte{entryFrame, 0, 0, 0, 0, 0, 0, 0}, 4000), 0xFF)
	needle := []byte("damage this")
	segment, marks := writeSegment(t, make([]byte, 60), slices.Concat(needle, bytes.Repeat(frames, frameHeader)), make([]byte, 60))
	segment[bytes.Index(segment, needle)] ^= 1
	expectEntries(t, bytes.NewReader(segment), marks, 1, 3)
}

// TestReaderPassesMisplacedBatch: the disk has written batch 4 over batch 2 as well. The reader must still find entry 3. Its caller
// notices that what is in the place of entry 2 has another index.
func TestReaderPassesMisplacedBatch(t *testing.T) {
	segment, marks := writeSegment(t, make([]byte, 60), make([]byte, 60), make([]byte, 60), make([]byte, 60))
	end, _ := readEnd(bytes.NewReader(segment))
	copy(segment[end.lastBatch-2*(end.offset-end.lastBatch):], segment[end.lastBatch:end.offset])
	expectEntries(t, bytes.NewReader(segment), marks, 1, 2, 3, 4)
}

// badSector is a file of which one sector cannot be read.
type badSector struct {
	*bytes.Reader
	offset int64
}

func (b badSector) ReadAt(p []byte, offset int64) (int, error) {
	if offset >= b.offset+sectorSize || offset+int64(len(p)) <= b.offset {
		return b.Reader.ReadAt(p, offset)
	}
	n, _ := b.Reader.ReadAt(p[:max(0, b.offset-offset)], offset)
	return n, syscall.EIO
}

// TestReaderPassesBadSector: a sector in the middle of entry 2 cannot be read. The reader must find the other entries.
func TestReaderPassesBadSector(t *testing.T) {
	segment, marks := writeSegment(t, storagetest.Pattern(1, 60), storagetest.Pattern(2, 3*sectorSize), storagetest.Pattern(3, 60))
	expectEntries(t, badSectorsAsZeros{badSector{bytes.NewReader(segment), sectorSize}}, marks, 1, 3)
}

func TestLink(t *testing.T) {
	from, to := filepath.Dir(writeLog(t, []byte("a"), []byte("b"))), t.TempDir()
	if err := Link(from, to, 1, 2); err != nil {
		t.Fatal(err)
	}
	if segments, err := filepath.Glob(filepath.Join(to, "*.wal")); len(segments) == 0 {
		t.Errorf("no segment was linked (%v)", err)
	}
	if err := Link(t.TempDir(), to, 1, 2); err == nil {
		t.Error("a log without the entries gave no error")
	}
}
