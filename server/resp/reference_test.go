package resp

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"regexp"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tidwall/redcon"

	"github.com/redraftdb/redraft/fsm/command"
)

// scriptedConn is a connection that returns one piece of a given input for each read, and records what is written.
type scriptedConn struct {
	pieces [][]byte
	answer bytes.Buffer
}

func (c *scriptedConn) Read(p []byte) (int, error) {
	for len(c.pieces) > 0 && len(c.pieces[0]) == 0 {
		c.pieces = c.pieces[1:]
	}
	if len(c.pieces) == 0 {
		return 0, io.EOF
	}
	n := copy(p, c.pieces[0])
	c.pieces[0] = c.pieces[0][n:]
	return n, nil
}

func (c *scriptedConn) Write(p []byte) (int, error)      { return c.answer.Write(p) }
func (c *scriptedConn) Close() error                     { return nil }
func (c *scriptedConn) LocalAddr() net.Addr              { return &net.TCPAddr{} }
func (c *scriptedConn) RemoteAddr() net.Addr             { return &net.TCPAddr{} }
func (c *scriptedConn) SetDeadline(time.Time) error      { return nil }
func (c *scriptedConn) SetReadDeadline(time.Time) error  { return nil }
func (c *scriptedConn) SetWriteDeadline(time.Time) error { return nil }

// testOptions returns options with the default limits, which change can modify.
func testOptions(change func(l *Limits)) *Options {
	l := DefaultLimits()
	if change != nil {
		change(&l)
	}
	o := &Options{Limits: new(atomic.Pointer[Limits])}
	o.Limits.Store(&l)
	return o
}

// newScripted returns a Conn that reads pieces of input.
func newScripted(authenticated bool, pieces ...[]byte) (*Conn, *scriptedConn) {
	c := &scriptedConn{pieces: pieces}
	conn := NewConn(c, testOptions(nil))
	conn.SetAuthenticated(authenticated)
	return conn, c
}

// cutBytes splits in into pieces of one byte.
func cutBytes(in []byte) [][]byte {
	var pieces [][]byte
	for i := range in {
		pieces = append(pieces, in[i:i+1])
	}
	return pieces
}

// cutRandom splits in at random offsets.
func cutRandom(r *rand.Rand, in []byte) [][]byte {
	var pieces [][]byte
	for len(in) > 0 {
		n := min(1+r.IntN(1<<r.IntN(15)), len(in))
		pieces = append(pieces, in[:n])
		in = in[n:]
	}
	return pieces
}

// parseAll reads to the end of the input, and returns all commands. The test fails if redcon's parser does not accept what the
// Conn returns.
func parseAll(t testing.TB, conn *Conn) (commands [][][]byte) {
	t.Helper()
	for {
		batch, err := conn.readCommands()
		for len(batch) > 0 {
			whole, args, _, rest, fault := redcon.ReadNextCommand(bytes.Clone(batch), nil)
			if !whole || fault != nil {
				t.Fatalf("redcon does not accept %.100q: %v", batch, fault)
			}
			commands, batch = append(commands, args), rest
		}
		if err == nil {
			continue
		}
		var refusal *CloseError
		if err != io.EOF && !errors.As(err, &refusal) {
			t.Fatalf("readCommands ended with %v", err)
		}
		if more, again := conn.readCommands(); len(more) != 0 || again != err {
			t.Fatalf("after the error %v readCommands returned %q, %v", err, more, again)
		}
		return commands
	}
}

// passedOn reads to the end of the input. It returns all commands in encoded form, and what the Conn has written by itself.
func passedOn(t testing.TB, conn *Conn, c *scriptedConn) (stream, answer string) {
	t.Helper()
	var b []byte
	for _, command := range parseAll(t, conn) {
		b = AppendCommand(b, command)
	}
	return string(b), c.answer.String()
}

var referenceNumber = regexp.MustCompile(`^(0|-?[1-9][0-9]*)$`)

// referenceRequests is a simple implementation of the protocol, with which a Conn is compared. It returns the commands in the
// input, and the error that ends it, if any.
func referenceRequests(in []byte, limits Limits, authenticated bool) (commands [][][]byte, fault string) {
	for len(in) > 0 {
		if in[0] != '*' {
			line, rest, fault := referenceLine(in, '\n', 1, errInlineTooBig)
			if rest == nil {
				return commands, fault
			}
			words, ok := command.SplitLine(line[:len(line)-1])
			if !ok {
				return commands, errQuotes
			}
			if len(words) > 0 {
				commands = append(commands, words)
			}
			in = rest
			continue
		}
		command, rest, fault := referenceCommand(in, limits, authenticated)
		if rest == nil {
			return commands, fault
		}
		if len(command) > 0 {
			commands = append(commands, command)
		}
		in = rest
	}
	return commands, ""
}

