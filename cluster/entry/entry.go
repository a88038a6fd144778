// Package entry defines the bytes of a command in the Raft log: a head, a list of opaque items, and a checksum.
// docs/internals/formats/entry.md has the layout and its reasons.
//
// The leader builds an entry with Append. Every node parses it with Decode when it applies it, and verifies
// it with Check when it is received or read from disk.
package entry

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"hash/fnv"
	"math/bits"
)

const (
	version1 = 1 // without Head.Term and Head.Sources
	version2 = 2 // without Head.Times
	version3 = 3
	headSize = 1 + 1 + 5*8

	// ChecksumSize is the size of the checksum at the end of an entry, in bytes.
	ChecksumSize = crc32.Size
)

// Reasons why an entry is refused.
var (
	ErrVersion    = errors.New("unknown version of the entry format")
	ErrFlags      = errors.New("unknown flags in the entry's head")
	ErrShort      = errors.New("the entry is cut short")
	ErrLong       = errors.New("the entry has bytes left over")
	ErrChecksum   = errors.New("the entry's checksum is wrong: its bytes are not those that were proposed")
	ErrSources    = errors.New("the entry's sources do not match its items")
	ErrTimes      = errors.New("the entry's times do not match its items")
	ErrIndex      = errors.New("another entry is in its place")
	ErrUnreadable = errors.New("the entry cannot be read from this disk")
)

// Head describes an entry.
type Head struct {
	// Origin, Incarnation and Sequence identify the entry: the hash of the proposing node's id, a random number that the
	// node draws at each start, and a counter that begins at 1 with each start.
	Origin, Incarnation, Sequence uint64
	// Timestamp is the leader's clock in ms since the epoch.
	Timestamp int64
	// Seed seeds the random numbers of the commands in the entry.
	Seed uint64
	// Term is the term in which the entry was proposed. If Raft has appended the entry to its log in another term, the items must not be
	// applied. Term is 0 in entries of version 1. These include the first entry of each term, because the leader does not yet know its term
	// for certain when it proposes that entry.
	Term uint64
	// Sources say which items other nodes have forwarded. They are in the order of the items. If Term is 0, there are none.
	Sources []Source
	// Times say when the items were proposed. They are either empty or cover all items. If Term is 0, they are empty.
	Times Times
}

// A Source says that consecutive items of an entry were forwarded by another node, as part of one request. That node learns the outcome of
// its request when it applies the entry.
type Source struct {
	// Incarnation and Request identify the request: a random number that the node has drawn at its start, and a counter.
	Incarnation, Request uint64
	// First is the position of the first of these items within the entry, and Offset is its position within the request. Count is the number
	// of items.
	First, Offset, Count int
}

// OriginOf returns the hash that identifies a node in Head.Origin.
func OriginOf(nodeID string) uint64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(nodeID))
	return h.Sum64()
}

// Checksum returns the CRC32C of b, which is fast because CPUs have an instruction for it.
func Checksum(b []byte) uint32 {
	return crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli))
}

// Size returns an upper limit for the number of bytes that Append adds.
func Size(head Head, items [][]byte) int {
	size := headSize + uvarintSize(uint64(len(items))) + ChecksumSize
	if head.Term != 0 {
		size += (1+len(head.Sources)*5)*binary.MaxVarintLen64 + uvarintSize(uint64(len(head.Sources)))
		size += uvarintSize(uint64(len(head.Times))) + len(head.Times)
	}
	for _, item := range items {
		size += uvarintSize(uint64(len(item))) + len(item)
	}
	return size
}

// uvarintSize returns the number of bytes of n as a varint.
func uvarintSize(n uint64) int { return (bits.Len64(n|1) + 6) / 7 }

// Append appends an entry to dst. It allocates only to grow dst. It writes the lowest version of the format that has room for
// the head's fields, so that older versions of the program can read the entry.
func Append(dst []byte, head Head, items [][]byte) []byte {
	start := len(dst)
	version := byte(version1)
	switch {
	case head.Term != 0 && len(head.Times) > 0:
		version = version3
	case head.Term != 0:
		version = version2
	}
	dst = append(dst, version, 0)
	dst = binary.LittleEndian.AppendUint64(dst, head.Origin)
	dst = binary.LittleEndian.AppendUint64(dst, head.Incarnation)
	dst = binary.LittleEndian.AppendUint64(dst, head.Sequence)
	dst = binary.LittleEndian.AppendUint64(dst, uint64(head.Timestamp))
	dst = binary.LittleEndian.AppendUint64(dst, head.Seed)
	if version >= version2 {
		dst = binary.AppendUvarint(dst, head.Term)
		dst = appendSources(dst, head.Sources)
	}
	if version >= version3 {
		dst = binary.AppendUvarint(dst, uint64(len(head.Times)))
		dst = append(dst, head.Times...)
	}
	dst = binary.AppendUvarint(dst, uint64(len(items)))
	for _, item := range items {
		dst = binary.AppendUvarint(dst, uint64(len(item)))
		dst = append(dst, item...)
	}
	return binary.LittleEndian.AppendUint32(dst, Checksum(dst[start:]))
}

