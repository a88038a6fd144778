package wal

import (
	"encoding/binary"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"

	"github.com/redraftdb/redraft/cluster/entry"
	"github.com/redraftdb/redraft/cluster/storage/damage"
)

// Extent describes the entries of a log. The zero value stands for an empty log.
type Extent struct {
	First, Last uint64 // indexes
	Term        uint64 // the highest term of any entry
}

// Check reads the whole log in dir, and changes nothing. If the log has lost something that a crash alone cannot explain, the error is a
// *damage.Error.
func Check(dir string, options Options) (log Extent, err error) {
	o := options.fill()
	list, err := readList(dir)
	missing := errors.Is(err, fs.ErrNotExist)
	if err != nil && !missing {
		return log, err
	}
	newer, err := findNewerSegment(dir, list)
	switch {
	case err != nil:
		return log, err
	case newer != "" && missing:
		return log, damage.New(filepath.Join(dir, ListFile), "missing, and there are segments")
	case newer != "":
		return log, damage.New(filepath.Join(dir, ListFile), "older than segment %s", newer)
	}
	next := uint64(0)
	for i, info := range list.Segments {
		last := i == len(list.Segments)-1
		follows := info.BaseIndex == next && info.MinIndex == next // only the first segment can have lost entries to compaction
		leavesGap := i > 0 && !follows
		lacksSeal := !last && info.SealTime.IsZero()
		if leavesGap || lacksSeal || info.MinIndex < max(info.BaseIndex, 1) {
			return log, damage.New(filepath.Join(dir, ListFile), "the segment of entry %d is wrong", info.BaseIndex)
		}
		next = info.MaxIndex + 1
		extent, err := o.checkSegment(dir, &list, info)
		if err != nil {
			return log, damage.In(filepath.Join(dir, segment.FileName(info)), err)
		}
		if extent.Last < info.MinIndex {
			continue // it has no entries yet
		}
		if log.First == 0 {
			log.First = info.MinIndex
		}
		log.Last = extent.Last
		log.Term = max(log.Term, extent.Term)
	}
	return log, nil
}

// findNewerSegment returns the name of a segment that was created after the list was written, or "" if there is none.
func findNewerSegment(dir string, list segmentList) (newer string, err error) {
	files, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", err
	}
	for _, f := range files {
		if _, id, ok := parseName(f.Name()); ok && id >= list.NextSegmentID {
			newer = f.Name()
		}
	}
	return newer, nil
}

// checkSegment reads a segment, and returns the last index and the highest term in it.
func (o *Options) checkSegment(dir string, list *segmentList, info types.SegmentInfo) (extent Extent, err error) {
	name := segment.FileName(info)
	sealed := !info.SealTime.IsZero()
	f, err := o.files.OpenReader(dir, name)
	if errors.Is(err, fs.ErrNotExist) {
		if sealed || name == list.created {
			return extent, damage.Errorf("missing")
		}
		return extent, nil // the node crashed before it created the file
	}
	if err != nil {
		return extent, err
	}
	defer func() { _ = f.Close() }() // it was only read
	end, err := scan(f, func(content []byte) error {
		extent.Last = max(extent.Last, info.BaseIndex-1) + 1
		term, err := o.checkEntry(content, extent.Last, info.MinIndex)
		extent.Term = max(extent.Term, term)
		return err
	})
	if err != nil {
		return extent, err
	}
	if sealed {
		if end.table != int64(info.IndexStart) || info.BaseIndex+end.entries <= info.MaxIndex {
			return extent, damage.Errorf("byte %d: what follows cannot be read, or has a wrong checksum", end.offset)
		}
	} else if err := checkLastSegment(dir, f, list, info, end); err != nil {
		return extent, err
	}
	if end.offset == 0 {
		return extent, nil
	}
	if err := checkHeader(f, info); err != nil {
		return extent, err
	}
	if sealed {
		extent.Last = info.MaxIndex
	}
	return extent, nil
}

// checkLastSegment checks what follows the last segment's intact batches, and that its file is not shorter than when it was created.
func checkLastSegment(dir string, f io.ReaderAt, list *segmentList, info types.SegmentInfo, end segmentEnd) error {
	name := segment.FileName(info)
	tail, err := readTail(f, newCommitMarks(list.marksKey, name), end)
	if err != nil {
		return err
	}
	if why := tail.damage(); why != "" {
		return damage.Errorf("%s", why)
	}
	file, err := os.Stat(filepath.Join(dir, name))
	if err != nil {
		return err
	}
	if file.Size() < int64(info.SizeLimit) && (end.entries > 0 || name == list.created) {
		return damage.Errorf("%d bytes, it was made with %d", file.Size(), info.SizeLimit)
	}
	return nil
}

// checkHeader checks that the header in f matches info, which is what the list of segments says about the file.
func checkHeader(f io.ReaderAt, info types.SegmentInfo) error {
	var header [segmentHeader]byte
	if _, err := f.ReadAt(header[:], 0); err != nil {
		return err
	}
	if binary.LittleEndian.Uint64(header[:]) != segmentMagic || binary.LittleEndian.Uint64(header[8:]) != info.BaseIndex ||
		binary.LittleEndian.Uint64(header[16:]) != info.ID || binary.LittleEndian.Uint64(header[24:]) != info.Codec {
		return damage.Errorf("it is another segment")
	}
	return nil
}

// checkEntry checks the content of an entry's frame: index, term, type and length as uvarints, then the entry's data, and further fields
// that are ignored here. Entries before minIndex are no longer part of the log, so their checksums are not verified.
func (o *Options) checkEntry(content []byte, index, minIndex uint64) (term uint64, err error) {
	var numbers [4]uint64
	for i := range numbers {
		n, size := binary.Uvarint(content)
		if size <= 0 {
			return 0, damage.Errorf("entry %d: %v", index, entry.ErrShort)
		}
		numbers[i], content = n, content[size:]
	}
	storedIndex := numbers[0]
	storedTerm := numbers[1]
	logType := numbers[2]
	dataLen := numbers[3]
	if storedIndex != index || dataLen > uint64(len(content)) {
		return 0, damage.Errorf("entry %d: %v", index, entry.ErrIndex)
	}
	l := raft.Log{Type: raft.LogType(logType), Data: content[:dataLen]}
	if err := entry.Check(&l); err != nil && index >= minIndex && !o.IgnoreDamage {
		return 0, damage.Errorf("entry %d: %v", index, err)
	}
	return storedTerm, nil
}
