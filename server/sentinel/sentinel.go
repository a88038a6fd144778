// Package sentinel speaks the protocol of Redis Sentinel 7.0, so that clients that are configured for Sentinel find the leader.
//
// It monitors nothing and decides nothing. Raft elects the leader, and this package describes the result in Sentinel's terms: the leader is
// the master, the other members are replicas, and each member with a Sentinel port is a Sentinel. A node is in one of four states:
//
//  1. It knows the leader, and names it.
//  2. It lost the leader less than Options.ElectionTime ago. Commands that ask for the master wait for the election.
//  3. It has been without a leader for longer, and may be cut off. It gives no master address, and reports the master and all replicas as
//     down. Clients then ask the next Sentinel.
//  4. It is starting, was removed, or has not seen a leader yet. It reports no master at all.
//
// Each connection has a goroutine, and a second one while it has subscriptions. One more goroutine turns changes of the cluster into
// events; it runs only while there are subscribers. Without clients the package does nothing.
package sentinel

import (
	"context"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/cluster/panics"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/resp"
	"github.com/redraftdb/redraft/server/topology"
)

// Node is the cluster node on whose behalf a Server answers. Its methods are called from many goroutines.
type Node interface {
	// View returns the cluster as the node sees it now.
	View() View
	// Refresh finds out which members are down, for the next View. Clients wait for it, so it must return well within 100 ms.
	Refresh()
	// Transfer asks the leader of a term to transfer the leadership to the voter with the given ID, and waits for the result.
	Transfer(ctx context.Context, term uint64, id string) error
	// Access returns what a client at an address may do now.
	Access(remote net.Addr) Access
}

// A View is the cluster at one moment.
type View struct {
	// Map has no groups while the node is starting, and after it was removed. The Server describes the first group.
	Map topology.Map
	// Silence is the time since the node last heard from a leader, or was the leader itself. It is negative if that has never happened.
	Silence time.Duration
	// Changed is closed when the leader may have changed. It may be nil.
	Changed <-chan struct{}
}

// Access is what a client may do.
type Access struct {
	Refusal     string // if not empty, a new client gets this error and is disconnected
	Password    string // the password that the client has to send; empty for none
	MayFailOver bool   // the client may send SENTINEL FAILOVER
}

// A User holds the permissions of one client that logged in with a user name. The permissions may change at any time. A User is used by
// only one goroutine at a time.
type User interface {
	// Name returns the name of the user.
	Name() string
	// Valid reports whether the login is still valid. If not, the client is disconnected.
	Valid() bool
	// Refusal returns the error for a command that the user may not run, or an empty string.
	Refusal(spec *command.Spec, args [][]byte) string
	// MayListen reports whether the user may get the messages of a subscription.
	MayListen(name string, isPattern bool) bool
	// MayFailOver reports whether the user may change the leader.
	MayFailOver() bool
}

// Options are the settings of a Server.
type Options struct {
	// MasterName is the name under which clients ask for the leader.
	MasterName string
	// DownAfter is reported to clients as the time after which a silent node counts as down. The Server does not act on it.
	DownAfter time.Duration
	// ElectionTime is how long a node waits for a new leader to be elected. It is measured from the last contact with the old leader; see
	// View.Silence.
	ElectionTime time.Duration
	// RedisVersion, Version (of redraft), RunID and Port are shown by INFO.
	RedisVersion, Version, RunID string
	Port                         int
	// CurrentRedisVersion, if not nil, is called each time instead of using RedisVersion.
	CurrentRedisVersion func() string
	// Login checks the password of a user other than the default one. It returns nil if the password is wrong. The client argument
	// describes the connection, as CLIENT INFO does. If Login is nil, only the default user exists.
	Login func(name string, password []byte, client string) User
	// Log is required.
	Log *slog.Logger
	// Fatal receives the panics of goroutines that the Server has started. If it is nil, the panic propagates.
	Fatal func(error)
}

// Limits of a connection. Sentinel commands are short, and by default anybody may send them.
const (
	maxArguments     = 64
	maxArgumentBytes = 16 << 10
	maxCommandBytes  = 32 << 10
	maxNameBytes     = 256 // length of a channel, a pattern, or a client name
	maxSubscriptions = 128
	maxPendingEvents = 64               // cluster changes that may be pending for a subscriber
	flushBytes       = 16 << 10         // buffered replies are sent at this size, even in the middle of a pipeline
	networkTimeout   = 10 * time.Second // for a TLS handshake, and for a client to accept replies
)

// Server serves the connections of the Sentinel port. Its methods may be called from any goroutine.
type Server struct {
	node        Node
	options     Options
	commands    *command.Table
	connOptions resp.Options
	events      publisher
	started     time.Time

	ctx      context.Context // canceled by Close
	cancel   context.CancelFunc
	running  sync.WaitGroup
	clients  atomic.Int64 // open connections
	accepted atomic.Int64 // connections since the start
	executed atomic.Int64 // commands since the start
}

// New returns a Server without connections.
func New(node Node, o Options) (*Server, error) {
	table, err := command.NewTable(commands()...)
	if err != nil {
		return nil, err
	}
	s := &Server{node: node, options: o, commands: table, started: time.Now()}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.events = publisher{srv: s, feeds: map[*feed]bool{}}
	s.connOptions.Limits = new(atomic.Pointer[resp.Limits])
	s.connOptions.Limits.Store(&resp.Limits{MaxBulk: maxArgumentBytes, MaxArgs: maxArguments, MaxQuery: maxCommandBytes,
		WriteTimeout: networkTimeout})
	return s, nil
}

// Serve serves a connection in the background, and eventually closes it. If conn has a HandshakeContext method, as tls.Conn does, that
// method is called first. Serve must not be called during or after Close.
func (s *Server) Serve(conn net.Conn) {
	c := newClient(s, conn, s.accepted.Add(1))
	s.clients.Add(1)
	s.running.Go(panics.Guard(s.options.Fatal, func() {
		defer s.clients.Add(-1)
		c.run()
	}))
}

// redisVersion returns the version that HELLO and INFO report.
func (s *Server) redisVersion() string {
	if current := s.options.CurrentRedisVersion; current != nil {
		return current()
	}
	return s.options.RedisVersion
}

// Clients returns the number of open connections.
func (s *Server) Clients() int { return int(s.clients.Load()) }

// Close closes all connections, and waits for their goroutines.
func (s *Server) Close() {
	s.cancel()
	s.running.Wait()
}