func referenceCommand(in []byte, limits Limits, authenticated bool) (args [][]byte, rest []byte, fault string) {
	line, in, fault := referenceLine(in, '\r', 2, errCountTooBig)
	if in == nil {
		return nil, nil, fault
	}
	count, err := strconv.ParseInt(string(line[1:len(line)-1]), 10, 64)
	switch {
	case err != nil || !referenceNumber.Match(line[1:len(line)-1]) || count > int64(limits.MaxArgs):
		return nil, nil, errCount
	case count > 10 && !authenticated:
		return nil, nil, errCountNoAuth
	}
	for ; count > 0; count-- {
		line, in, fault = referenceLine(in, '\r', 2, errBulkTooBig)
		if in == nil {
			return nil, nil, fault
		}
		if line[0] != '$' {
			return nil, nil, errNoDollar + string(line[:1]) + "'"
		}
		length, err := strconv.ParseInt(string(line[1:len(line)-1]), 10, 64)
		switch {
		case err != nil || !referenceNumber.Match(line[1:len(line)-1]) || length < 0 || length > limits.MaxBulk:
			return nil, nil, errBulk
		case length > 16384 && !authenticated:
			return nil, nil, errBulkNoAuth
		case int64(len(in)) < length+2:
			return nil, nil, ""
		}
		args = append(args, in[:length:length])
		in = in[length+2:]
	}
	return args, in, ""
}

// referenceLine splits in after a line that ends with the byte end. skip is how many bytes to drop from the line's end on. If the
// line is incomplete, rest is nil, and fault is set if the line is too long.
func referenceLine(in []byte, end byte, skip int, tooLong string) (line, rest []byte, fault string) {
	head := in[:min(len(in), maxLine+1)]
	if i := bytes.IndexAny(head, string([]byte{end, 0})); i >= 0 && head[i] == end {
		if i+skip > len(in) {
			return nil, nil, ""
		}
		return in[:i+1], in[i+skip:], ""
	}
	if len(in) > maxLine {
		return nil, nil, tooLong
	}
	return nil, nil, ""
}

// randomRequests returns random commands. Nearly all of them are valid.
func randomRequests(r *rand.Rand, commands int) []byte {
	var b []byte
	for range commands {
		switch r.IntN(12) {
		case 0:
			b = append(b, []string{"\r\n", "\n", "*0\r\n", "*-1\r\n", " \r\n"}[r.IntN(5)]...)
		case 1:
			b = append(b, []string{"PING\r\n", "PING a\n", "PING \"a b\\x41\\n\"\r\n", "ECHO 'a\\'b'\r\n", "ECHO a\"b\"\r\n"}[r.IntN(5)]...)
		case 2:
			b = AppendCommand(b, [][]byte{[]byte("PING")})
		default:
			arg := make([]byte, r.IntN(1<<r.IntN(13)))
			for i := range arg {
				arg[i] = byte(r.Uint32())
			}
			b = AppendCommand(b, [][]byte{[]byte("ECHO"), arg})
		}
	}
	return b
}

// corrupt returns b with up to three random changes.
func corrupt(r *rand.Rand, b []byte) []byte {
	b = bytes.Clone(b)
	for range r.IntN(3) + 1 {
		if len(b) < 8 {
			break
		}
		i := r.IntN(len(b))
		if r.IntN(2) == 0 { // there are more headers at the beginning
			i = r.IntN(min(len(b), 24))
		}
		switch r.IntN(4) {
		case 0:
			b = b[:i]
		case 1:
			b = append(b[:i], b[i+1:]...)
		default:
			b[i] = "*$\r\n0123456789-+ \"'\\x\x00\xffP"[r.IntN(24)]
		}
	}
	return b
}

func newRand(t testing.TB) *rand.Rand {
	seed := uint64(time.Now().UnixNano())
	t.Logf("seed %d", seed)
	return rand.New(rand.NewPCG(seed, 1))
}

// checkAgainstReference compares the commands and errors of a Conn that gets in as pieces with those of referenceRequests.
func checkAgainstReference(t testing.TB, in []byte, authenticated bool, pieces [][]byte) {
	t.Helper()
	conn, c := newScripted(authenticated, pieces...)
	got := parseAll(t, conn)
	want, fault := referenceRequests(in, DefaultLimits(), authenticated)
	foreign := false
	for i, command := range want {
		foreign = isHTTP(command[0])
		if foreign {
			want, fault = want[:i], ""
			break
		}
	}
	if len(got) != len(want) {
		t.Fatalf("input %.300q: %d commands, want %d", in, len(got), len(want))
	}
	for i := range want {
		if len(got[i]) != len(want[i]) {
			t.Fatalf("input %.300q: command %d has %d arguments, want %d", in, i, len(got[i]), len(want[i]))
		}
		for j := range want[i] {
			if !bytes.Equal(got[i][j], want[i][j]) {
				t.Fatalf("input %.300q: argument %d of command %d is %.80q, want %.80q", in, j, i, got[i][j], want[i][j])
			}
		}
	}
	answer := ""
	if fault != "" {
		answer = string(AppendError(nil, "ERR "+fault))
	}
	if c.answer.String() != answer {
		t.Fatalf("input %.300q: answered %q, want %q", in, c.answer.String(), answer)
	}
	if cap(conn.buf) > max(maxBuffer, 2*len(in)) {
		t.Fatalf("input %.300q: the buffer has %d bytes", in, cap(conn.buf))
	}
}
