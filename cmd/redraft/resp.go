package main

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"time"
)

// client sends commands to a node in RESP2, one at a time. A reply is a string, an int64, nil, or a slice of replies; an error
// reply is a replyError.
type client struct {
	conn net.Conn
	in   *bufio.Reader
}

// replyError is the text of an error reply.
type replyError string

func (e replyError) Error() string { return string(e) }

// maxReplySize limits the length of a string and the number of elements in a reply.
const maxReplySize = 1 << 20

var errAnswer = errors.New("the server does not use the protocol of Redis")

// dialClient connects to a node, with TLS if secure is not nil. The deadline of ctx applies to the whole life of the connection.
func dialClient(ctx context.Context, addr string, secure *tls.Config) (*client, error) {
	dial := (&net.Dialer{}).DialContext
	if secure != nil {
		dial = (&tls.Dialer{Config: secure}).DialContext
	}
	conn, err := dial(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	if deadline, ok := ctx.Deadline(); ok {
		_ = conn.SetDeadline(deadline)
	} else {
		_ = conn.SetDeadline(time.Now().Add(time.Minute))
	}
	return &client{conn, bufio.NewReader(conn)}, nil
}

func (c *client) close() { _ = c.conn.Close() }

// auth sends a password, unless it is empty. It is not an error if the server has no password.
func (c *client) auth(password string) error {
	if password == "" {
		return nil
	}
	_, err := c.do("AUTH", password)
	if refusal := replyError(""); errors.As(err, &refusal) && strings.Contains(string(refusal), "without any password") {
		return nil
	}
	return err
}

// do sends a command and returns its reply.
func (c *client) do(words ...string) (any, error) {
	var b strings.Builder
	fmt.Fprintf(&b, "*%d\r\n", len(words))
	for _, w := range words {
		fmt.Fprintf(&b, "$%d\r\n%s\r\n", len(w), w)
	}
	if _, err := io.WriteString(c.conn, b.String()); err != nil {
		return nil, err
	}
	return c.read(0)
}

// read reads a reply. depth is the number of arrays around it.
func (c *client) read(depth int) (any, error) {
	line, err := c.in.ReadSlice('\n')
	if err != nil {
		return nil, err
	}
	text := strings.TrimRight(string(line), "\r\n")
	if text == "" || depth > 8 {
		return nil, errAnswer
	}
	kind, text := text[0], text[1:]
	switch kind {
	case '+':
		return text, nil
	case '-':
		return nil, replyError(text)
	}
	n, err := strconv.ParseInt(text, 10, 64)
	switch {
	case err != nil:
		return nil, errAnswer
	case kind == ':':
		return n, nil
	case (kind == '$' || kind == '*') && n == -1:
		return nil, nil
	case n < 0 || n > maxReplySize:
		return nil, errAnswer
	case kind == '$':
		b := make([]byte, n+2)
		_, err := io.ReadFull(c.in, b)
		return string(b[:n]), err
	case kind == '*':
		var list []any
		for range n {
			part, err := c.read(depth + 1)
			if err != nil {
				return nil, err
			}
			list = append(list, part)
		}
		return list, nil
	}
	return nil, errAnswer
}
