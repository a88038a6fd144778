package wal

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/hashicorp/raft"
	raftwal "github.com/hashicorp/raft-wal"
)

// Reader reads the entries of a log that may be damaged. It has the entries of whole batches, also of those that follow a damaged
// place: the damage may be to entries that a snapshot covers.
//
// It finds the segments without their list, since a segment's name has the index of its first entry, and an id that grows.
// Entries that were removed from the end of the log may still be in an older segment. The segment after it begins where they
// began, so the newer segment counts.
type Reader struct {
	Last     uint64           // index of the last entry that was found in the newest segment
	segments []*readerSegment // the newest first
}

// readerSegment is a segment with the places of its entries.
type readerSegment struct {
	file    *os.File
	base    uint64 // index of the first entry
	id      uint64
	offsets []int64 // of the frame of each entry from base on; 0: the entry is not in a whole batch
}

// OpenReader opens the log in dir. An empty or missing directory has no entries.
func OpenReader(dir string) (*Reader, error) {
	files, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	list, _ := readList(dir) // only for its marksKey; without that, each segment is read up to its first damage
	r := &Reader{}
	for _, f := range files {
		base, id, ok := parseName(f.Name())
		if !ok {
			continue
		}
		s := &readerSegment{base: base, id: id}
		if s.file, err = os.Open(filepath.Join(dir, f.Name())); err == nil {
			r.segments = append(r.segments, s)
			err = s.load(newCommitMarks(list.marksKey, f.Name()))
		}
		if err != nil {
			_ = r.Close()
			return nil, err
		}
	}
	slices.SortFunc(r.segments, func(a, b *readerSegment) int { return cmp.Compare(b.id, a.id) })
	if len(r.segments) > 0 {
		r.Last = r.segments[0].base + uint64(len(r.segments[0].offsets)) - 1
	}
	return r, nil
}

// Close closes the files.
func (r *Reader) Close() error {
	for _, s := range r.segments {
		_ = s.file.Close() // it was only read
	}
	return nil
}

// GetLog reads an entry, from the newest segment that begins before it.
func (r *Reader) GetLog(index uint64, e *raft.Log) error {
	for _, s := range r.segments {
		if index < s.base {
			continue
		}
		content, err := s.content(index - s.base)
		if err != nil {
			return fmt.Errorf("%s: %w", filepath.Base(s.file.Name()), err)
		}
		return (&raftwal.BinaryCodec{}).Decode(content, e)
	}
	return raft.ErrLogNotFound
}

// load finds the entries in the segment's file.
func (s *readerSegment) load(marks commitMarks) error {
	info, err := s.file.Stat()
	if err != nil {
		return err
	}
	return s.findEntries(io.NewSectionReader(badSectorsAsZeros{s.file}, 0, info.Size()), marks)
}

// findEntries sets offsets from f, which has the bytes of the segment. It goes on after a damaged place only if the segment has
// marks. Without them, a batch cannot be told from a value that a client has made to look like one.
func (s *readerSegment) findEntries(f io.ReaderAt, marks commitMarks) error {
	end, err := readEnd(f)
	if err != nil {
		return err
	}
	if err := s.addEntries(f, segmentHeader, end.offset); err != nil || marks == 0 || end.table != 0 {
		return err
	}
	rest, err := readTail(f, marks, end)
	if err != nil {
		return err
	}
	for from, to := range rest.batches {
		if err := s.addEntries(f, from, to); err != nil {
			return err
		}
	}
	return nil
}

// addEntries adds to offsets the entries between two offsets in f. The bytes between them must be whole batches.
func (s *readerSegment) addEntries(f io.ReaderAt, from, to int64) error {
	head := make([]byte, frameHeader+binary.MaxVarintLen64) // the content of an entry begins with its index
	for at := from; at < to; {
		if n, err := f.ReadAt(head, at); n < frameHeader {
			return err
		}
		frame, _ := parseFrame(head)
		if frame.kind == entryFrame {
			index, _ := binary.Uvarint(head[frameHeader:])
			// An index that is out of order, or too high for this place, is of a batch that the disk has put in the wrong place.
			if i, next := index-s.base, uint64(len(s.offsets)); i >= next && i <= uint64(at/frameHeader) {
				s.offsets = append(append(s.offsets, make([]int64, i-next)...), at)
			}
		}
		at += frameHeader + frame.padded
	}
	return nil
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

// badSectorsAsZeros is a file in which sectors that the disk cannot read hold zeros. They are then damage like any other.
type badSectorsAsZeros struct{ file io.ReaderAt }

// ReadAt implements io.ReaderAt.
func (b badSectorsAsZeros) ReadAt(p []byte, offset int64) (int, error) {
	done := 0
	for done < len(p) {
		n, err := b.file.ReadAt(p[done:], offset+int64(done))
		if done += n; !errors.Is(err, syscall.EIO) {
			return done, err
		}
		bad := min(len(p)-done, int(sectorSize-(offset+int64(done))%sectorSize))
		clear(p[done : done+bad])
		done += bad
	}
	return done, nil
}
