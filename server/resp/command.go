package resp

import (
	"bytes"
	"strconv"

	"github.com/tidwall/redcon"

	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// ParseCommand parses the first command of a batch that Conn.Commands returned. It appends the arguments to buf, without copying
// their bytes, and returns the rest of the batch. ok is false if the batch does not start with a complete command.
//
// It may panic on bytes that a Conn has not checked. Use DecodeCommand for those.
func ParseCommand(batch []byte, buf [][]byte) (args [][]byte, rest []byte, ok bool) {
	// Preallocate for a command with millions of arguments, so that the list does not grow by append. If batch[2] is a CR, the count has
	// only one digit.
	if len(batch) > maxBuffer && batch[2] != '\r' {
		if count, _ := cutHeader(batch, '*'); count > cap(buf) {
			buf = make([][]byte, 0, count)
		}
	}
	complete, args, _, rest, err := redcon.ReadNextCommand(batch, buf)
	return args, rest, complete && err == nil
}

// DecodeCommand returns the arguments of a command that AppendCommand encoded, without copying their bytes. It returns nil for any other
// bytes.
func DecodeCommand(b []byte) (args [][]byte) {
	count, b := cutHeader(b, '*')
	for range count {
		var n int
		n, b = cutHeader(b, '$')
		if n < 0 || !bytes.HasPrefix(b[n:], []byte("\r\n")) {
			return nil
		}
		args = append(args, b[:n:n])
		b = b[n+2:]
	}
	if len(b) > 0 {
		return nil
	}
	return args
}

// cutHeader parses the first line of b as a header such as "*3" or "$5", and returns the number in it and the bytes after it. n is -1 if
// the line does not start with the byte kind, or if the number is negative or larger than len(rest).
func cutHeader(b []byte, kind byte) (n int, rest []byte) {
	line, rest, _ := bytes.Cut(b, []byte("\r\n"))
	digits, ok := bytes.CutPrefix(line, []byte{kind})
	n, err := strconv.Atoi(string(digits))
	if !ok || err != nil || n < 0 || n > len(rest) {
		return -1, nil
	}
	return n, rest
}

// AppendCommand appends a command as clients send it: an array of bulk strings.
func AppendCommand(dst []byte, args [][]byte) []byte {
	dst = append(dst, '*')
	dst = strconv.AppendInt(dst, int64(len(args)), 10)
	dst = append(dst, '\r', '\n')
	for _, arg := range args {
		dst = append(dst, '$')
		dst = strconv.AppendInt(dst, int64(len(arg)), 10)
		dst = append(dst, '\r', '\n')
		dst = bigcopy.Append(dst, arg)
		dst = append(dst, '\r', '\n')
	}
	return dst
}
