package migrator

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"

	"github.com/redraftdb/redraft/cluster/panics"
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// A batch is a section of the stream that is applied as one item. It never ends inside a transaction.
type batch struct {
	items [][]byte
	bytes int   // total size of the items
	end   int64 // the stream offset at the end of the batch
	db    int   // the database that is selected at that offset
}

func newBatch(items [][]byte, end int64, db int) batch {
	b := batch{items: items, end: end, db: db}
	for _, item := range items {
		b.bytes += len(item)
	}
	return b
}

// add appends next, which must follow b in the stream, to b.
func (b *batch) add(next batch) {
	b.items = append(b.items, next.items...)
	b.bytes += next.bytes
	b.end = next.end
	b.db = next.db
}

// stream applies the source's stream until an error occurs. Another goroutine reads commands while this one waits for a proposal to be
// applied. The commands that arrive meanwhile form the next batch.
func (a *attempt) stream(ctx context.Context, db int) error {
	q := newQueue()
	r := &commandReader{in: a.link.in, offset: a.at.Offset}
	a.helpers.Go(panics.Guard(a.c.Fatal, func() { q.fail(a.readStream(ctx, r, db, q)) }))
	for {
		_ = a.acknowledge() // the reader notices a broken connection
		if !q.isFull() {    // the reader has not had to wait for the cluster
			a.resetLag()
		}
		b, err := q.take(ctx)
		a.fallBehind()
		if err == nil {
			err = a.apply(ctx, b.end, b.db, b.items)
		}
		if err != nil {
			return err
		}
	}
}

// readStream puts the commands of the stream into q, until an error occurs.
func (a *attempt) readStream(ctx context.Context, r *commandReader, db int, q *queue) error {
	commands := fsm.ForeignStream{DB: db}
	for {
		if !commands.InMulti() {
			r.start = r.offset
			r.limit = r.offset + min(a.c.Machine.MaxUpload(), offsetLimit/2)
		}
		args, err := r.next()
		if err != nil {
			return err
		}
		items, err := a.c.Machine.Translate(&commands, args)
		if err != nil {
			return permanent("the stream of the source, before offset %d: %w", r.offset, err)
		}
		if commands.InMulti() {
			continue
		}
		if err := q.put(ctx, newBatch(items, r.offset, commands.DB)); err != nil {
			return err
		}
	}
}

// A commandReader reads the commands of a stream, and counts its bytes.
type commandReader struct {
	in     *bufio.Reader
	offset int64 // the offset of the next byte
	start  int64 // the offset of the current command or transaction
	limit  int64 // the offset by which that command or transaction must end
	args   [][]byte
	buf    []byte // holds the arguments
}

// tooLong returns the error for a command or a transaction that is too long. unreadBytes is how many bytes the source has announced beyond
// those already read.
func (r *commandReader) tooLong(unreadBytes int64) error {
	return permanentError{fmt.Errorf("a command or a transaction of the source is longer than max-upload-bytes; raise that. "+
		"It has at least %d bytes, and the limit is %d", uint64(r.offset-r.start+unreadBytes), r.limit-r.start)}
}

// next returns the arguments of the next command, which are valid until the next call. An empty line has no arguments.
func (r *commandReader) next() ([][]byte, error) {
	clear(r.args)
	if cap(r.buf) > batchBytes || cap(r.args) > batchBytes {
		r.args, r.buf = nil, nil
	}
	r.args, r.buf = r.args[:0], r.buf[:0]
	line, err := r.line()
	if err != nil || len(line) == 0 {
		return nil, err
	}
	count, err := r.length(line, '*')
	for ; err == nil && count > 0; count-- {
		err = r.argument()
	}
	return r.args, err
}

// line reads a line, and returns it without its line ending.
func (r *commandReader) line() ([]byte, error) {
	line, err := r.in.ReadSlice('\n')
	r.offset += int64(len(line))
	if r.offset > r.limit {
		return nil, r.tooLong(0)
	}
	return bytes.TrimRight(line, "\r\n"), err
}

// length returns the number in a line that must begin with kind.
func (r *commandReader) length(line []byte, kind byte) (int64, error) {
	if len(line) > 0 && line[0] == kind {
		if n, ok := fsm.ParseInt(line[1:]); ok && n >= 0 {
			return n, nil
		}
	}
	return 0, fmt.Errorf("the stream of the source has %.40q instead of a length, before offset %d", line, r.offset)
}

// argument reads an argument. It allocates memory only as the bytes arrive.
func (r *commandReader) argument() error {
	line, err := r.line()
	if err != nil {
		return err
	}
	n, err := r.length(line, '$')
	if err != nil {
		return err
	}
	if n > r.limit-r.offset {
		return r.tooLong(n)
	}
	begin := len(r.buf)
	for left := int(n) + 2; left > 0; { // 2 for the CRLF
		have := len(r.buf)
		step := min(left, max(bufferBytes, len(r.buf)))
		r.buf = bigcopy.Grow(r.buf, step)[:have+step]
		if _, err := io.ReadFull(r.in, r.buf[have:]); err != nil {
			return err
		}
		left -= step
	}
	r.offset += n + 2
	arg, ok := bytes.CutSuffix(r.buf[begin:], []byte("\r\n"))
	if !ok {
		return fmt.Errorf("the stream of the source has an argument that is longer than announced, before offset %d", r.offset)
	}
	r.args = append(r.args, arg)
	return nil
}
