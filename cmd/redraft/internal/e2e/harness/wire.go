package harness

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/fsm/reply"
)

// Wire is a connection that records replies in the format that transcript tests use.
type Wire struct {
	T    *T
	Conn net.Conn
	in   *bufio.Reader
	Out  reply.Recorder
}

// DialWire connects to a server, with RESP2 or RESP3.
func (t *T) DialWire(addr string, protocol int) *Wire {
	t.Helper()
	conn, err := t.Dial(addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	w := &Wire{T: t, Conn: conn, in: bufio.NewReader(conn)}
	if hello := w.Do("HELLO", strconv.Itoa(protocol)); strings.HasPrefix(hello, "-") {
		t.Fatalf("HELLO %d: %s", protocol, hello)
	}
	return w
}

// Do sends a command and returns its reply.
func (w *Wire) Do(words ...string) string {
	w.T.Helper()
	var b strings.Builder
	fmt.Fprintf(&b, "*%d\r\n", len(words))
	for _, s := range words {
		fmt.Fprintf(&b, "$%d\r\n%s\r\n", len(s), s)
	}
	_ = w.Conn.SetDeadline(time.Now().Add(redistest.Timeout))
	if _, err := io.WriteString(w.Conn, b.String()); err != nil {
		w.T.Fatalf("%q: %v", words, err)
	}
	w.Out.Reset()
	if err := w.Read(); err != nil {
		w.T.Fatalf("%q: %v", words, err)
	}
	return w.Out.String()
}

// Expect checks that the reply to a command contains want.
func (w *Wire) Expect(line, want string) {
	w.T.Helper()
	if got := w.Do(strings.Fields(line)...); !strings.Contains(got, want) {
		w.T.Errorf("%s: got %s, want %s", line, got, want)
	}
}

// ExpectPushed checks that the next message from the server contains want.
func (w *Wire) ExpectPushed(want string) {
	w.T.Helper()
	_ = w.Conn.SetDeadline(time.Now().Add(redistest.Timeout))
	w.Out.Reset()
	if err := w.Read(); err != nil || !strings.Contains(w.Out.String(), want) {
		w.T.Errorf("got %s and error %v, want %s", w.Out.String(), err, want)
	}
}

// Read reads one reply and records it.
func (w *Wire) Read() error {
	line, err := w.in.ReadString('\n')
	if err != nil {
		return err
	}
	if len(line) < 3 || !strings.HasSuffix(line, "\r\n") {
		return fmt.Errorf("a reply has the invalid line %q", line)
	}
	kind, text := line[0], line[1:len(line)-2]
	switch kind {
	case '+':
		w.Out.Status(text)
	case '-':
		w.Out.Error(text)
	case '_':
		w.Out.Null()
	case '#':
		w.Out.Bool(text == "t")
	case '(':
		w.Out.BigNumber(text)
	case ',':
		f, err := strconv.ParseFloat(text, 64)
		w.Out.Double(f)
		return err
	default:
		n, err := strconv.ParseInt(text, 10, 64)
		if err != nil {
			return fmt.Errorf("a reply has the invalid line %q", line)
		}
		return w.readLong(kind, n)
	}
	return nil
}

// readLong records a reply whose first line contains a number.
func (w *Wire) readLong(kind byte, n int64) error {
	elements := int(n)
	switch kind {
	case ':':
		w.Out.Int(n)
		return nil
	case '$', '=':
		if n < 0 {
			w.Out.Null()
			return nil
		}
		b := make([]byte, n+2)
		if _, err := io.ReadFull(w.in, b); err != nil {
			return err
		}
		b = b[:n]
		if kind == '=' {
			w.Out.Verbatim(string(b[:3]), string(b[4:]))
		} else {
			w.Out.Bulk(b)
		}
		return nil
	case '*':
		if n < 0 {
			w.Out.NullArray()
			return nil
		}
		w.Out.Array(elements)
	case '~':
		w.Out.Set(elements)
	case '>':
		w.Out.Push(elements)
	case '%':
		w.Out.Map(elements)
		elements *= 2
	default:
		return fmt.Errorf("a reply begins with the unknown type %q", kind)
	}
	for range elements {
		if err := w.Read(); err != nil {
			return err
		}
	}
	return nil
}