func appendSources(dst []byte, sources []Source) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(sources)))
	for _, s := range sources {
		dst = binary.LittleEndian.AppendUint64(dst, s.Incarnation)
		dst = binary.AppendUvarint(dst, s.Request)
		dst = binary.AppendUvarint(dst, uint64(s.First))
		dst = binary.AppendUvarint(dst, uint64(s.Offset))
		dst = binary.AppendUvarint(dst, uint64(s.Count))
	}
	return dst
}

// Decode verifies the checksum of data and parses it. The items are appended to dst, and share memory with data. Decode allocates only for
// the items that data really holds, whatever count it claims.
func Decode(data []byte, dst [][]byte) (Head, [][]byte, error) {
	var head Head
	if len(data) < headSize+1+ChecksumSize {
		return head, dst, ErrShort
	}
	if data[0] < version1 || data[0] > version3 {
		return head, dst, ErrVersion
	}
	body := data[:len(data)-ChecksumSize]
	sum := data[len(data)-ChecksumSize:]
	if Checksum(body) != binary.LittleEndian.Uint32(sum) {
		return head, dst, ErrChecksum
	}
	if body[1] != 0 {
		return head, dst, ErrFlags
	}
	head = Head{
		Origin:      binary.LittleEndian.Uint64(body[2:]),
		Incarnation: binary.LittleEndian.Uint64(body[10:]),
		Sequence:    binary.LittleEndian.Uint64(body[18:]),
		Timestamp:   int64(binary.LittleEndian.Uint64(body[26:])),
		Seed:        binary.LittleEndian.Uint64(body[34:]),
	}
	rest := body[headSize:]
	if data[0] >= version2 {
		var err error
		rest, err = head.decodeSources(rest)
		if err != nil {
			return head, dst, err
		}
	}
	if data[0] >= version3 {
		size, n := binary.Uvarint(rest)
		if n <= 0 || size > uint64(len(rest)-n) {
			return head, dst, ErrShort
		}
		end := n + int(size)
		head.Times = rest[n:end:end]
		rest = rest[end:]
	}
	items, err := decodeItems(rest, dst)
	count := len(items) - len(dst)
	switch {
	case err != nil:
	case !head.fits(count):
		err = ErrSources
	case data[0] >= version3 && (head.Term == 0 || !head.Times.cover(count)):
		err = ErrTimes
	}
	return head, items, err
}

// decodeSources decodes the term and the sources at the beginning of b, and returns what follows them.
func (h *Head) decodeSources(b []byte) (rest []byte, err error) {
	readUvarint := func() uint64 {
		v, n := binary.Uvarint(b)
		if n <= 0 {
			err, b = ErrShort, nil
			return 0
		}
		b = b[n:]
		return v
	}
	h.Term = readUvarint()
	const minSourceSize = 8 + 4 // the incarnation, and four varints of at least one byte each
	count := readUvarint()
	if err != nil || count > uint64(len(b))/minSourceSize {
		return nil, ErrShort
	}
	if count > 0 {
		h.Sources = make([]Source, count)
	}
	for i := range h.Sources {
		s := &h.Sources[i]
		if len(b) < 8 {
			return nil, ErrShort
		}
		s.Incarnation = binary.LittleEndian.Uint64(b)
		b = b[8:]
		s.Request = readUvarint()
		s.First = int(min(readUvarint(), maxItems))
		s.Offset = int(min(readUvarint(), maxItems))
		s.Count = int(min(readUvarint(), maxItems))
	}
	return b, err
}

// maxItems is larger than the number of items in any entry.
const maxItems = 1 << 30

// fits reports whether the sources are in order, and stay within an entry that has the given number of items.
func (h *Head) fits(items int) bool {
	end := 0
	for _, s := range h.Sources {
		if s.First < end || s.Count == 0 {
			return false
		}
		end = s.First + s.Count
	}
	return end <= items
}

// decodeItems decodes the count and the items, which follow the head.
func decodeItems(b []byte, dst [][]byte) ([][]byte, error) {
	count, n := binary.Uvarint(b)
	if n <= 0 {
		return dst, ErrShort
	}
	b = b[n:]
	for ; count > 0; count-- {
		size, n := binary.Uvarint(b)
		if n <= 0 || size > uint64(len(b)-n) {
			return dst, ErrShort
		}
		end := n + int(size)
		dst = append(dst, b[n:end:end])
		b = b[end:]
	}
	if len(b) != 0 {
		return dst, ErrLong
	}
	return dst, nil
}
