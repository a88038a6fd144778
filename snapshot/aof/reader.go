// Package aof reads the append-only files of Redis and Valkey.
//
// Such a file is a sequence of commands, each an array of bulk strings in RESP. A line that begins with # between two commands is an
// annotation, such as a timestamp. The commands from MULTI to EXEC take effect only together. The first file of a server may begin with an
// RDB file, which package snapshot reads.
//
// Since Redis 7.0 there are several files in one directory. A manifest lists them; see [ParseManifest].
//
// The files have no checksum. Damage is therefore found only if it breaks the format. A Reader trusts nothing in a file: it allocates
// memory only as bytes arrive to fill it, and does not panic on any input.
package aof

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

const (
	// chunk is the size of the buffer, the longest annotation, and the most that is allocated before the bytes have arrived.
	chunk = 64 << 10
	// maxLength is the largest number of arguments of a command, and the largest number of bytes of an argument.
	maxLength = 1<<31 - 1
)

// Errors of a Reader. They are wrapped, with the offset in the file.
var (
	// ErrFormat means that the file is damaged, or is not an AOF.
	ErrFormat = errors.New("corrupt AOF")
	// ErrTruncated means that the file ends in the middle of a command or of a transaction. That is normal after a crash.
	ErrTruncated = errors.New("the AOF ends in the middle of a command or transaction")
)

// Command is a command in a file.
type Command struct {
	// Offset is where the command begins in the file, in bytes.
	Offset int64
	// Args are the command's name and its arguments. There is at least the name.
	Args [][]byte
}

// Reader reads the commands of a file. It holds one command or one transaction in memory. After an error it must not be used.
type Reader struct {
	in       *bufio.Reader
	offset   int64 // offset of the next byte
	complete int64 // see Complete

	// What Next returns. The memory is reused.
	commands []Command
	args     [][]byte
	data     []byte
}

// NewReader returns a Reader for the commands in r. offset is where r begins in its file.
func NewReader(r io.Reader, offset int64) *Reader {
	return &Reader{in: bufio.NewReaderSize(r, chunk), offset: offset, complete: offset}
}

// Complete returns the offset up to which the file consists of whole commands and transactions, as far as it has been read.
func (r *Reader) Complete() int64 { return r.complete }

// Next returns the next command, or all commands of the next transaction without its MULTI and EXEC. They are valid until the next
// call. At the end of the file it returns io.EOF, or ErrTruncated.
//
// As in Redis, an EXEC without a MULTI has no effect, and neither does a second MULTI.
func (r *Reader) Next() ([]Command, error) {
	r.commands = r.commands[:0]
	r.args = r.args[:0]
	r.data = r.data[:0]
	for inMulti := false; ; {
		c, err := r.command()
		switch {
		case errors.Is(err, io.EOF) && r.offset == r.complete:
			return nil, io.EOF
		case errors.Is(err, io.EOF):
			return nil, fmt.Errorf("%w, which begins at byte %d", ErrTruncated, r.complete)
		case err != nil:
			return nil, err
		case c.Args == nil: // an annotation
		case c.is("MULTI"):
			inMulti = true
		case c.is("EXEC"):
			inMulti = false
		case c.is("DISCARD"):
			inMulti = false
			r.commands = r.commands[:0]
		default:
			r.commands = append(r.commands, c)
		}
		if inMulti {
			continue
		}
		r.complete = r.offset
		if len(r.commands) > 0 {
			return r.commands, nil
		}
		r.args, r.data = r.args[:0], r.data[:0]
	}
}

// is reports whether the command has the given name. It ignores the arguments: if Next passed on a MULTI because it had arguments, the
// caller would run it and then wait forever for an EXEC.
func (c Command) is(name string) bool { return bytes.EqualFold(c.Args[0], []byte(name)) }

// command reads a command. For an annotation it returns a Command without Args. The error is io.EOF even if the file ends in the middle of
// a command.
func (r *Reader) command() (Command, error) {
	at := r.offset
	if first, err := r.in.Peek(1); err == nil && first[0] == '#' {
		_, err := r.line()
		return Command{}, err
	}
	count, err := r.length('*')
	if err != nil {
		return Command{}, err
	}
	if count == 0 {
		return Command{}, corrupt(at, "a command without a name")
	}
	first := len(r.args)
	for range count {
		arg, err := r.argument()
		if err != nil {
			return Command{}, err
		}
		r.args = append(r.args, arg)
	}
	return Command{at, slices.Clip(r.args[first:])}, nil
}

// argument reads a bulk string.
func (r *Reader) argument() ([]byte, error) {
	size, err := r.length('$')
	if err != nil {
		return nil, err
	}
	if size+len("\r\n") > cap(r.data)-len(r.data) {
		r.data = make([]byte, 0, chunk) // the arguments before this one keep the old memory
	}
	begin := len(r.data)
	for left := size + len("\r\n"); left > 0; {
		have := len(r.data)
		step := min(left, max(chunk, have-begin))
		r.data = bigcopy.Grow(r.data, step)[:have+step]
		n, err := io.ReadFull(r.in, r.data[have:])
		r.offset += int64(n)
		if err != nil {
			return nil, r.readError(err)
		}
		left -= step
	}
	end := begin + size
	if string(r.data[end:]) != "\r\n" {
		return nil, corrupt(r.offset-2, "an argument does not end after the %d bytes that it should have", size)
	}
	return r.data[begin:end:end], nil
}

// length reads a line that consists of the given mark, '*' or '$', and a number. If the file ends in the middle of the line, the error is
// io.EOF, provided that the line is valid up to that point.
func (r *Reader) length(mark byte) (int, error) {
	at := r.offset
	line, err := r.line()
	if len(line) == 0 || (err != nil && !errors.Is(err, io.EOF)) {
		return 0, err
	}
	n, end := 0, 1
	for ; end < len(line) && '0' <= line[end] && line[end] <= '9' && n <= maxLength; end++ {
		n = 10*n + int(line[end]-'0')
	}
	rest := line[end:]
	lacksDigits := end == 1 && len(rest) > 0
	if line[0] != mark || n > maxLength || lacksDigits || !bytes.HasPrefix([]byte("\r\n"), rest) {
		return 0, corrupt(at, "%.20q is where %c and a number belong", line, mark)
	}
	return n, err
}

// line reads up to a line feed. It returns what it has read, even with an error. The bytes are valid until the next read.
func (r *Reader) line() ([]byte, error) {
	at := r.offset
	line, err := r.in.ReadSlice('\n')
	r.offset += int64(len(line))
	switch {
	case err == nil:
		return line, nil
	case errors.Is(err, bufio.ErrBufferFull):
		return nil, corrupt(at, "a line of more than %d bytes", chunk)
	}
	return line, r.readError(err)
}

// readError returns io.EOF if err is the end of the file, and otherwise err with the offset.
func (r *Reader) readError(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return io.EOF
	}
	return fmt.Errorf("reading the AOF at byte %d: %w", r.offset, err)
}

func corrupt(offset int64, format string, args ...any) error {
	return fmt.Errorf("%w at byte %d: %s", ErrFormat, offset, fmt.Sprintf(format, args...))
}
