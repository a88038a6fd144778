package server

import (
	"crypto/tls"
	"net"
	"slices"
	"time"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/listen"
)

// Console is what a web console needs from a server, beyond ordinary client commands. Any goroutine may call its methods.
type Console struct{ server *Server }

// ConsoleOf returns the Console of a server.
func ConsoleOf(s *Server) Console { return Console{s} }

// Serve is like Server.Serve, but the clients are never in cluster mode, so they reach the keys of all groups. A client is disconnected
// when its unsent replies reach maxReply bytes. If maxReply is 0, only client-output-buffer-limit applies.
func (c Console) Serve(l net.Listener, maxReply int64) {
	c.server.listeners.Add(listen.Listener{Listener: l, Plain: true, MaxReply: maxReply})
}

// TLS returns the current configuration for HTTPS. It returns nil unless http-tls is set.
func (c Console) TLS() *tls.Config {
	if certs := c.server.node.Settings.TLS.Current(); certs != nil {
		return certs.HTTP
	}
	return nil
}

// NoteCommit records how long a log entry took from being proposed to being applied, for INFO history. It does not block.
func (c Console) NoteCommit(took time.Duration) { c.server.families.info.History.Own.NoteCommit(took) }

// Find returns the command that a request would run, taking rename-command into account. If the subcommand is missing or unknown, it
// returns the container command, such as CONFIG. It returns nil for an unknown command.
func (c Console) Find(args [][]byte) *command.Spec {
	spec, _ := c.server.node.Commands.Specs.Lookup(c.server.node.Renames().Translate(args))
	return spec
}

// Commands returns the commands that clients can call by their real names.
func (c Console) Commands() []*command.Spec {
	return slices.DeleteFunc(slices.Clone(c.server.node.Commands.Specs.Public()), func(spec *command.Spec) bool {
		return c.Find([][]byte{[]byte(spec.Name)}) != spec
	})
}
