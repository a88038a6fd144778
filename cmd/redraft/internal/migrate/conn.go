package migrate

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/dial"
	"github.com/redraftdb/redraft/cmd/redraft/transfer"
	"github.com/redraftdb/redraft/server/resp/client"
)

const (
	dialTimeout  = 3 * time.Second
	replyTimeout = 15 * time.Second // longer than the default request-timeout
)

// A conn is a connection to one server, which is opened whenever it is needed. One goroutine at a time may use it.
type conn struct {
	addr     string
	endpoint transfer.Endpoint // the login, and the host that the user has named
	sides    *transfer.Options
	prepare  func(*client.Conn) error // is called after each login; may be nil

	open *client.Conn // nil while there is no connection
}

func newConn(sides *transfer.Options, e transfer.Endpoint) *conn {
	return &conn{addr: net.JoinHostPort(e.Host, e.Port), endpoint: e, sides: sides}
}

func (c *conn) hostPort() (host, port string) {
	host, port, _ = net.SplitHostPort(c.addr)
	return host, port
}

// do sends a command that is safe to send twice. If an idle connection turns out to be closed, do opens another.
func (c *conn) do(ctx context.Context, words ...string) (reply any, err error) {
	ask := func(open *client.Conn) (err error) {
		reply, err = open.Do(words...)
		return err
	}
	reused := c.open != nil
	err = c.use(ctx, ask)
	if reused && wasClosed(err) {
		err = c.use(ctx, ask)
	}
	return reply, err
}

// use calls work with an open connection, which fails after replyTimeout or when ctx ends.
func (c *conn) use(ctx context.Context, work func(*client.Conn) error) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	isNew := c.open == nil
	if isNew {
		raw, err := c.dial(ctx)
		if err != nil {
			return cmp.Or(context.Cause(ctx), err)
		}
		c.open = client.New(raw)
	}
	open := c.open
	stop := context.AfterFunc(ctx, func() { _ = open.Close() })
	err := open.SetDeadline(time.Now().Add(replyTimeout))
	if isNew && err == nil {
		err = c.logIn()
	}
	usable := err == nil
	if usable {
		err = work(open)
		usable = err == nil || isReply(err)
	}
	if !stop() {
		usable = false
		err = context.Cause(ctx)
	}
	if !usable {
		c.close()
	}
	return withoutArguments(err)
}

// dial connects to the server. The nodes of a cluster may share a certificate or have one each, so dial accepts a certificate for the host
// that the user has named, and one for the host in addr.
func (c *conn) dial(ctx context.Context) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	var secure *tls.Config
	if c.endpoint.Secure {
		var err error
		secure, err = c.sides.TLS(c.endpoint.Host)
		if err != nil {
			return nil, err
		}
	}
	raw, err := dial.Conn(ctx, c.sides.Dialer, "tcp", c.addr, secure)
	host, _ := c.hostPort()
	if _, wrongName := errors.AsType[x509.HostnameError](err); wrongName && host != c.endpoint.Host {
		secure, err = c.sides.TLS(host)
		if err != nil {
			return nil, err
		}
		return dial.Conn(ctx, c.sides.Dialer, "tcp", c.addr, secure)
	}
	return raw, err
}

func (c *conn) logIn() (err error) {
	if e := c.endpoint; e.User != "" {
		_, err = c.open.Do("AUTH", e.User, e.Password)
	} else {
		err = c.open.Auth(e.Password)
	}
	if err != nil || c.prepare == nil {
		return err
	}
	return c.prepare(c.open)
}

func (c *conn) close() {
	if c.open != nil {
		_ = c.open.Close()
		c.open = nil
	}
}

// explain adds advice to an error from the first command.
func (c *conn) explain(err error) error {
	failure, isNet := errors.AsType[net.Error](err)
	switch {
	case hasCode(err, "NOAUTH"), hasCode(err, "WRONGPASS"):
		return fmt.Errorf("%w Give its password in %s, or in the URL after a colon: redis://:PASSWORD@host:port", err, c.endpoint.PasswordVariable)
	case c.endpoint.Secure && isNet && failure.Timeout():
		return fmt.Errorf("%w; check that this port uses TLS", err)
	case c.endpoint.Secure && wasClosed(err):
		return fmt.Errorf("%w; check whether it needs --cert and --key", err)
	case wasClosed(err):
		return fmt.Errorf("%w; if this port uses TLS, write its URL with rediss://", err)
	}
	return err
}

func wasClosed(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
}

// withoutArguments removes the arguments that the reply to an unknown command echoes, because they may include a password.
func withoutArguments(err error) error {
	if text, _, echoes := strings.Cut(replyText(err), ", with args beginning with"); echoes {
		return client.Error(text)
	}
	return err
}

// replyText returns the text of an error reply, or an empty string for any other error.
func replyText(err error) string {
	reply, _ := errors.AsType[client.Error](err)
	return string(reply)
}

func isReply(err error) bool { return replyText(err) != "" }

func hasCode(err error, code string) bool { return strings.HasPrefix(replyText(err), code+" ") }

// isUnknown reports whether err says that a command does not exist, for example because it was renamed.
func isUnknown(err error) bool {
	text := strings.ToLower(replyText(err))
	return strings.Contains(text, "unknown command") || strings.Contains(text, "unknown subcommand")
}

// A server runs commands. It is a conn, or a cluster.
type server interface {
	do(ctx context.Context, words ...string) (any, error)
}

// fields are the fields of INFO, or the parameters from CONFIG GET, by name.
type fields map[string]string

// number returns a field as an integer, or 0 if it is missing.
func (f fields) number(name string) int64 {
	n, _ := strconv.ParseInt(f[name], 10, 64)
	return n
}

// keys returns the total number of keys in INFO keyspace, and the highest database that has any.
func (f fields) keys() (total int64, lastDB int) {
	for name, value := range f {
		var db int
		var keys int64
		if _, err := fmt.Sscanf(name+" "+value, "db%d keys=%d", &db, &keys); err == nil {
			total += keys
			lastDB = max(lastDB, db)
		}
	}
	return total, lastDB
}

// readInfo returns the fields of some sections of INFO, or of the default sections.
func readInfo(ctx context.Context, s server, sections ...string) (fields, error) {
	reply, err := s.do(ctx, append([]string{"INFO"}, sections...)...)
	return parseInfo(reply), err
}

func parseInfo(reply any) fields {
	f := fields{}
	text, _ := reply.(string)
	for line := range strings.Lines(text) {
		if name, value, ok := strings.Cut(strings.TrimSpace(line), ":"); ok {
			f[name] = value
		}
	}
	return f
}

// readConfig returns all parameters.
func readConfig(ctx context.Context, s server) (fields, error) {
	reply, err := s.do(ctx, "CONFIG", "GET", "*")
	f := fields{}
	words := texts(reply)
	for i := 0; i+1 < len(words); i += 2 {
		f[words[i]] = words[i+1]
	}
	return f, err
}

// elements returns the elements of an array reply, or nil for any other reply.
func elements(reply any) []any {
	list, _ := reply.([]any)
	return list
}

// texts returns the elements of an array reply as strings.
func texts(reply any) (words []string) {
	for _, e := range elements(reply) {
		words = append(words, fmt.Sprint(e))
	}
	return words
}

// sleep waits for d. If ctx ends first, it returns the cause.
func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
