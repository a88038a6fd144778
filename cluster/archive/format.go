// Package archive keeps the entries that a node has applied in files, and reads them again for point-in-time recovery.
// docs/internals/formats/archive.md describes the files.
//
// The archive of a cluster is a directory with the cluster's id as its name. Each file has consecutive entries. A node appends
// to a partial file. When that file is large or old, the node completes it: it gives the file a name that contains its first and last
// index. All nodes apply the same entries, so the files of different nodes are interchangeable. They may overlap, and several nodes may
// write to one directory.
//
// A Writer copies entries from a node's log to the archive. A Reader reads entries in order, from the files of any nodes.
package archive

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"
	"strings"
)

// Kind says what applying an entry does.
type Kind byte

// The kinds of entries. Their numbers are part of the format.
const (
	Command    Kind = 1 // Entry.Data has the bytes that package entry defines
	Membership Kind = 2 // a change of the members, which moves the applied index and the term
	NoOp       Kind = 3 // an entry of Raft that the state machine never sees
)

// Entry is an entry of the log that a node has applied.
type Entry struct {
	Index, Term uint64
	Kind        Kind
	Data        []byte // set only for a Command
}

// Header describes a file.
type Header struct {
	Cluster string   // the id of the cluster
	First   uint64   // the index of the first entry
	Skipped []string // the names of all entries that the cluster had skipped when the file was written
}

const (
	magic     = "REDRAFT-ARCHIVE1" // the last byte is the version of the format
	frameHead = 4 + 4              // the length and the checksum of a frame
	entryHead = 1 + 8 + 8          // kind, index and term
	maxFrame  = 64 << 20           // larger than any entry that the log accepts
	readStep  = 1 << 20            // memory for a frame is allocated in steps of this size, as its bytes arrive
)

// errCut says that a file ends within its header or within an entry.
var errCut = errors.New("the file is cut short")

// frameChecksum returns the CRC32C of a frame's length and content.
func frameChecksum(length, content []byte) uint32 {
	table := crc32.MakeTable(crc32.Castagnoli)
	return crc32.Update(crc32.Checksum(length, table), table, content)
}

// appendFrame appends a frame, which consists of a length, a checksum and the content. The content is prefix followed by payload.
func appendFrame(dst, prefix, payload []byte) []byte {
	start := len(dst)
	dst = binary.LittleEndian.AppendUint32(dst, uint32(len(prefix)+len(payload)))
	dst = append(dst, 0, 0, 0, 0) // room for the checksum
	dst = append(dst, prefix...)
	dst = append(dst, payload...)
	binary.LittleEndian.PutUint32(dst[start+4:], frameChecksum(dst[start:start+4], dst[start+frameHead:]))
	return dst
}

// AppendHeader appends the beginning of a file to dst.
func AppendHeader(dst []byte, h Header) []byte {
	words := strings.Join(append([]string{h.Cluster}, h.Skipped...), " ")
	return appendFrame(append(dst, magic...), binary.LittleEndian.AppendUint64(nil, h.First), []byte(words))
}

// AppendEntry appends an entry to dst. The entries of a file follow its header, and must have consecutive indexes.
func AppendEntry(dst []byte, e Entry) []byte {
	head := [entryHead]byte{byte(e.Kind)}
	binary.LittleEndian.PutUint64(head[1:], e.Index)
	binary.LittleEndian.PutUint64(head[9:], e.Term)
	return appendFrame(dst, head[:], e.Data)
}

// Decoder reads the entries of one file. Its errors name the offset.
type Decoder struct {
	Header
	in     *bufio.Reader
	offset int64  // the end of the last valid frame
	next   uint64 // the index of the next entry
}

// NewDecoder reads the header of a file, and returns a Decoder for its entries.
func NewDecoder(r io.Reader) (*Decoder, error) {
	d := &Decoder{in: bufio.NewReaderSize(r, 64<<10)}
	var begin [len(magic)]byte
	if _, err := io.ReadFull(d.in, begin[:]); err != nil {
		return nil, d.fail(err)
	}
	if string(begin[:]) != magic {
		return nil, d.fail(errors.New("it is not a file of an archive, or a newer version of redraft has written it"))
	}
	d.offset = int64(len(magic))
	content, err := d.frame()
	if err != nil {
		return nil, d.fail(err)
	}
	// The header's frame holds the first index in 8 bytes, followed by the cluster ID and the names of the skipped entries.
	words := strings.Fields(string(content[min(8, len(content)):]))
	if len(words) == 0 {
		return nil, d.fail(errors.New("the header names no cluster"))
	}
	d.Header = Header{Cluster: words[0], First: binary.LittleEndian.Uint64(content), Skipped: words[1:]}
	d.next = d.First
	d.offset += int64(frameHead + len(content))
	return d, nil
}

// Next reads the next entry. It returns io.EOF if the file ends after the previous one.
func (d *Decoder) Next() (Entry, error) {
	if _, err := d.in.Peek(1); errors.Is(err, io.EOF) {
		return Entry{}, io.EOF
	}
	content, err := d.frame()
	if err != nil {
		return Entry{}, d.fail(err)
	}
	if len(content) < entryHead || Kind(content[0]) < Command || Kind(content[0]) > NoOp {
		return Entry{}, d.fail(errors.New("an entry of an unknown kind"))
	}
	e := Entry{Kind: Kind(content[0]), Index: binary.LittleEndian.Uint64(content[1:]), Term: binary.LittleEndian.Uint64(content[9:]),
		Data: content[entryHead:]}
	if e.Index != d.next {
		return Entry{}, d.fail(fmt.Errorf("entry %d is in the place of entry %d", e.Index, d.next))
	}
	d.next++
	d.offset += int64(frameHead + len(content))
	return e, nil
}

// frame reads a frame, and returns its content in a newly allocated slice.
func (d *Decoder) frame() ([]byte, error) {
	var head [frameHead]byte
	if _, err := io.ReadFull(d.in, head[:]); err != nil {
		return nil, err
	}
	length := binary.LittleEndian.Uint32(head[:])
	if length > maxFrame {
		return nil, fmt.Errorf("a length of %d bytes is impossible", length)
	}
	var content []byte
	for len(content) < int(length) {
		have := len(content)
		step := min(int(length)-len(content), readStep)
		content = slices.Grow(content, step)[:have+step]
		if _, err := io.ReadFull(d.in, content[have:]); err != nil {
			return nil, err
		}
	}
	if frameChecksum(head[:4], content) != binary.LittleEndian.Uint32(head[4:]) {
		return nil, errors.New("the checksum is wrong")
	}
	return content, nil
}

// fail adds the offset to an error.
func (d *Decoder) fail(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		err = errCut
	}
	return fmt.Errorf("at offset %d: %w", d.offset, err)
}
