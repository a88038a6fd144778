package link

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"sync/atomic"
)

const (
	// frameHeaderSize is the size of length (uint32), number (uint64), kind (uint8) and group (uint16), all big-endian.
	frameHeaderSize = 4 + minFrameLength
	// minFrameLength is the value of the length field in a frame with no body. The field counts the bytes that follow it.
	minFrameLength = 8 + 1 + 2

	// writeSize is the size in bytes up to which small frames are combined into one write.
	writeSize = 256 << 10
	// firstAllocation is the number of bytes that are allocated for a body before any of it has arrived.
	firstAllocation = 64 << 10
	readBufferSize  = 64 << 10
)

// The kinds of answers.
const (
	answerOK    byte = 0 // the body is what the handler returned
	answerError byte = 1 // the body is the text of the handler's error
)

// frame is a request or an answer on a connection for calls. Requests are numbered from 1, and an answer has the number of its
// request. A frame with number 0 is a ping or the answer to one. Answers have group 0.
type frame struct {
	number uint64
	kind   byte
	group  uint16
	body   []byte
}

// size returns the length of the encoded frame.
func (f *frame) size() int { return frameHeaderSize + len(f.body) }

// append appends the encoded frame to dst.
func (f *frame) append(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint32(dst, uint32(minFrameLength+len(f.body)))
	dst = binary.BigEndian.AppendUint64(dst, f.number)
	dst = append(dst, f.kind)
	dst = binary.BigEndian.AppendUint16(dst, f.group)
	return append(dst, f.body...)
}

// readFrame reads a frame of at most limit bytes. The body is newly allocated. A peer that announces a long frame and does not
// send it costs at most firstAllocation bytes.
func readFrame(r *bufio.Reader, limit int) (frame, error) {
	header, err := r.Peek(frameHeaderSize)
	if err != nil {
		if err == io.EOF && len(header) > 0 {
			err = io.ErrUnexpectedEOF
		}
		return frame{}, err
	}
	length := uint64(binary.BigEndian.Uint32(header))
	f := frame{
		number: binary.BigEndian.Uint64(header[4:]),
		kind:   header[12],
		group:  binary.BigEndian.Uint16(header[13:]),
	}
	if length < minFrameLength || length+4 > uint64(limit) {
		return frame{}, fmt.Errorf("a frame of %d bytes: %w", length+4, errProtocol)
	}
	_, _ = r.Discard(frameHeaderSize) // cannot fail after Peek
	f.body, err = readBody(r, int(length)-minFrameLength)
	return f, err
}

// readBody reads size bytes. The buffer grows only as data arrives.
func readBody(r io.Reader, size int) ([]byte, error) {
	body := make([]byte, min(size, firstAllocation))
	for have := 0; ; {
		n, err := io.ReadFull(r, body[have:])
		have += n
		if err != nil {
			if err == io.EOF {
				err = io.ErrUnexpectedEOF
			}
			return nil, err
		}
		if have == size {
			return body, nil
		}
		grown := make([]byte, min(size, 2*have))
		copy(grown, body)
		body = grown
	}
}

// activityReader sets active whenever it has read something.
type activityReader struct {
	r      io.Reader
	active *atomic.Bool
}

func (a activityReader) Read(p []byte) (int, error) {
	n, err := a.r.Read(p)
	if n > 0 && !a.active.Load() {
		a.active.Store(true)
	}
	return n, err
}
