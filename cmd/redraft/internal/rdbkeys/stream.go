package rdbkeys

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
)

// headBytes is how much of a stream's beginning must be the same each time. It includes the time at which the file was written.
const headBytes = 4096

// A Stream is an RDB file that is opened anew for each Read, such as an object in a bucket.
type Stream struct {
	name string
	open func(ctx context.Context, name string) (io.ReadCloser, error)
	head []byte // nil until the first Read
}

// NewStream returns the Stream that open returns for name.
func NewStream(name string, open func(ctx context.Context, name string) (io.ReadCloser, error)) *Stream {
	return &Stream{name: name, open: open}
}

// Read is like File.Read. It returns an error if the file has been replaced since the first Read.
func (s *Stream) Read(ctx context.Context, v Visitor) error {
	r, err := s.open(ctx, s.name)
	if err != nil {
		return err
	}
	defer func() { _ = r.Close() }() // it was only read
	buffered := bufio.NewReaderSize(r, headBytes)
	head, err := buffered.Peek(headBytes)
	switch {
	case err != nil && err != io.EOF:
		return fmt.Errorf("%s: %w", s.name, err)
	case s.head == nil:
		s.head = append([]byte{}, head...)
	case !bytes.Equal(head, s.head):
		return fmt.Errorf("%s was replaced after it had been checked", s.name)
	}
	return read(ctx, s.name, buffered, v)
}

// Close does nothing, because a Stream is open only during Read.
func (s *Stream) Close() {}
