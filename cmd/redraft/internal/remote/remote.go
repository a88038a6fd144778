// Package remote gives all subcommands the same flags for naming a server, those of redis-cli, and connects to that server.
//
// A subcommand declares the flags with [AddFlags]. After parsing, [Flags.Server] checks them and returns a [Server]. No error from this
// package contains a password.
package remote

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/dial"
	"github.com/redraftdb/redraft/server/resp/client"
)

// PasswordVariable is the environment variable that may hold the password, as for redis-cli.
const PasswordVariable = "REDISCLI_AUTH"

const defaultUser = "default"

// connectTimeout limits Connect if its context has no deadline.
const connectTimeout = 10 * time.Second

// Server says how to reach a node and log in. With only Addr, it uses neither TLS nor a password.
type Server struct {
	Addr           string // host:port, or the path of a Unix socket
	User, Password string // empty for the default user, and for no password
	PasswordInEnv  bool   // Password came from PasswordVariable, not from the command line

	socket string                                 // the path from --socket, if any; Addr is a Unix socket if it equals this path
	tls    func(host string) (*tls.Config, error) // nil without TLS
	dialer client.Dialer                          // nil for the operating system's network
	first  *firstContact                          // nil unless the Server comes from a command line
}

// String returns the address, so that printing a Server does not show its password.
func (s Server) String() string { return s.Addr }

// Secure reports whether connections use TLS.
func (s Server) Secure() bool { return s.tls != nil }

// At returns the node at addr, with the same login and TLS settings.
func (s Server) At(addr string) Server {
	s.Addr = addr
	return s
}

// Dial opens a connection without logging in. ctx limits only the dialing; the connection has no deadline. Until the node on the
// command line has answered, errors from Dial and from the connection say which port or flag may be wrong.
func (s Server) Dial(ctx context.Context) (net.Conn, error) {
	conn, err := s.dial(ctx)
	switch {
	case s.first == nil || s.first.addr != s.Addr:
		return conn, err
	case err != nil:
		return nil, s.first.explainDial(err)
	}
	return firstConn{conn, s.first}, nil
}

func (s Server) dial(ctx context.Context) (net.Conn, error) {
	switch {
	case s.socket != "" && s.Addr == s.socket:
		return dial.Conn(ctx, s.dialer, "unix", s.Addr, nil)
	case s.tls == nil:
		return dial.Conn(ctx, s.dialer, "tcp", s.Addr, nil)
	}
	host, _, err := net.SplitHostPort(s.Addr)
	if err != nil {
		return nil, err
	}
	config, err := s.tls(host)
	if err != nil {
		return nil, err
	}
	conn, err := dial.Conn(ctx, s.dialer, "tcp", s.Addr, config)
	if err != nil {
		return nil, fmt.Errorf("connecting to %s with TLS: %w", s.Addr, err)
	}
	return conn, nil
}

// Connect opens a connection, and logs in if there is a user or a password. The deadline of ctx applies to the whole life of the
// connection. If ctx has no deadline, Connect takes at most 10 seconds, and the connection has no deadline.
func (s Server) Connect(ctx context.Context) (*client.Conn, error) {
	deadline, ok := ctx.Deadline()
	if !ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, connectTimeout)
		defer cancel()
	}
	conn, err := s.Dial(ctx)
	if err != nil {
		return nil, err
	}
	c := client.New(conn)
	stop := context.AfterFunc(ctx, func() { _ = c.Close() })
	err = s.Login(c)
	if !stop() {
		err = fmt.Errorf("logging in at %s: %w", s.Addr, ctx.Err())
	}
	deadlineErr := c.SetDeadline(deadline)
	err = cmp.Or(err, deadlineErr)
	if err != nil {
		_ = c.Close()
		return nil, err
	}
	return c, nil
}

// ConnectAt is like Connect, but for the node at addr.
func (s Server) ConnectAt(ctx context.Context, addr string) (*client.Conn, error) {
	return s.At(addr).Connect(ctx)
}

// Anonymous returns s without its user and password.
func (s Server) Anonymous() Server {
	s.User = ""
	s.Password = ""
	s.PasswordInEnv = false
	return s
}

// Login sends AUTH if there is a user or a password.
func (s Server) Login(c *client.Conn) error {
	if s.User == "" && s.Password == "" {
		return nil
	}
	_, err := c.Do("AUTH", cmp.Or(s.User, defaultUser), s.Password)
	if hasPrefix(err, "ERR unknown command") { // this reply echoes the password, so do not pass it on
		return errors.New("the server does not know AUTH")
	}
	return err
}

// hasPrefix reports whether err is an error reply that begins with prefix.
func hasPrefix(err error, prefix string) bool {
	reply, _ := errors.AsType[client.Error](err)
	return strings.HasPrefix(string(reply), prefix)
}

// Reach is like Connect, but succeeds only once the server has answered something. After that, a broken connection means that the node has
// stopped, and not that the port is wrong.
func (s Server) Reach(ctx context.Context) (*client.Conn, error) {
	conn, err := s.Connect(ctx)
	if err != nil || s.Password != "" { // the login was answered, and the user may not be allowed to send PING
		return conn, err
	}
	_, err = conn.Do("PING")
	if _, isReply := errors.AsType[client.Error](err); err != nil && !isReply {
		_ = conn.Close()
		return nil, err
	}
	return conn, nil
}
