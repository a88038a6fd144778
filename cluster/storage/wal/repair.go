package wal

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"

	"github.com/redraftdb/redraft/cluster/storage/damage"
)

// repair fixes up the last segment before raft-wal opens it, and returns the updated list of segments. changed reports whether the list
// must be written. If the segment is damaged, repair changes nothing and returns an error.
//
// raft-wal closes a segment by writing a table of its entries in the same batch as the last entries. Then it records the end of the
// segment, and the next segment, in the list. Two kinds of crash leave raft-wal with a last segment that never accepts another entry:
//
//   - The table of the closing batch is in the file, but not all of the batch. raft-wal discards the batch but still considers the segment
//     closed. A full disk can easily cause this, since the closing batch is the one that may need more space than was reserved.
//   - The closing batch is complete, but the list does not say that the segment is closed. raft-wal never starts the next segment then,
//     because it does so only when an append closes the current one.
//
// So repair overwrites what follows the last whole batch with zeros, and records in the list that the segment is closed, if it is.
//
// raft-wal also assumes that the last batch is durable. But the previous process may have stopped before it synced that batch, or may have
// stopped because the sync failed. So repair writes the batch again, and syncs it.
//
// Finally, raft-wal would use a segment whose creation was cut short by a crash or a full disk. Once that segment had entries, Check would
// consider it truncated. So repair deletes it while it is still empty.
func (o *Options) repair(dir string, marksKey uint64, list types.PersistentState) (repaired types.PersistentState, changed bool,
	err error) {
	if len(list.Segments) == 0 || !list.Segments[len(list.Segments)-1].SealTime.IsZero() {
		return list, false, nil
	}
	last := &list.Segments[len(list.Segments)-1]
	name := segment.FileName(*last)
	f, err := o.files.OpenWriter(dir, name)
	if errors.Is(err, os.ErrNotExist) {
		return list, false, nil // raft-wal creates it
	}
	if err != nil {
		return list, false, err
	}
	defer func() { _ = f.Close() }() // all writes are synced explicitly
	end, err := o.findEnd(f, newCommitMarks(marksKey, name))
	if err != nil {
		return list, false, fmt.Errorf("reading %s: %w", name, err)
	}
	if end.offset == 0 && isShort(filepath.Join(dir, name), last.SizeLimit) {
		return list, false, o.files.Delete(dir, name) // raft-wal creates it again
	}
	if err := rewrite(f, end.lastBatch, end.offset); err != nil {
		return list, false, fmt.Errorf("writing the end of %s again: %w", name, err)
	}
	if err := clearFrom(f, end.offset); err != nil {
		return list, false, fmt.Errorf("clearing the end of %s: %w", name, err)
	}
	if err := f.Sync(); err != nil {
		return list, false, fmt.Errorf("syncing %s: %w", name, err)
	}
	if end.table == 0 {
		return list, false, nil
	}
	last.SealTime = time.Now()
	last.IndexStart = uint64(end.table)
	last.MaxIndex = last.BaseIndex + end.entries - 1
	list.Segments = append(list.Segments, types.SegmentInfo{
		ID:         list.NextSegmentID,
		BaseIndex:  last.MaxIndex + 1,
		MinIndex:   last.MaxIndex + 1,
		SizeLimit:  last.SizeLimit,
		Codec:      last.Codec,
		CreateTime: time.Now(),
	})
	list.NextSegmentID++
	return list, true, nil
}

// isShort reports whether a file has fewer bytes than size.
func isShort(path string, size uint32) bool {
	file, err := os.Stat(path)
	return err == nil && file.Size() < int64(size)
}

// findEnd finds the end of the last segment. It returns an error if a crash alone cannot explain the bytes after that end.
func (o *Options) findEnd(f io.ReaderAt, marks commitMarks) (segmentEnd, error) {
	end, err := readEnd(f)
	if err != nil || o.IgnoreDamage {
		return end, err
	}
	tail, err := readTail(f, marks, end)
	if err != nil {
		return end, err
	}
	if why := tail.damage(); why != "" {
		return end, damage.Errorf("%s", why)
	}
	return end, nil
}

// rewrite writes the bytes between two offsets back to f, unchanged. A sync alone would skip pages that the system has already tried and
// failed to write.
func rewrite(f types.WritableFile, from, to int64) error {
	piece := make([]byte, readSize)
	for at := from; at < to; {
		n, err := f.ReadAt(piece[:min(to-at, readSize)], at)
		if n == 0 {
			return err
		}
		if _, err := f.WriteAt(piece[:n], at); err != nil {
			return err
		}
		at += int64(n)
	}
	return nil
}

// clearFrom overwrites f with zeros from offset to the end. It skips pieces that are all zeros already.
func clearFrom(f types.WritableFile, offset int64) error {
	piece := make([]byte, 64<<10)
	zeros := make([]byte, len(piece))
	for at := offset; ; {
		n, err := f.ReadAt(piece, at)
		if n > 0 && string(piece[:n]) != string(zeros[:n]) {
			if _, err := f.WriteAt(zeros[:n], at); err != nil {
				return err
			}
		}
		at += int64(n)
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
	}
}
