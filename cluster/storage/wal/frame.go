package wal

import (
	"encoding/binary"
	"hash/crc32"
	"hash/fnv"
)

// The format of a segment: a header, and frames. A frame has a header of eight bytes: its type, three further bytes, and the
// length of its content, or in a commit the CRC-32C of everything since the commit before. The content is padded to eight bytes.
//
// The three further bytes are a mark in commits, see commitMarks, and zeros otherwise. raft-wal does not look at them.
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
	padded int64  // length with the padding
	sum    uint32 // of a commit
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

func castagnoli() *crc32.Table { return crc32.MakeTable(crc32.Castagnoli) } // always the same one

// commitMarks computes the marks in the commits of a segment. They tell a commit from bytes in an entry that look like one, which
// a client may have put there. 0: the segment has no marks, as those of older versions of redraft.
type commitMarks uint64

// newCommitMarks returns the marks of a segment. key is a random number that is drawn when the log is first opened, and kept in
// the list of segments. Nobody else knows it. 0: the log has none yet.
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
	x := (uint64(m) ^ uint64(offset)) * 0x9E3779B97F4A7C15
	x = (x ^ x>>32) * 0xD6E8FEB86659FD93
	return [3]byte{byte(x >> 40), byte(x >> 48), byte(x >> 56)}
}
