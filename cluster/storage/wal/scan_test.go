package wal

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/storage/storagetest"
)

// forgedBatches returns data that contains complete batches at every possible alignment. A client could write such data to make
// an incomplete write look like damage.
func forgedBatches() []byte {
	entry := append([]byte{entryFrame, 0, 0, 0, 16, 0, 0, 0}, make([]byte, 16)...)
	batch := append([]byte{commitFrame, 0, 0, 0, 1, 2, 3, 4}, entry...)
	batch = binary.LittleEndian.AppendUint32(append(batch, commitFrame, 0, 0, 0), crc32.Checksum(entry, castagnoli()))
	var all []byte
	for range frameHeader {
		all = append(append(all, batch...), 0xFF) // the extra byte changes the alignment of the next batch
	}
	return all
}

// TestForgedBatch: the last batch was written incompletely, and one of its entries contains forged batches. Check must use the
// marks in the log to recognise that these are data, and report no damage.
func TestForgedBatch(t *testing.T) {
	needle := bytes.Repeat([]byte{0xEE}, 1000)
	path := writeLog(t, make([]byte, 60), make([]byte, 60), make([]byte, 60), append(needle, forgedBatches()...))
	// Zeros replace the beginning of the batch, up to the end of its first sector.
	storagetest.Change(t, path, func(b []byte) []byte {
		at := bytes.Index(b, needle) - 13 // this skips the frame header, index, term, type and length
		end := endOf(t, b[:at])
		clear(b[end:sectorSize])
		return b
	})
	found, err := Check(filepath.Dir(path), testOptions(t, nil))
	if err != nil || found.Last != 3 {
		t.Errorf("Check found the last entry %d, %v, want 3 and no damage", found.Last, err)
	}
	// Without marks, as in segments of older versions, forged batches cannot be distinguished from real ones.
	storagetest.Change(t, path, func(b []byte) []byte {
		end, _ := readEnd(bytes.NewReader(b))
		tail, err := readTail(bytes.NewReader(b), 0, end)
		if err != nil || tail.damage() == "" {
			t.Errorf("without marks, the forged batches must look like damage (error %v)", err)
		}
		return b
	})
}

func endOf(t *testing.T, b []byte) int64 {
	t.Helper()
	end, err := readEnd(bytes.NewReader(b))
	if err != nil || end.offset == 0 {
		t.Fatal(end, err)
	}
	return end.offset
}

// FuzzTail: whatever a segment contains, reading its end must not fail or panic.
func FuzzTail(f *testing.F) {
	dir := f.TempDir()
	log := openCrashed(f, dir, nil)
	for i := uint64(1); i <= 60; i++ {
		data := storagetest.Entry(storagetest.Pattern(i, 50+int(i*7%150)))
		if err := log.StoreLog(&raft.Log{Index: i, Term: 1, Data: data}); err != nil {
			f.Fatal(err)
		}
	}
	if err := log.Close(); err != nil {
		f.Fatal(err)
	}
	files, err := filepath.Glob(filepath.Join(dir, "*.wal"))
	if err != nil {
		f.Fatal(err)
	}
	for i, path := range files {
		b, err := os.ReadFile(path)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(b, uint64(i))
		f.Add(storagetest.Damage(b, 1000, 0), uint64(0))
	}
	f.Fuzz(func(t *testing.T, b []byte, marks uint64) {
		end, err := readEnd(bytes.NewReader(b))
		if err != nil || end.offset > int64(len(b)) {
			t.Fatalf("readEnd returned %+v for %d bytes, %v", end, len(b), err)
		}
		tail, err := readTail(bytes.NewReader(b), commitMarks(marks), end)
		if err != nil {
			t.Fatal(err)
		}
		tail.damage()
	})
}
