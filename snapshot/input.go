package snapshot

import (
	"fmt"
	"io"

	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// input reads a file through a buffer, and calculates the checksum of the bytes that were consumed. After an error, all methods
// return the same error.
type input struct {
	r        io.Reader
	buf      []byte
	pos, end int    // buf[pos:end] is not consumed yet
	summed   int    // crc includes buf[:summed]
	crc      uint64 // the checksum of everything before buf[summed]
	base     int64  // the offset of buf[0] in the file
	err      error

	// consumed, if not nil, is called with the bytes that the checksum method adds to crc. It does not see the bytes that bypass the
	// buffer; see the direct method.
	consumed func([]byte)
}

func newInput(r io.Reader) input {
	return input{r: r, buf: make([]byte, chunk)}
}

// offset returns how many bytes have been consumed.
func (in *input) offset() int64 {
	return in.base + int64(in.pos)
}

// checksum returns the CRC of all bytes consumed.
func (in *input) checksum() uint64 {
	in.crc = Checksum(in.crc, in.buf[in.summed:in.pos])
	if in.consumed != nil {
		in.consumed(in.buf[in.summed:in.pos])
	}
	in.summed = in.pos
	return in.crc
}

// fail sets the error that all methods return from now on, unless an error is already set. It returns that error.
func (in *input) fail(err error) error {
	if in.err == nil {
		in.err = err
	}
	return in.err
}

// corrupt makes the input fail with ErrFormat, the offset and a description.
func (in *input) corrupt(format string, args ...any) error {
	return in.fail(fmt.Errorf("%w at byte %d: %s", ErrFormat, in.offset(), fmt.Sprintf(format, args...)))
}

// broken makes the input fail with err, an error of the underlying reader.
func (in *input) broken(err error) error {
	return in.fail(readError(in.offset(), err))
}

// fill reads into the buffer, which must have been consumed completely.
func (in *input) fill() error {
	if in.err != nil {
		return in.err
	}
	in.checksum()
	in.base += int64(in.end)
	in.pos, in.end, in.summed = 0, 0, 0
	n, err := io.ReadAtLeast(in.r, in.buf, 1)
	in.end = n
	if err != nil {
		return in.broken(err)
	}
	return nil
}

// byte consumes one byte.
func (in *input) byte() (byte, error) {
	if in.err != nil {
		return 0, in.err
	}
	if in.pos == in.end {
		if err := in.fill(); err != nil {
			return 0, err
		}
	}
	b := in.buf[in.pos]
	in.pos++
	return b, nil
}

// full consumes len(p) bytes into p.
func (in *input) full(p []byte) error {
	for len(p) > 0 {
		if in.err != nil {
			return in.err
		}
		if in.pos == in.end {
			if len(p) >= len(in.buf) {
				return in.direct(p)
			}
			if err := in.fill(); err != nil {
				return err
			}
		}
		n := copy(p, in.buf[in.pos:min(in.end, in.pos+chunk)]) // in chunks: the buffer of a DUMP payload can be huge (see package bigcopy)
		in.pos += n
		p = p[n:]
	}
	return nil
}

// discard consumes n bytes without keeping them.
func (in *input) discard(n uint64) error { return in.pieces(n, func([]byte) {}) }

// pieces consumes n bytes, and passes them to visit as they arrive in the buffer.
func (in *input) pieces(n uint64, visit func([]byte)) error {
	for n > 0 && in.err == nil {
		if in.pos == in.end && in.fill() != nil {
			break
		}
		step := min(n, uint64(in.end-in.pos))
		visit(in.buf[in.pos:][:step])
		in.pos += int(step)
		n -= step
	}
	return in.err
}

// direct reads len(p) bytes straight into p, bypassing the buffer. The buffer must have been consumed completely.
func (in *input) direct(p []byte) error {
	in.checksum()
	in.base += int64(in.end)
	in.pos, in.end, in.summed = 0, 0, 0
	n, err := io.ReadFull(in.r, p)
	in.crc = Checksum(in.crc, p[:n])
	in.base += int64(n)
	if err != nil {
		return in.broken(err)
	}
	return nil
}

// append consumes n bytes and appends them to dst. It allocates memory in steps: first a chunk, and then in each step as many bytes as have
// arrived so far. Once about a sixteenth of the bytes has arrived, it allocates all the rest. So a bogus length costs little memory, and a
// long string leaves little garbage.
func (in *input) append(dst []byte, n uint64) ([]byte, error) {
	begin := len(dst)
	for n > 0 {
		have := len(dst)
		step := int(min(n, uint64(max(chunk, have-begin))))
		if n/16 < uint64(have-begin) {
			dst = bigcopy.Grow(dst, int(n))
		}
		dst = bigcopy.Grow(dst, step)[:have+step]
		if err := in.full(dst[have:]); err != nil {
			return dst[:begin], err
		}
		n -= uint64(step)
	}
	return dst, nil
}
