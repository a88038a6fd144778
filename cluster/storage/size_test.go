package storage

import (
	"testing"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/storage/storagetest"
	"github.com/redraftdb/redraft/cluster/storage/wal"
)

func TestSegmentBytes(t *testing.T) {
	for _, c := range []struct{ limit, total, want int64 }{
		{0, 0, wal.MaxSegment},
		{0, 1 << 40, wal.MaxSegment},
		{64 << 20, 1 << 40, 8 << 20},
		{0, 128 << 20, 4 << 20},
		{64 << 20, 128 << 20, 4 << 20},
		{8 << 20, 1 << 40, minSegment},
		{1 << 40, 1 << 20, minSegment},
	} {
		if got := SegmentBytes(c.limit, c.total); got != c.want {
			t.Errorf("SegmentBytes(%d, %d) = %d, want %d", c.limit, c.total, got, c.want)
		}
	}
}

func TestFirstSegmentToKeep(t *testing.T) {
	log := []wal.Segment{{First: 1, Bytes: 10}, {First: 101, Bytes: 20}, {First: 201, Bytes: 10}, {First: 301, Bytes: 10}}
	for _, c := range []struct {
		bytes    int64
		snapshot uint64
		want     uint64 // 0 means that all segments are kept
	}{
		{50, 400, 0},
		{49, 400, 101},
		{40, 400, 101},
		{39, 400, 201},
		{19, 400, 301},
		{0, 400, 301}, // the last segment is still being written
		{0, 300, 301},
		{0, 299, 201}, // the snapshot lacks entry 300
		{0, 150, 101},
		{0, 99, 0},
		{0, 0, 0},
	} {
		if got := firstSegmentToKeep(log, c.bytes, c.snapshot); got != c.want {
			t.Errorf("with a limit of %d bytes and a snapshot at %d, the first segment to keep is %d, want %d", c.bytes, c.snapshot, got, c.want)
		}
	}
	if got := firstSegmentToKeep(nil, 0, 100); got != 0 {
		t.Errorf("the first segment to keep of an empty log is %d, want 0", got)
	}
}

// countingBackend counts the entries that are read from the disk.
type countingBackend struct {
	Backend
	reads int
}

func (b *countingBackend) GetLog(index uint64, e *raft.Log) error {
	b.reads++
	return b.Backend.GetLog(index, e)
}

// TestEntrySizesAreRemembered: the entries that a snapshot covers are read only once. Later entries may be replaced by a new leader.
func TestEntrySizesAreRemembered(t *testing.T) {
	var f fatals
	s, err := OpenLog(t.TempDir(), testOptions(WAL, f.add))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = s.Close() }()
	disk := &countingBackend{Backend: s.backend}
	s.backend = disk
	store := func(from, to uint64, size int) (bytesEach int64) {
		t.Helper()
		entries := storagetest.Entries(from, to, size)
		if err := s.StoreLogs(entries); err != nil {
			t.Fatal(err)
		}
		s.cache.remove(from, to)
		return int64(len(entries[0].Data)) + entryOverhead
	}
	expect := func(bytes int64, snapshot, want uint64, wantReads int) {
		t.Helper()
		disk.reads = 0
		if got, err := s.FirstEntryToKeep(bytes, snapshot); got != want || err != nil || disk.reads != wantReads {
			t.Errorf("%d bytes: got %d, %v after %d reads, want %d after %d", bytes, got, err, disk.reads, want, wantReads)
		}
	}
	small := store(1, 100, 100)
	expect(50*small, 90, 51, 51)
	expect(50*small, 90, 51, 10)
	if err := s.DeleteRange(91, 100); err != nil {
		t.Fatal(err)
	}
	large := store(91, 100, 1000)
	expect(10*large+20*small, 100, 71, 10)
	expect(10*large+30*small, 100, 61, 10)
}
