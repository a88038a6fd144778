package node

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"time"
)

// Client sends commands to a node in RESP2. It shares no code with redraft itself, so that a bug in one cannot hide a bug in the other.
type Client struct {
	conn net.Conn
	in   *bufio.Reader
}

// ErrorReply is the text of an error reply.
type ErrorReply string

func (e ErrorReply) Error() string { return string(e) }

// Dialer connects to an address over TCP.
type Dialer func(ctx context.Context, addr string) (net.Conn, error)

// Dial connects to an address. The deadline of ctx applies to the whole connection, until SetDeadline.
func (d Dialer) Dial(ctx context.Context, addr string) (*Client, error) {
	conn, err := d(ctx, addr)
	if err != nil {
		return nil, err
	}
	if deadline, ok := ctx.Deadline(); ok {
		_ = conn.SetDeadline(deadline)
	}
	return &Client{conn, bufio.NewReader(conn)}, nil
}

// Close closes the connection.
func (c *Client) Close() { _ = c.conn.Close() }

// SetDeadline sets the time by which all following commands must be answered.
func (c *Client) SetDeadline(t time.Time) { _ = c.conn.SetDeadline(t) }

// Do sends a command and returns its answer: a string, an int64, nil, or a slice of answers. An error reply is returned as an
// ErrorReply. After any other error the connection is unusable.
func (c *Client) Do(words ...string) (any, error) {
	if err := c.Send(words); err != nil {
		return nil, err
	}
	return c.Receive()
}

// Send sends commands in one write, and does not wait for their answers. It may run in parallel with Receive.
func (c *Client) Send(commands ...[]string) error {
	var b strings.Builder
	for _, words := range commands {
		fmt.Fprintf(&b, "*%d\r\n", len(words))
		for _, w := range words {
			fmt.Fprintf(&b, "$%d\r\n%s\r\n", len(w), w)
		}
	}
	_, err := io.WriteString(c.conn, b.String())
	return err
}

// Receive returns the next answer, in the same form as Do.
func (c *Client) Receive() (any, error) {
	line, err := c.in.ReadString('\n')
	if err != nil {
		return nil, err
	}
	if len(line) < 3 {
		return nil, fmt.Errorf("a reply begins with %q", line)
	}
	text := line[1 : len(line)-2]
	switch line[0] {
	case '+':
		return text, nil
	case '-':
		return nil, ErrorReply(text)
	case '_':
		return nil, nil
	}
	size, err := strconv.ParseInt(text, 10, 64)
	switch {
	case err != nil:
		return nil, fmt.Errorf("a reply begins with %q", line)
	case line[0] == ':':
		return size, nil
	case size < 0:
		return nil, nil
	case line[0] == '$':
		b := make([]byte, size+2)
		_, err := io.ReadFull(c.in, b)
		return string(b[:size]), err
	case line[0] == '*', line[0] == '>':
		return c.readArray(size)
	case line[0] == '%':
		return c.readArray(2 * size)
	}
	return nil, fmt.Errorf("a reply begins with %q", line)
}

// readArray reads the elements of an array. An error reply among them is an element.
func (c *Client) readArray(size int64) (any, error) {
	list := make([]any, 0, size)
	for range size {
		part, err := c.Receive()
		if refusal, ok := errors.AsType[ErrorReply](err); ok {
			part = refusal
		} else if err != nil {
			return nil, err
		}
		list = append(list, part)
	}
	return list, nil
}

// Field returns the value that follows a name in a reply of names and values, or nil if the name is missing.
func Field(answer any, name string) any {
	list, _ := answer.([]any)
	for i := 0; i+1 < len(list); i += 2 {
		if list[i] == name {
			return list[i+1]
		}
	}
	return nil
}
