// Package server serves Redis clients. It keeps a session for each connection, and executes each command where it belongs:
//
//	bytes → resp.Conn → session → command table → gates → route
//	  command of the node    its handler in this package                                          → reply
//	  read                   waits as the consistency level demands, then Machine.Read            → reply
//	  write                  core.Cluster.Propose on the leader; on a follower what replica-writes says → reply
//
// In a spread cluster a node has a Machine for each group of which it has a copy (package groups). A read or a write first finds the group
// of its slot (routing.go). If the node has no copy of that group, a member runs the command (relay.go).
//
// The workers of an event loop serve the connections in turns (package eventloop). During a turn, the worker owns the session and
// executes its commands in order. Commands that arrive together are executed together: consecutive writes are one proposal,
// consecutive reads are one call of Machine.Read, and the replies are sent at once.
//
// The server needs the Machine from the start, and the Cluster later. So a start has three stages (startGate):
//
//  1. Until Attach, commands get -LOADING, as in Redis.
//  2. Then the Machine has the data of this node's disk, which may be old. Stale reads are served. Other commands wait for Ready,
//     or get an error after request-timeout.
//  3. From Ready on, the node has everything that the cluster had acknowledged when the node started. All commands are served.
//
// Clients see the first two stages only if they last for longer than startWait.
package server

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/eventloop"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/internal/leaders"
	"github.com/redraftdb/redraft/server/internal/member"
	"github.com/redraftdb/redraft/server/internal/router"
	"github.com/redraftdb/redraft/server/listen"
	"github.com/redraftdb/redraft/server/migrator"
	"github.com/redraftdb/redraft/server/pubsub"
	"github.com/redraftdb/redraft/server/pubsub/peers"
	"github.com/redraftdb/redraft/server/resp"
	"github.com/redraftdb/redraft/server/tracking"
)

// RedisVersion is the version of Redis that the server is compatible with, and reports to clients.
const RedisVersion = "7.0.15"

// Options are the parts and settings of a Server. Only Machine is required.
type Options struct {
	Machine *fsm.Machine
	// Config holds the parameters; nil means the defaults. The Server owns it from now on.
	Config *config.Config
	// Log receives messages for the operator; nil means no log.
	Log *slog.Logger
	// LogLevel, if not nil, follows the parameter loglevel.
	LogLevel *slog.LevelVar
	// Version is the version of redraft for INFO.
	Version string
	// RunID is run_id in INFO: 40 hexadecimal digits, new at each start.
	RunID string
	// ConfigFile is the path that INFO shows and CONFIG REWRITE writes; empty if there is none.
	ConfigFile string
	// Supervisor is process_supervised in INFO, such as "systemd"; empty if there is none.
	Supervisor string
	// Shutdown is called for the command SHUTDOWN. save asks for a snapshot first, and now to stop without waiting for another
	// leader. It makes the process exit, but returns at once. An error is the reply to the client.
	Shutdown func(save bool, now bool) error
	// Backups are the backups of the node; nil means that RAFT BACKUP is refused.
	Backups Backups
	// Join is called for REPLICAOF with the address of a node of another cluster, if this node is the only member of its own. It makes the
	// process start again to join, but returns at once. An error says why the node cannot. If Join is nil, the command is refused.
	Join func(addr string) error
	// Meet is called for CLUSTER MEET with the addresses of another node, for clients and for nodes. It returns when that node is a member
	// of this cluster. Or it returns leave, which ends this Server so that the node joins the other cluster; see Handover. If Meet is nil,
	// the command is refused.
	Meet func(ctx context.Context, addr, clusterAddr string) (leave func(), err error)
	// Events calls its argument for each event of INFO events, the oldest first; nil means that there are none.
	Events func(each func(number uint64, at time.Time, kind, text string))
	// PeerFiles is the number of open files that unauthenticated connections to the cluster port and the HTTP port may use. They
	// are not available for clients.
	PeerFiles int
	// Network takes the place of TCP for all listeners, and for MIGRATE and REPLICAOF; nil means the TCP of the system. With a Network
	// the server does not use epoll.
	Network Network
	// Fatal gets the first panic of a goroutine of the server, as a *panics.Error. The server has then disconnected its clients, and must
	// be closed. Fatal must not wait for that. If Fatal is nil, a panic ends the process.
	Fatal func(error)
	// SharedProcess says that the process also runs other things, such as a host program or other nodes. The heap that is in use at New
	// then does not count as used memory, so maxmemory limits only this node's data and the buffers of its clients.
	SharedProcess bool
}

// Server serves clients. The calls are New, Listen, Attach, Ready and Close, in this order. Its methods may be called from any
// goroutine.
type Server struct {
	options Options        // for Machine, Config, Log and Fatal, use node
	node    *core.Node     // what all parts of the server share
	groups  *groups.Set    // the Raft groups of which this node has a copy
	leaders *leaders.View  // who leads which group
	router  *router.Router // runs the commands on data
	members *member.Host   // runs those that other nodes relay

	rules    []commandRules // by commands.Info.Index
	gates    []gate
	migrator *migrator.Migrator
	sentinel sentinelPort

	tools        toolState
	stopChecks   stopChecks
	traffic      replicationTraffic
	remoteCounts sync.Map // a *remoteCount for the numbers of some groups

	// Each of these types holds the state of one concern.
	acceptor   // listeners, and what new connections get
	clients    // the sessions
	feeding    // Redis servers that replicate this node (feed.go)
	longWork   // loads that INFO shows (info_loading.go)
	pauses     // CLIENT PAUSE and its like (pause.go)
	background // goroutines of the server
}

