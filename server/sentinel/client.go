package sentinel

import (
	"context"
	"net"

	"github.com/redraftdb/redraft/cluster/waitlock"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/commandinfo"
	"github.com/redraftdb/redraft/server/resp"
)

// A handler executes a command, and writes its reply to c.out. c.mu is held.
type handler func(c *client, args [][]byte)

// A client is a connection to the Sentinel port.
type client struct {
	srv        *Server
	id         int64
	socket     net.Conn
	conn       *resp.Conn
	ctx        context.Context
	disconnect context.CancelFunc // closes the connection without waiting

	mu            waitlock.Mutex // held while commands are executed or events are written; guards the following fields
	out           resp.Writer
	authenticated bool
	sentPassword  bool // unlike authenticated, false for a client that got in only because no password was required
	user          User // nil for the default user
	name          string
	library       library
	firstRole     firstRole
	subscriptions subscriptions
	quit          bool
}

// blockingConn hides the concrete type of a connection from resp.Conn, so that reads block. If resp.Conn recognizes a socket, it reads
// without blocking, as the event loop requires.
type blockingConn struct{ net.Conn }

func newClient(s *Server, conn net.Conn, id int64) *client {
	c := &client{srv: s, id: id, socket: conn, conn: resp.NewConn(blockingConn{conn}, &s.connOptions)}
	c.ctx, c.disconnect = context.WithCancel(s.ctx)
	return c
}

// run serves the client until the connection ends.
func (c *client) run() {
	context.AfterFunc(c.ctx, func() { _ = c.socket.Close() })
	defer func() {
		c.disconnect()
		_ = c.socket.Close() // context.AfterFunc is asynchronous, and the socket must be closed before Server.Close returns
		c.mu.Lock()
		defer c.mu.Unlock()
		c.unsubscribeAll()
	}()
	if !c.accept() {
		return
	}
	for {
		batch, err := c.conn.Commands()
		switch {
		case err != nil:
			return
		case len(batch) > 0:
			staysOpen := c.executeBatch(batch)
			if !staysOpen {
				return
			}
		default:
			if _, err := c.conn.Receive(); err != nil {
				return
			}
		}
	}
}

// accept does the TLS handshake and applies protected mode. It reports whether the client may send commands.
func (c *client) accept() bool {
	if tlsConn, ok := c.socket.(interface{ HandshakeContext(context.Context) error }); ok {
		ctx, cancel := context.WithTimeout(c.ctx, networkTimeout)
		defer cancel()
		if err := tlsConn.HandshakeContext(ctx); err != nil {
			c.srv.options.Log.Debug("a TLS handshake at the Sentinel port failed", "addr", c.socket.RemoteAddr().String(), "error", err)
			return false
		}
	}
	access := c.access()
	if access.Refusal != "" {
		c.out.Error(access.Refusal)
		c.flush()
		return false
	}
	c.setAuthenticated(access.Password == "")
	return true
}

func (c *client) access() Access { return c.srv.node.Access(c.socket.RemoteAddr()) }

func (c *client) setAuthenticated(yes bool) {
	c.authenticated = yes
	c.conn.SetAuthenticated(yes)
}

// executeBatch executes commands and sends their replies. It reports whether the connection stays open.
func (c *client) executeBatch(batch []byte) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	for len(batch) > 0 && !c.quit && c.ctx.Err() == nil {
		args, rest, ok := resp.ParseCommand(batch, nil)
		if !ok {
			return false
		}
		c.execute(args)
		c.flushIfLarge()
		batch = rest
	}
	c.flush()
	return !c.quit && c.ctx.Err() == nil
}

// execute checks a command and executes it.
func (c *client) execute(args [][]byte) {
	spec, found := c.srv.commands.Lookup(args)
	switch {
	case found == command.Unknown:
		c.out.Error(commandinfo.UnknownCommand(args))
	case found == command.UnknownSub:
		c.out.Error(commandinfo.UnknownSubcommand(spec.Name, args[1]))
	case found == command.MissingSub || !spec.Accepts(len(args)) || len(args) > maxArguments: // inline commands bypass Limits.MaxArgs
		c.out.Error(errArity(spec.FullName()))
	case !spec.Is(command.NoAuth) && c.needsPassword():
		c.out.Error(errNoAuth)
	case !spec.Is(command.NoAuth) && !c.authorize(spec, args): // authorize has written the error, or ended the connection
	case !spec.Is(command.AllowSubscriber) && c.inSubscriberMode():
		c.out.Error(errSubscriber(spec.FullName()))
	default:
		c.srv.executed.Add(1)
		spec.Handler.(handler)(c, args)
	}
}

// authorize reports whether the client's user may run a command. If not, it writes the error, or ends the connection.
func (c *client) authorize(spec *command.Spec, args [][]byte) bool {
	if c.user == nil {
		return true
	}
	if !c.user.Valid() {
		c.quit = true
		return false
	}
	problem := c.user.Refusal(spec, args)
	if problem != "" {
		c.out.Error(problem)
	}
	return problem == ""
}

// needsPassword reports whether the client has to authenticate first.
func (c *client) needsPassword() bool { return !c.authenticated && c.access().Password != "" }

// flushIfLarge calls flush if there are at least flushBytes of replies.
func (c *client) flushIfLarge() {
	if len(c.out.Buf) >= flushBytes {
		c.flush()
	}
}

// flush sends what is in c.out. If that fails, it ends the connection.
func (c *client) flush() {
	if _, err := c.conn.Write(c.out.Buf); err != nil {
		c.disconnect()
	}
	c.out.Reset()
}
