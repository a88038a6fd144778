package wal

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
)

const sectorSize = 512 // the unit that a disk writes atomically

// tail is what follows the whole batches at the start of a segment, up to the last byte that is not zero.
//
// Each batch overwrites zeros, and is synced before the next is written. So a crash leaves at most one torn batch, in the last segment:
// some of its sectors were written, and the others are still zeros. Everything else is damage.
type tail struct {
	marks  commitMarks
	offset int64 // offset of bytes[0] in the segment
	bytes  []byte
}

// readTail reads what follows end.
func readTail(f io.ReaderAt, marks commitMarks, end segmentEnd) (*tail, error) {
	piece := make([]byte, readSize)
	zeros := make([]byte, readSize)
	last := end.offset
	for at, ended := end.offset, false; !ended; {
		n, err := f.ReadAt(piece, at)
		ended = errors.Is(err, io.EOF)
		if err != nil && !ended {
			return nil, err
		}
		if string(piece[:n]) != string(zeros[:n]) {
			i := n
			for ; piece[i-1] == 0; i-- {
			}
			last = at + int64(i)
		}
		at += int64(n)
	}
	// Round up to a whole frame header, and add one header of zeros, so that parsing never runs off the end.
	size := (last-end.offset+frameHeader-1)/frameHeader*frameHeader + frameHeader
	t := &tail{marks: marks, offset: end.offset, bytes: make([]byte, size)}
	if _, err := f.ReadAt(t.bytes[:last-end.offset], end.offset); err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	return t, nil
}

// damage describes the evidence that the tail is damaged, and not just torn by a crash. It returns "" if there is none. The evidence is one
// of these:
//
//  1. A frame's header that is neither valid nor zeros.
//  2. A batch with a wrong checksum and more data after it.
//  3. A batch with a wrong checksum, even though none of its sectors is missing.
//  4. A whole batch after the point where the frames end.
//
// The first three are found by following the headers of frames, which no client can forge. For the fourth, the rest of the tail is
// searched, contents of entries included. The marks in commit frames keep that search from mistaking client data for a batch; see
// commitMarks.
func (t *tail) damage() string {
	at := int64(0)
	prevFrame := int64(0)
	if t.offset == 0 {
		at = segmentHeader
	}
	for at < t.size() {
		prevFrame = at
		frame, ok := parseFrame(t.bytes[at:])
		switch {
		case !ok:
			return fmt.Sprintf("byte %d: no frame begins there", t.offset+at)
		case frame.kind == 0:
			return t.search(at)
		case frame.kind != commitFrame:
			at += frameHeader + frame.padded
		case at+frameHeader < t.size():
			return fmt.Sprintf("bytes %d to %d have a wrong checksum, and more follow", t.offset, t.offset+at)
		case t.bytes[at+frameHeader-1] != 0 && !t.mayLackSector(at):
			return fmt.Sprintf("bytes %d to %d have a wrong checksum, although all of them were written", t.offset, t.offset+at)
		default:
			return ""
		}
	}
	return t.search(prevFrame) // the last frame's length may be damaged, so search the bytes that it skipped
}

// size returns the length of the tail without the extra header of zeros that readTail adds.
func (t *tail) size() int64 { return int64(len(t.bytes)) - frameHeader }

// mayLackSector reports whether a sector before endOffset may never have been written. It treats an aligned run of 64 zeros as a missing
// sector, since some devices write less than 512 bytes atomically.
func (t *tail) mayLackSector(endOffset int64) bool {
	const minSector = 64
	zeros := string(make([]byte, minSector))
	for at := (t.offset+minSector-1)/minSector*minSector - t.offset; at+minSector <= endOffset; at += minSector {
		if string(t.bytes[at:at+minSector]) == zeros {
			return true
		}
	}
	return false
}

// search looks for a whole batch after a gap. A batch begins after a commit or, if that commit is in the gap, with the first sector after
// the gap.
func (t *tail) search(gap int64) string {
	at := gap
	for ; at < t.size() && binary.LittleEndian.Uint64(t.bytes[at:]) == 0; at += frameHeader {
	}
	budget := 64 * t.size() // limits the bytes checked; see batchEnd
	if (t.offset+at)%sectorSize == 0 && t.hasBatch(at, &budget) {
		return t.missing(gap, at)
	}
	for ; at < t.size() && budget > 0; at += frameHeader {
		if t.hasCommit(at) && t.hasBatch(at+frameHeader, &budget) {
			return t.missing(gap, at+frameHeader)
		}
	}
	return ""
}

func (t *tail) missing(gap, next int64) string {
	return fmt.Sprintf("byte %d: entries are missing, and others follow at byte %d", t.offset+gap, t.offset+next)
}

// hasCommit reports whether there is a commit at an offset, with its mark if the segment has any.
func (t *tail) hasCommit(at int64) bool {
	return t.bytes[at] == commitFrame && [3]byte(t.bytes[at+1:at+4]) == t.marks.at(t.offset+at)
}

// batches yields where each whole batch in the tail begins and ends, as offsets in the segment. It tries every place at which a frame can
// begin, so the segment must have marks. A mark proves only where a batch ends. To pass off the last part of a damaged batch as a whole
// batch, a client would have to match the checksum, and so know all bytes that precede its value in that batch.
//
// In a damaged batch, many places may look like the beginning of another. Once such attempts have read 16 MiB, the search skips to the next
// commit.
func (t *tail) batches(yield func(from, to int64) bool) {
	const budgetPerBatch = 16 << 20 // bytes
	budget := int64(budgetPerBatch)
	for at := int64(0); at < t.size(); {
		next, whole := t.batchEnd(at, &budget)
		if !whole {
			next = at + frameHeader
		} else if !yield(t.offset+at, t.offset+next) {
			return
		}
		if t.hasCommit(next - frameHeader) {
			budget = budgetPerBatch
		}
		at = next
	}
}

// hasBatch reports whether a whole batch begins at an offset; see batchEnd.
func (t *tail) hasBatch(from int64, budget *int64) bool {
	_, whole := t.batchEnd(from, budget)
	return whole
}

// batchEnd reports whether a whole batch begins at an offset in the tail, and returns where it ends. A client may have
// written what looks like many batches, so budget bounds how many more bytes are read.
func (t *tail) batchEnd(from int64, budget *int64) (end int64, whole bool) {
	for at := from; at < t.size() && *budget > 0; {
		frame, ok := parseFrame(t.bytes[at:])
		if !ok || frame.kind == 0 {
			return 0, false
		}
		if frame.kind == commitFrame {
			if at == from || !t.hasCommit(at) {
				return 0, false
			}
			*budget -= at - from
			return at + frameHeader, crc32.Checksum(t.bytes[from:at], castagnoli()) == frame.sum
		}
		at += frameHeader + frame.padded
		*budget -= frameHeader
	}
	return 0, false
}
