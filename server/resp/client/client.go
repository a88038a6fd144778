// Package client is the small RESP2 client with which a node and redraft's subcommands talk to nodes. Applications should use a full client
// library.
//
// A reply is a string, an int64, nil, or a []any of replies. An error reply is returned as an [Error].
package client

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

// Conn is a connection to a node. One goroutine at a time may send commands.
type Conn struct {
	net.Conn
	in *bufio.Reader
}

// Error is the text of an error reply.
type Error string

func (e Error) Error() string { return string(e) }

// maxReplySize limits the length of a string and the number of elements in a reply.
const maxReplySize = 1 << 20

// ErrProtocol means that a reply is malformed, or too large.
var ErrProtocol = errors.New("the server does not use the protocol of Redis")

// Dialer opens connections, as net.Dialer does.
type Dialer interface {
	DialContext(ctx context.Context, network, addr string) (net.Conn, error)
}

// New returns a Conn that uses an open connection.
func New(conn net.Conn) *Conn { return &Conn{conn, bufio.NewReader(conn)} }

// Dial connects to a node, with TLS if tlsConfig is not nil. A nil dialer uses TCP. The deadline of ctx, or a one-minute deadline if ctx
// has none, applies to the whole life of the connection.
func Dial(ctx context.Context, dialer Dialer, addr string, tlsConfig *tls.Config) (*Conn, error) {
	if dialer == nil {
		dialer = new(net.Dialer)
	}
	conn, err := dialer.DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	deadline, ok := ctx.Deadline()
	if !ok {
		deadline = time.Now().Add(time.Minute)
	}
	_ = conn.SetDeadline(deadline)
	if tlsConfig == nil {
		return New(conn), nil
	}
	if tlsConfig.ServerName == "" {
		tlsConfig = tlsConfig.Clone()
		tlsConfig.ServerName, _, _ = net.SplitHostPort(addr) // ignore the error: the dialer has accepted addr
	}
	encrypted := tls.Client(conn, tlsConfig)
	if err := encrypted.HandshakeContext(ctx); err != nil {
		_ = conn.Close()
		return nil, err
	}
	return New(encrypted), nil
}

// Auth sends a password, unless it is empty. It is not an error if the server has no password.
func (c *Conn) Auth(password string) error {
	if password == "" {
		return nil
	}
	_, err := c.Do("AUTH", password)
	var refusal Error
	if errors.As(err, &refusal) && strings.Contains(string(refusal), "without any password") {
		return nil
	}
	return err
}

// Do sends a command and returns its reply.
func (c *Conn) Do(words ...string) (any, error) {
	if err := c.Send(words...); err != nil {
		return nil, err
	}
	return c.Receive()
}

// Send sends a command without waiting for its reply.
func (c *Conn) Send(words ...string) error {
	b := fmt.Appendf(nil, "*%d\r\n", len(words))
	for _, w := range words {
		b = fmt.Appendf(b, "$%d\r\n", len(w))
		b = append(b, w...)
		b = append(b, "\r\n"...)
	}
	_, err := c.Conn.Write(b)
	return err
}

// Receive returns the next reply, or the next pub/sub message.
func (c *Conn) Receive() (any, error) { return c.read(0) }

// read reads a reply. depth is the number of arrays around it.
func (c *Conn) read(depth int) (any, error) {
	line, err := c.in.ReadSlice('\n')
	if err != nil {
		return nil, err
	}
	text := strings.TrimRight(string(line), "\r\n")
	if text == "" || depth > 8 {
		return nil, ErrProtocol
	}
	kind, text := text[0], text[1:]
	switch kind {
	case '+':
		return text, nil
	case '-':
		return nil, Error(text)
	}
	n, err := strconv.ParseInt(text, 10, 64)
	switch {
	case err != nil:
		return nil, ErrProtocol
	case kind == ':':
		return n, nil
	case (kind == '$' || kind == '*') && n == -1:
		return nil, nil
	case n < 0 || n > maxReplySize:
		return nil, ErrProtocol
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
	return nil, ErrProtocol
}

// Field returns the value for name in the map reply m, or nil if there is none. In RESP2 a map is an array of alternating names and values.
func Field(m any, name string) any {
	pairs, _ := m.([]any)
	for i := 0; i+1 < len(pairs); i += 2 {
		if pairs[i] == name {
			return pairs[i+1]
		}
	}
	return nil
}
