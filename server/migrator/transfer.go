package migrator

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"strconv"
	"strings"
)

// A transfer reads the snapshot that a source sends, and none of the stream after it. In a disk-based sync the source sends the length
// first. In a diskless sync it sends a random mark before and after the snapshot.
type transfer struct {
	in    *bufio.Reader
	total int64  // length of the snapshot in bytes; 0 if there is a mark
	mark  []byte // nil if the length is known
	read  int64  // bytes read so far
	ended bool   // the mark after the snapshot has been read
}

// beginTransfer reads the line before a snapshot, which has either the length or the mark.
func (l *link) beginTransfer() (*transfer, error) {
	line, err := l.nextLine()
	if err != nil {
		return nil, err
	}
	if mark, ok := strings.CutPrefix(line, "$EOF:"); ok && len(mark) == idLength {
		return &transfer{in: l.in, mark: []byte(mark)}, nil
	}
	total, err := strconv.ParseInt(line[1:], 10, 64)
	if line[0] != '$' || err != nil || total <= 0 {
		return nil, fmt.Errorf("the source has sent %.200q instead of a snapshot", line)
	}
	return &transfer{in: l.in, total: total}, nil
}

// Read implements io.Reader.
func (t *transfer) Read(p []byte) (n int, err error) {
	switch {
	case t.ended || (t.mark == nil && t.read == t.total):
		return 0, io.EOF
	case t.mark == nil:
		n, err = t.in.Read(p[:min(int64(len(p)), t.total-t.read)])
	default:
		n, err = t.readBeforeMark(p)
	}
	t.read += int64(n)
	return n, err
}

func (t *transfer) readBeforeMark(p []byte) (int, error) {
	if _, err := t.in.Peek(len(t.mark)); err != nil {
		return 0, err
	}
	b, _ := t.in.Peek(min(t.in.Buffered(), len(p)+len(t.mark))) // these bytes are already buffered
	n := bytes.Index(b, t.mark)
	switch {
	case n == 0:
		t.ended = true
		_, _ = t.in.Discard(len(t.mark))
		return 0, io.EOF
	case n < 0:
		n = len(b) - len(t.mark) + 1 // the rest may be the beginning of the mark
	}
	return t.in.Read(p[:min(n, len(p))])
}
