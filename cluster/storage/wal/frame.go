package wal

import (
	"encoding/binary"
	"hash/crc32"
	"hash/fnv"
)

// A segment consists of a header and frames. A frame has an eight-byte header: its type, three spare bytes, and the length of its content.
// A commit frame has, instead of a length, the CRC-32C of everything since the previous commit. Content is padded to a multiple of eight
// bytes.
//
// In a commit frame, the spare bytes hold a mark (see commitMarks). In other frames they are zero. raft-wal ignores them.
const (
	segmentMagic  = 0x58eb6b0d // begins the header of a segment
	segmentHeader = 32
	frameHeader   = 8

	entryFrame  = 1
	tableFrame  = 2
	commitFrame = 3

	maxContent = 64 << 20 // the longest content of an entry that raft-wal reads back
)

// frame is the header of a frame.
type frame struct {
	kind   byte // 0: eight zeros, where nothing was written
	length int64
	padded int64  // length, rounded up to a multiple of eight; 0 in a commit frame
	sum    uint32 // the CRC-32C; set only in a commit frame
	mark   [3]byte
}

// parseFrame parses the header of a frame. It reports false if the bytes are not a header.
func parseFrame(header []byte) (frame, bool) {
	f := frame{kind: header[0], mark: [3]byte(header[1:4])}
	number := binary.LittleEndian.Uint32(header[4:])
	switch f.kind {
	case commitFrame:
		f.sum = number
		return f, true
	case entryFrame, tableFrame:
		f.length = int64(number)
		f.padded = (f.length + frameHeader - 1) / frameHeader * frameHeader
		return f, number <= maxContent && f.mark == [3]byte{}
	default:
		return f, f.kind == 0 && number == 0 && f.mark == [3]byte{}
	}
}

func castagnoli() *crc32.Table { return crc32.MakeTable(crc32.Castagnoli) } // crc32 caches the table

// commitMarks computes the marks in a segment's commit frames. A mark distinguishes a real commit from client data that imitates one. The
// value 0 means that the segment has no marks, because an older version of redraft wrote it.
type commitMarks uint64

// newCommitMarks returns the marks of a segment. key is a secret random number that is generated when the log is first opened, and stored
// in the list of segments. If the log has no key yet, key is 0, and so is the result.
func newCommitMarks(key uint64, segment string) commitMarks {
	if key == 0 {
		return 0
	}
	h := fnv.New64a()
	_, _ = h.Write(binary.LittleEndian.AppendUint64(nil, key)) // never fails
	_, _ = h.Write([]byte(segment))
	return commitMarks(h.Sum64() | 1)
}

// at returns the mark of the commit at an offset.
func (m commitMarks) at(offset int64) [3]byte {
	if m == 0 {
		return [3]byte{}
	}
	// Two rounds of multiplication mix the bits, so that each offset has an unrelated mark.
	x := (uint64(m) ^ uint64(offset)) * 0x9E3779B97F4A7C15
	x = (x ^ x>>32) * 0xD6E8FEB86659FD93
	return [3]byte{byte(x >> 40), byte(x >> 48), byte(x >> 56)}
}
