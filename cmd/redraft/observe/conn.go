// Package observe reads the state of a cluster as an ordinary client, and describes it as tables and charts. The web console and `redraft
// top` both draw these, so they show the same information.
//
// [Open] logs in. [Conn.Sample] reads the current figures, and a [History] turns them into charts. [Views] lists the other pages, such as
// the slow log and the keys. Only [Conn.Do] can change data. The node applies the user's ACL rules to each command.
//
// All text in tables, charts and facts is printable: it is valid UTF-8, and contains no control characters.
package observe

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Limits of one round trip.
const (
	replyTimeout = 5 * time.Second
	replyBytes   = 8 << 20 // memory for all replies
	valueCost    = 96      // bytes of memory for a value, besides its text
	replyDepth   = 16      // maximum nesting of arrays
	textBytes    = 4 << 20 // how much of the reply to INFO events or CLIENT LIST is kept
)

var (
	errProtocol = errors.New("the server does not use the protocol of Redis")
	errTooLarge = errors.New("the reply is too large to show; use redis-cli")
	errTimeout  = fmt.Errorf("no reply within %v; the node is busy, or waits for other nodes (%w)", replyTimeout, os.ErrDeadlineExceeded)
)

// A Refusal is an error reply of the node, such as "NOPERM this user has no permissions…". The connection can still be used.
type Refusal string

func (r Refusal) Error() string { return Printable(string(r)) }

// Refused reports whether err is a Refusal whose first word is one of codes. Without codes, every Refusal counts.
func Refused(err error, codes ...string) bool {
	var r Refusal
	if !errors.As(err, &r) {
		return false
	}
	code, _, _ := strings.Cut(string(r), " ")
	return len(codes) == 0 || slices.Contains(codes, code)
}

// NeedsLogin reports whether err says that the password is missing or wrong.
func NeedsLogin(err error) bool { return Refused(err, "NOAUTH", "WRONGPASS") }

// A Login is an ACL user and its password. The zero value is the default user without a password.
type Login struct{ User, Password string }

// Name returns the name of the user.
func (l Login) Name() string { return cmp.Or(l.User, "default") }

// A command is a command name followed by its arguments.
type command []string

// A value is a reply in RESP2, or an element of one.
type value struct {
	kind ReplyKind
	text string // a string or a number; a long string is truncated
	size int64  // length of the whole string
	list []value
	err  error // a Refusal
}

// at returns an element of an array; the zero value if there is none.
func (v value) at(i int) value {
	if i < len(v.list) {
		return v.list[i]
	}
	return value{}
}

// field returns the element that follows name in an array of names and values.
func (v value) field(name string) value {
	for i := 0; i < len(v.list); i += 2 {
		if v.list[i].text == name {
			return v.at(i + 1)
		}
	}
	return value{}
}

func (v value) number() int64 { return number(v.text) }

// isCut reports whether the string was truncated, so that v.text is only its beginning.
func (v value) isCut() bool { return v.size > int64(len(v.text)) }

// number parses a decimal integer. It returns 0 if text is not a number.
func number(text string) int64 {
	n, _ := strconv.ParseInt(text, 10, 64)
	return n
}

// A Conn is a connection to a node. One goroutine at a time may use it. It is closed after any error other than a Refusal.
//
// It keeps only the beginning of long strings, so a value of any size costs little memory. Its reads are answered from the node's own copy
// of the data, which works without a leader. They do not change the access times of keys.
type Conn struct {
	conn     net.Conn
	in       *bufio.Reader
	login    Login
	stop     func() bool // detaches the Conn from its context
	budget   int64       // bytes that the replies of this round trip may still take
	starting bool        // the last Sample showed that the node has not caught up yet

	past      *past // the history from the last Sample
	skipsPast bool
}

