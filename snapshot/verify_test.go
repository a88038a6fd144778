package snapshot

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"slices"
	"testing"
	"testing/iotest"
)

// TestVerify checks that Verify accepts complete files, and refuses them with an additional or a changed byte.
func TestVerify(t *testing.T) {
	t.Parallel()
	files := [][]byte{writeFile(t, func(*Writer) {}), sample(t)}
	// These files end shortly before, at and shortly after the end of the buffer.
	for n := chunk - 40; n < chunk; n++ {
		files = append(files, writeFile(t, func(w *Writer) { w.Aux("n", make([]byte, n)) }))
	}
	for _, b := range files {
		for _, r := range []io.Reader{
			bytes.NewReader(b), iotest.HalfReader(bytes.NewReader(b)), iotest.DataErrReader(bytes.NewReader(b)),
		} {
			if err := Verify(r); err != nil {
				t.Fatalf("a file of %d bytes: %v", len(b), err)
			}
		}
		if err := Verify(bytes.NewReader(append(slices.Clone(b), 0))); !errors.Is(err, ErrFormat) {
			t.Errorf("file of %d bytes, and one more byte: got error %v, want ErrFormat", len(b), err)
		}
		damaged := slices.Clone(b)
		damaged[len(b)-10] ^= 1
		if err := Verify(bytes.NewReader(damaged)); err == nil {
			t.Errorf("file of %d bytes, with a changed byte: got no error", len(b))
		}
		unchecked := append(slices.Clone(b[:len(b)-8]), make([]byte, 8)...)
		if err := Verify(bytes.NewReader(unchecked)); err != nil {
			t.Errorf("file of %d bytes without a checksum: %v", len(b), err)
		}
	}
}

// TestVerifyRefuses checks that Verify refuses truncated and damaged files.
func TestVerifyRefuses(t *testing.T) {
	t.Parallel()
	b := sample(t)
	for n := range b {
		// If a file is truncated after a byte that looks like the end mark, the error is ErrChecksum.
		if err := Verify(bytes.NewReader(b[:n])); !errors.Is(err, ErrFormat) && !errors.Is(err, ErrChecksum) {
			t.Errorf("first %d of %d bytes: got error %v, want ErrFormat or ErrChecksum", n, len(b), err)
		}
	}
	for i := range len(b) * 8 {
		b[i/8] ^= 1 << (i % 8)
		if err := Verify(bytes.NewReader(b)); err == nil {
			// If the bit changes the version to one without a checksum, Verify must notice that the file does not
			// end at its end mark.
			t.Errorf("the file is accepted although bit %d of byte %d has changed", i%8, i/8)
		}
		b[i/8] ^= 1 << (i % 8)
	}
	sum := binary.LittleEndian.Uint64(b[len(b)-8:])
	binary.LittleEndian.PutUint64(b[len(b)-8:], sum+1)
	if err := Verify(bytes.NewReader(b)); !errors.Is(err, ErrChecksum) {
		t.Errorf("wrong checksum: got error %v, want ErrChecksum", err)
	}
	diskError := errors.New("disk error")
	err := Verify(io.MultiReader(bytes.NewReader(b[:100]), iotest.ErrReader(diskError)))
	if !errors.Is(err, diskError) || errors.Is(err, ErrFormat) {
		t.Errorf("reader that fails: got error %v, want only its own", err)
	}
	for file, want := range map[string]error{
		"REDIS0004\xff": nil, "REDIS0004\xfe": ErrFormat, "REDIS0004": io.ErrUnexpectedEOF,
		"REDIS0011\xff": ErrVersion, "RUDIS0010\xff": ErrFormat, "": io.ErrUnexpectedEOF,
		"REDIS0005\xff": io.ErrUnexpectedEOF, "REDIS0005\xff\x00\x00\x00\x00\x00\x00\x00\x00": nil,
	} {
		if err := Verify(bytes.NewReader([]byte(file))); !errors.Is(err, want) {
			t.Errorf("%q: got error %v, want %v", file, err, want)
		}
	}
}
