package wal

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/hashicorp/raft"
	raftwal "github.com/hashicorp/raft-wal"
	"github.com/hashicorp/raft-wal/segment"
)

// Reader reads the entries of a log that may be damaged. An entry can be read if its batch is intact, even if an earlier batch is damaged.
// That matters when a snapshot covers the damaged entries.
//
// A segment's name holds the index of its first entry, and an increasing id. Entries that were truncated from the end of the log may remain
// in an older segment. The next segment then starts at the first truncated index, so where segments overlap, the newer one wins.
//
// Batches after a damaged one are recognised by their marks, whose key is in the list of segments. If the list is lost too, or a segment
// has no marks, the segment is read only up to its first damaged batch.
type Reader struct {
	Last     uint64           // index of the last entry that was found; 0: none
	segments []*readerSegment // the newest first
}

// readerSegment is a segment and the offsets of its entries.
type readerSegment struct {
	name    string
	file    *os.File // nil if the file is missing
	base    uint64   // index of the first entry
	id      uint64
	offsets []int64 // frame offset of each entry, starting at base; 0 if the entry is not in an intact batch
}

// OpenReader opens the log in dir. An empty or missing directory has no entries.
func OpenReader(dir string) (*Reader, error) {
	files, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	list, _ := readList(dir) // ignore the error, and use whatever part of the list could be read
	r := &Reader{}
	for _, f := range files {
		base, id, ok := parseName(f.Name())
		if !ok {
			continue
		}
		s := &readerSegment{name: f.Name(), base: base, id: id}
		r.segments = append(r.segments, s)
		if err := s.open(dir, newCommitMarks(list.marksKey, s.name)); err != nil {
			_ = r.Close()
			return nil, err
		}
	}
	r.addMissingSegments(list)
	slices.SortFunc(r.segments, func(a, b *readerSegment) int { return cmp.Compare(b.id, a.id) })
	r.Last = r.lastIndex()
	return r, nil
}

// lastIndex returns the index of the last entry that was found, and that no newer segment has replaced.
func (r *Reader) lastIndex() uint64 {
	replaced := uint64(math.MaxUint64) // the first index that belongs to a newer segment
	for _, s := range r.segments {
		if len(s.offsets) > 0 && s.base < replaced {
			return min(s.base+uint64(len(s.offsets)), replaced) - 1
		}
		replaced = min(replaced, s.base)
	}
	return 0
}

// addMissingSegments adds an empty segment for each listed segment that has no file. Otherwise truncated entries in an older segment would
// be read in place of the missing ones. A file matches by id or by base, since either may be damaged in the list.
func (r *Reader) addMissingSegments(list segmentList) {
	for _, info := range list.Segments {
		if !slices.ContainsFunc(r.segments, func(s *readerSegment) bool { return s.id == info.ID || s.base == info.BaseIndex }) {
			r.segments = append(r.segments, &readerSegment{name: segment.FileName(info), base: info.BaseIndex, id: info.ID})
		}
	}
}

// Close closes the files.
func (r *Reader) Close() error {
	for _, s := range r.segments {
		if s.file != nil {
			_ = s.file.Close() // it was only read
		}
	}
	return nil
}

// GetLog reads an entry, from the newest segment that begins at or before index.
func (r *Reader) GetLog(index uint64, e *raft.Log) error {
	for _, s := range r.segments {
		if index < s.base {
			continue
		}
		content, err := s.content(index - s.base)
		if err != nil {
			return fmt.Errorf("%s: %w", s.name, err)
		}
		return (&raftwal.BinaryCodec{}).Decode(content, e)
	}
	return raft.ErrLogNotFound
}

// open opens the segment's file in dir, and finds its entries.
func (s *readerSegment) open(dir string, marks commitMarks) (err error) {
	s.file, err = os.Open(filepath.Join(dir, s.name))
	if err != nil {
		return err
	}
	info, err := s.file.Stat()
	if err != nil {
		return err
	}
	return s.findEntries(io.NewSectionReader(badSectorsAsZeros{s.file}, 0, info.Size()), marks)
}

// findEntries sets offsets from f, which has the bytes of the segment.
func (s *readerSegment) findEntries(f io.ReaderAt, marks commitMarks) error {
	end, err := readEnd(f)
	if err != nil {
		return err
	}
	// Up to the first damage, entries are consecutive. After it, only their stored indexes show how many are missing.
	count := func(_ uint64, offset int64) { s.offsets = append(s.offsets, offset) }
	if err := visitEntries(f, segmentHeader, end.offset, count); err != nil {
		return err
	}
	if marks == 0 {
		return nil // without marks, an apparent batch after the damage could be a client's value
	}
	rest, err := readTail(f, marks, end)
	if err != nil {
		return err
	}
	for from, to := range rest.batches {
		if err := visitEntries(f, from, to, s.addEntry); err != nil {
			return err
		}
	}
	return nil
}

// visitEntries calls visit for each entry of the whole batches between two offsets in f.
func visitEntries(f io.ReaderAt, from, to int64, visit func(index uint64, offset int64)) error {
	head := make([]byte, frameHeader+binary.MaxVarintLen64) // the content of an entry begins with its index
	for at := from; at < to; {
		if _, err := f.ReadAt(head, at); err != nil && !errors.Is(err, io.EOF) {
			return err
		}
		frame, _ := parseFrame(head)
		if frame.kind == entryFrame {
			index, _ := binary.Uvarint(head[frameHeader:])
			visit(index, at)
		}
		at += frameHeader + frame.padded
	}
	return nil
}

// addEntry records the offset of an entry, unless its index is impossible at that offset.
func (s *readerSegment) addEntry(index uint64, offset int64) {
	lowest := s.base + uint64(len(s.offsets))
	highest := s.base + uint64(offset/frameHeader) // no more entries fit in front of offset
	if index >= lowest && index <= highest {
		s.offsets = append(s.offsets, make([]int64, index-lowest)...)
		s.offsets = append(s.offsets, offset)
	}
}

// content reads the content of entry i of the segment.
func (s *readerSegment) content(i uint64) ([]byte, error) {
	if i >= uint64(len(s.offsets)) || s.offsets[i] == 0 {
		return nil, errors.New("it is damaged or missing")
	}
	header := make([]byte, frameHeader)
	if _, err := s.file.ReadAt(header, s.offsets[i]); err != nil {
		return nil, err
	}
	content := make([]byte, binary.LittleEndian.Uint32(header[4:]))
	_, err := s.file.ReadAt(content, s.offsets[i]+frameHeader)
	return content, err
}

// badSectorsAsZeros is a file whose unreadable sectors read as zeros, so that they are handled like any other damage.
type badSectorsAsZeros struct{ file io.ReaderAt }

// ReadAt implements io.ReaderAt.
func (b badSectorsAsZeros) ReadAt(p []byte, offset int64) (int, error) {
	done := 0
	for done < len(p) {
		n, err := b.file.ReadAt(p[done:], offset+int64(done))
		done += n
		if !errors.Is(err, syscall.EIO) {
			return done, err
		}
		bad := min(len(p)-done, int(sectorSize-(offset+int64(done))%sectorSize))
		clear(p[done : done+bad])
		done += bad
	}
	return done, nil
}