// acceptor holds the listeners and what new connections get.
type acceptor struct {
	listeners        *listen.Set
	connLimits       atomic.Pointer[resp.Limits]
	tls              atomic.Pointer[config.TLS] // nil without TLS
	handshakeTimeout atomic.Int64               // ns for the whole of a client's TLS handshake; tests shorten it
	startWait        atomic.Int64               // ns; the constant of that name, except in tests
}

// clients holds the sessions, and figures about all of them.
type clients struct {
	sessions  sessions
	loop      *eventloop.Loop // serves their connections
	blocked   atomic.Int64    // number of sessions that wait
	replyIdle atomic.Int64    // idle time in ms after which a client's reply buffer is made small; negative for never
	now       atomic.Int64    // ms since the epoch, as of the last tick
	keeper    keeper
}

// background controls the goroutines of the server. Each flag for StartTask is set while its goroutine runs.
type background struct {
	cancel       context.CancelFunc // ends core.Node.Ctx
	shutdown     shutdown
	hurrying     atomic.Bool // sessions end after their next replies, see closeClients
	announcing   atomic.Bool // announcePort is proposing an item
	salvaging    atomic.Bool // RAFT SALVAGE is running
	notingSpread atomic.Bool // noteSpread is telling the backups
	saving       atomic.Bool // a snapshot that a client asked for is being taken

	closeTimes closeTimes
}

// New returns a Server that does not listen yet. It returns an error if the configuration contradicts itself.
func New(o Options) (*Server, error) {
	if o.Config == nil {
		o.Config = config.New()
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	if o.Shutdown == nil {
		o.Shutdown = func(bool, bool) error { return errors.New("ERR Errors trying to SHUTDOWN. Check logs.") }
	}
	table, rules, err := newCommandTable()
	if err != nil {
		return nil, err
	}
	node := &core.Node{Machine: o.Machine, Config: o.Config, Log: o.Log, Commands: table}
	s := &Server{options: o, node: node, rules: rules, gates: gates()}
	if err := s.setUpClusterMode(); err != nil {
		return nil, err
	}
	s.node.Start.CaughtUp = make(chan struct{})
	s.node.Settings.MaxItem = int(o.Config.Int("max-item-bytes"))
	s.node.Settings.Election.Store(int64(electionLimit(o.Config)))
	s.prepareShutdown()
	s.listeners = listen.NewSetOn(o.Network, s.acceptFrom)
	s.handshakeTimeout.Store(int64(handshakeTimeout))
	s.startWait.Store(int64(startWait))
	s.closeTimes = defaultCloseTimes()
	s.node.Stats.Started = time.Now()
	s.now.Store(s.node.Stats.Started.UnixMilli())
	s.replyIdle.Store(replyIdleDefault)
	s.node.Hub = pubsub.NewHub(s.node.Log)
	s.node.Peers = peers.New(s.node.Hub, s.node.Log)
	s.node.Tracking = tracking.New(tracking.Config{Log: s.node.Log, Session: s.receiver, Local: s.node.LocalAuthor})
	s.node.Peers.Fatal = s.node.Fatal
	s.groups = groups.NewSet(node)
	s.leaders = leaders.NewView(node, s.groups)
	s.node.Config.ReplicatedFrom(s.node.Machine)
	s.registerParameters(s.node.Config)
	s.lowerMaxclients()
	if err := s.node.Config.ApplyAll(); err != nil {
		return nil, err
	}
	if err := s.loadConfiguredAccess(); err != nil {
		return nil, err
	}
	s.updateLimits()
	s.startFeed()
	patience := duration(o.Config.Int("heartbeat-timeout"))
	s.router = router.New(s.node, s.groups, s.leaders, s.tasks(), patience)
	s.members = member.NewHost(member.Config{Node: s.node, Groups: s.groups, Leaders: s.leaders, Router: s.router, NewID: s.sessions.newID,
		Patience: patience})
	if !o.SharedProcess {
		s.node.Stats.MemoryAtStart = heapBytes()
	}
	s.migrator = s.newMigrator()
	if err := s.prepareSentinel(); err != nil {
		return nil, err
	}
	if s.loop, err = newLoop(o.Network); err != nil {
		return nil, err
	}
	s.node.Machine.ObserveAccess(s.accessChanged)
	s.node.Machine.OnClusterMap(s.groups.MapApplied)
	s.node.Machine.OnShared(s.groups.WakeController)
	s.groups.AddGroup(s.groups.Root)
	s.node.Go(s.tick)
	s.node.Go(func() { s.migrator.Run(s.node.Ctx) })
	return s, nil
}

// Attach gives the server its cluster, and ends the loading state. The Machine must have the data of this node's disk.
func (s *Server) Attach(c Cluster) {
	st := c.Status(core.RootGroup)
	s.node.ID, s.node.Incarnation = st.NodeID, st.Incarnation
	s.groups.Root.TellAfter(st.LastIndex)
	s.groups.Controller.Store(s.groups.NewController(c, s.leaders.AnyClusterMode))
	s.node.Attach(c)
	s.node.Go(func() { s.groups.Controller.Load().Run(s.node.Ctx) })
	s.node.Go(func() { s.node.Peers.Run(s.node.Ctx, others{c, st.NodeID}) })
	s.node.Go(func() { s.feed.Run(s.node.Ctx) })
	c.KeepLog(s.node.Config.Int("repl-backlog-size"))
}

// Ready lets clients execute all commands. The node must be a member, and must have applied everything that the cluster had
// acknowledged when the node started. Ready is called once, after Attach.
func (s *Server) Ready() {
	machine, _ := s.groups.MachineStats()
	s.node.Stats.MachineThen.Store(&machine)
	s.node.Ready.Store(true)
	close(s.node.Start.CaughtUp)
	s.groups.WakeController()
	s.sentinel.nodeReady()
}