// Open logs in on conn, and names the connection for CLIENT LIST. conn is closed if Open fails, and when ctx ends.
func Open(ctx context.Context, conn net.Conn, name string, login Login) (*Conn, error) {
	c := &Conn{conn: conn, in: bufio.NewReader(conn), login: login}
	c.stop = context.AfterFunc(ctx, func() { _ = conn.Close() })
	commands := []command{{"RAFT", "CONSISTENCY", "stale"}, {"CLIENT", "SETNAME", name}, {"CLIENT", "NO-TOUCH", "ON"}}
	if login != (Login{}) {
		commands = slices.Insert(commands, 0, c.auth())
	}
	replies, err := c.pipeline(itemBytes, commands...)
	if len(replies) > 0 {
		// An ACL may deny the setup commands, which is harmless. An error in the first reply matters only if it is about the login, or if
		// the node then closed the connection, in which case the error says why.
		first := replies[0].err
		firstMatters := err != nil || login != Login{} || NeedsLogin(first)
		if first != nil && firstMatters {
			err = first
		}
	}
	if err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

func (c *Conn) auth() command { return command{"AUTH", c.login.Name(), c.login.Password} }

// CheckLogin returns an error if the password has become invalid. The node itself does not disconnect a client when its password changes.
func (c *Conn) CheckLogin() error {
	if c.starting { // AUTH might block during startup, and a starting node checks the password on every command anyway
		return nil
	}
	_, err := c.do(itemBytes, c.auth()...)
	return err
}

// Close closes the connection.
func (c *Conn) Close() {
	c.stop()
	_ = c.conn.Close()
}

// do sends one command, and truncates each string in the reply to maxBytes. An error reply is returned as an error.
func (c *Conn) do(maxBytes int64, words ...string) (value, error) {
	replies, err := c.pipeline(maxBytes, words)
	if err != nil {
		return value{}, err
	}
	return replies[0], replies[0].err
}

// pipeline sends commands in one batch, and truncates each string in the replies to maxBytes. If it fails, it returns the replies that it
// has read so far along with the error.
func (c *Conn) pipeline(maxBytes int64, commands ...command) (replies []value, err error) {
	_ = c.conn.SetDeadline(time.Now().Add(replyTimeout))
	sent := make(chan struct{})
	go func() { // write concurrently, because the node may answer before it has read all commands
		defer close(sent)
		_, _ = c.conn.Write(encode(commands)) // if this fails, so does a read
	}()
	defer func() { <-sent }()
	c.budget = replyBytes
	for range commands {
		v, err := c.read(maxBytes, 0)
		if errors.Is(err, os.ErrDeadlineExceeded) {
			err = errTimeout
		}
		if err != nil {
			c.Close()
			return replies, err
		}
		replies = append(replies, v)
	}
	return replies, nil
}

func encode(commands []command) (b []byte) {
	for _, words := range commands {
		b = fmt.Appendf(b, "*%d\r\n", len(words))
		for _, w := range words {
			b = fmt.Appendf(b, "$%d\r\n%s\r\n", len(w), w)
		}
	}
	return b
}

// read reads one value. depth is the number of arrays that enclose it.
func (c *Conn) read(maxBytes int64, depth int) (v value, err error) {
	c.budget -= valueCost
	line, err := c.readLine()
	if err != nil {
		return v, err
	}
	if line == "" || depth > replyDepth {
		return v, errProtocol
	}
	kind, text := line[0], line[1:]
	n, err := strconv.ParseInt(text, 10, 64)
	switch {
	case kind == '+' || kind == ':':
		return value{kind: ReplyKind(kind), text: text}, nil
	case kind == '-':
		return value{kind: ErrorReply, err: Refusal(text)}, nil
	case err != nil || (kind != '$' && kind != '*'):
		return v, errProtocol
	case n < 0: // null
		return v, nil
	case kind == '$':
		return c.readString(n, min(n, maxBytes))
	}
	v.kind = ArrayReply
	for range n {
		element, err := c.read(maxBytes, depth+1)
		if err != nil {
			return v, err
		}
		v.list = append(v.list, element)
	}
	return v, nil
}

// readLine reads a line, which may be longer than the buffer, and returns it without its CRLF.
func (c *Conn) readLine() (string, error) {
	var line []byte
	for {
		piece, err := c.in.ReadSlice('\n')
		line = append(line, piece...)
		c.budget -= int64(len(piece))
		if c.budget < 0 {
			return "", errTooLarge
		} else if !errors.Is(err, bufio.ErrBufferFull) {
			return strings.TrimRight(string(line), "\r\n"), err
		}
	}
}

// readString reads a string of size bytes and the CRLF after it, and keeps only the first maxBytes bytes.
func (c *Conn) readString(size, maxBytes int64) (value, error) {
	c.budget -= maxBytes
	if c.budget < 0 {
		return value{}, errTooLarge
	}
	b := make([]byte, maxBytes)
	if _, err := io.ReadFull(c.in, b); err != nil {
		return value{}, err
	}
	_, err := io.CopyN(io.Discard, c.in, size-maxBytes+int64(len("\r\n")))
	return value{kind: StringReply, text: string(b), size: size}, err
}
