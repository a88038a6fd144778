package snapshot

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
)

// Verify reads a whole snapshot and checks that its version is at most Version, that its checksum is correct, and that nothing follows the
// end. It does not look at the entries, so it takes only as long as it takes to calculate the checksum. Files of version 4 or less, and
// those with a checksum of 0, have no checksum. For these, Verify only checks that they end with the right opcode.
//
// An error wraps ErrFormat, ErrVersion, ErrChecksum or the error of r.
func Verify(r io.Reader) error { return verify(r, false) }

// VerifyAny is like Verify, but for a file of any version that a Reader reads. The file may be compressed.
func VerifyAny(r io.Reader) error { return verify(r, true) }

func verify(r io.Reader, anyVersion bool) error {
	buf := make([]byte, chunk)
	n, err := io.ReadFull(r, buf[:headerLen])
	if err != nil {
		return readError(int64(n), err)
	}
	if anyVersion && isCompressed(buf) {
		r, err = newDecompressor(buf[:n], r)
		if err != nil {
			return err
		}
		n, err = io.ReadFull(r, buf[:headerLen])
		if err != nil {
			return readError(int64(n), err)
		}
	}
	version, err := parseHeader(buf[:n])
	if err != nil {
		return err
	}
	if version > Version && !anyVersion {
		return versionError(version)
	}
	return verifyEnd(r, buf, version)
}

// verifyEnd reads the rest of a file whose header is in buf, and checks its end.
func verifyEnd(r io.Reader, buf []byte, version int) error {
	sum, tail, size, err := sumAllBut(r, buf, headerLen, trailerLen(version))
	switch {
	case err != nil:
		return err
	case Op(tail[0]) != OpEOF:
		return fmt.Errorf("%w at byte %d: the file is cut off, or has other data after its end", ErrFormat, size)
	case len(tail) == 1:
		return nil
	}
	want := binary.LittleEndian.Uint64(tail[1:])
	sum = Checksum(sum, tail[:1])
	if want != 0 && want != sum {
		return checksumError(size-8, want, sum)
	}
	return nil
}

// trailerLen returns the size of a file's trailer: the opcode and, if the version has one, the checksum.
func trailerLen(version int) int {
	if version < checksumSince {
		return 1
	}
	return 1 + 8
}

// sumAllBut reads r to its end. It returns the checksum of all but the last tailLen bytes, those last bytes, and the size of the file. buf
// must begin with the header, which has already been read, and buffered must be the header's length.
func sumAllBut(r io.Reader, buf []byte, buffered, tailLen int) (sum uint64, tail []byte, total int64, err error) {
	sum = Checksum(0, buf[:buffered])
	total = int64(buffered)
	buffered = 0
	for err == nil {
		var n int
		n, err = io.ReadFull(r, buf[buffered:])
		buffered += n
		total += int64(n)
		if done := buffered - tailLen; done > 0 {
			sum = Checksum(sum, buf[:done])
			buffered = copy(buf, buf[done:buffered])
		}
	}
	atEnd := errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
	if errors.Is(err, ErrFormat) || !atEnd {
		return 0, nil, 0, readError(total, err)
	}
	if buffered < tailLen {
		return 0, nil, 0, readError(total, io.ErrUnexpectedEOF)
	}
	return sum, buf[:tailLen], total, nil
}
