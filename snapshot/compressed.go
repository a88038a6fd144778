package snapshot

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/pierrec/lz4/v4"
)

// Valkey can compress a whole file. Such a file begins with "VCS" and four bytes: the version of this envelope, the codec, 0, and
// the kind of the content. An LZ4 frame with the RDB file follows.
const (
	compressedMagic = "VCS"
	lz4Envelope     = compressedMagic + "\x01\x01\x00\x01"
)

func isCompressed(h []byte) bool { return bytes.HasPrefix(h, []byte(compressedMagic)) }

// Compressed reports whether the file is compressed as a whole. It is false until Next has read the header.
func (r *Reader) Compressed() bool { return r.compressed }

// decompress makes the Reader read the content of a compressed file. h holds the file's first bytes, which have already been consumed.
func (r *Reader) decompress(h []byte) error {
	content, err := newDecompressor(h, io.MultiReader(bytes.NewReader(r.buf[r.pos:r.input.end]), r.r))
	if err == nil {
		r.input = newInput(content)
		r.compressed = true
	}
	return err
}

// endCompressed reads to the end of the LZ4 frame, so that the frame's checksum is verified. That matters because the RDB file inside may
// have no checksum of its own.
func (r *Reader) endCompressed() error {
	if r.pos == r.input.end {
		_, err := io.ReadFull(r.r, r.small[:1])
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return r.broken(err)
		}
	}
	return r.corrupt("compressed data after the end of the file")
}

// decompressor reads the content of a compressed file. Its errors wrap ErrFormat, except for errors of the underlying reader. After an
// error, Read returns the same error.
type decompressor struct {
	frame *lz4.Reader // decodes in the caller's goroutine
	file  *watchedReader
	err   error
}

// newDecompressor returns the content of a compressed file. h holds its first headerLen bytes, and rest provides the remainder.
func newDecompressor(h []byte, rest io.Reader) (io.Reader, error) {
	begin, ok := bytes.CutPrefix(h, []byte(lz4Envelope))
	if !ok {
		return nil, fmt.Errorf("%w at byte 0: the envelope of the compressed file is % x, and only LZ4 (% x) can be read; "+
			"let Valkey save the file without compression", ErrVersion, h[:len(lz4Envelope)], lz4Envelope)
	}
	file := &watchedReader{r: io.MultiReader(bytes.NewReader(bytes.Clone(begin)), rest)}
	return &decompressor{frame: lz4.NewReader(file), file: file}, nil
}

func (d *decompressor) Read(p []byte) (n int, err error) {
	if d.err != nil {
		return 0, d.err
	}
	n, err = d.frame.Read(p)
	switch {
	case d.file.err != nil:
		d.err = d.file.err
	case err == nil || errors.Is(err, io.EOF):
		d.err = err
	default:
		d.err = fmt.Errorf("%w: the compressed data are damaged: %w", ErrFormat, err)
	}
	return n, d.err
}

// watchedReader remembers an error of a reader, other than io.EOF.
type watchedReader struct {
	r   io.Reader
	err error
}

func (w *watchedReader) Read(p []byte) (int, error) {
	n, err := w.r.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		w.err = err
	}
	return n, err
}
