package server

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"runtime"
	"runtime/metrics"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/cluster/fileutil"
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/eventloop"
	"github.com/redraftdb/redraft/server/internal/access"
	"github.com/redraftdb/redraft/server/internal/certs"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/internal/health"
	"github.com/redraftdb/redraft/server/internal/info"
	"github.com/redraftdb/redraft/server/internal/leaders"
	"github.com/redraftdb/redraft/server/internal/relayhost"
	"github.com/redraftdb/redraft/server/internal/replicafeed"
	"github.com/redraftdb/redraft/server/internal/router"
	"github.com/redraftdb/redraft/server/internal/session"
	"github.com/redraftdb/redraft/server/internal/survey"
	"github.com/redraftdb/redraft/server/listen"
	"github.com/redraftdb/redraft/server/migrator"
	"github.com/redraftdb/redraft/server/pubsub"
	"github.com/redraftdb/redraft/server/pubsub/peers"
	"github.com/redraftdb/redraft/server/tracking"
)

// Options are the components and settings of a Server. Only Machine is required.
type Options struct {
	Machine *fsm.Machine
	// Config holds the parameters; nil means the defaults. The Server owns it from now on.
	Config *config.Config
	// Log receives messages for the operator; nil means no log.
	Log *slog.Logger
	// LogLevel, if not nil, is kept in sync with the loglevel parameter.
	LogLevel *slog.LevelVar
	// WallClock is the source of the timestamps that the node suggests for cross-group transactions; nil means time.Now.
	WallClock func() time.Time
	// Version is the version of redraft for INFO.
	Version string
	// RunID is run_id in INFO: 40 hexadecimal digits, new at each start.
	RunID string
	// ClientIDBase is added to the IDs of clients, which otherwise count from 1.
	ClientIDBase uint64
	// ConfigFile is the path that INFO shows and CONFIG REWRITE writes; empty if there is none.
	ConfigFile string
	// Supervisor is process_supervised in INFO, such as "systemd"; empty if there is none.
	Supervisor string
	// WaitReason, if not nil, says in one line why the node cannot join its cluster yet, or returns "". Any goroutine may call it. Errors,
	// CheckReady and INFO show the reason, even to clients without a password.
	WaitReason func() string
	// Shutdown is called for the command SHUTDOWN. If save is true, the node takes a snapshot first. If immediate is true, it stops without
	// waiting for another leader. Shutdown makes the process exit, but does not wait for that. If it returns an error, the client gets that
	// error as its reply.
	Shutdown func(save bool, immediate bool) error
	// Backups are the backups of the node; nil means that RAFT BACKUP is refused.
	Backups Backups
	// Join is called for REPLICAOF with the address of a node of another cluster, if this node is the only member of its own cluster. It
	// restarts the node so that it joins, but returns immediately. An error says why the node cannot join. If Join is nil, the command is
	// refused.
	Join func(addr string) error
	// Meet is called for CLUSTER MEET with the client address and the cluster address of another node. It either returns once that node is
	// a member of this cluster, or returns a leave function, which stops this Server so that this node can join the other cluster; see
	// Handover. If Meet is nil, the command is refused.
	Meet func(ctx context.Context, addr, clusterAddr string) (leave func(), err error)
	// Events calls visit for each event that INFO events shows, oldest first; nil means that there are none.
	Events func(visit func(number uint64, at time.Time, kind, text string))
	// PeerFiles is the number of open files that unauthenticated connections to the cluster port and the HTTP port may use. They
	// are not available for clients.
	PeerFiles int
	// Network takes the place of TCP for all listeners, and for MIGRATE and REPLICAOF; nil means the system's TCP stack. With a Network the
	// server does not use epoll.
	Network Network
	// Dir is the data directory, in which the server records the newest users; empty if there is none.
	Dir string
	// PasswordChanged is called in a goroutine when the passwords of the default user have changed after Ready; may be nil.
	PasswordChanged func()
	// Disk is used to modify that record, and the files of the change feed. The zero value uses the real file system.
	Disk fileutil.Disk
	// Fatal receives the first panic in any of the server's goroutines, as a *panics.Error. By then the server has disconnected its
	// clients. The server must still be closed, but Fatal must not wait for Close. If Fatal is nil, a panic crashes the process.
	Fatal func(error)
	// SharedProcess says that the process also runs other things, such as a host program or other nodes. The heap that is in use when New
	// is called then does not count as used memory, so maxmemory limits only this node's data and the buffers of its clients. The server
	// also leaves it to the program to tune the garbage collector and to stay within the cgroup's memory limit.
	SharedProcess bool

	systemRoot fs.FS // contains /proc and the cgroups; nil except in tests
}

// Server serves clients. Call New, Listen, Attach, Ready and Close, in this order. Its methods may be called from any goroutine.
type Server struct {
	options     Options            // for Machine, Config, Log and Fatal, use node
	node        *core.Node         // the state that all components share
	groups      *groups.Set        // the Raft groups of which this node has a copy
	leaders     *leaders.View      // who leads which group
	router      *router.Router     // runs the commands on data
	relayHost   *relayhost.Host    // runs the commands that other nodes relay
	connections atomic.Int64       // see countConnections
	sessions    *session.Host      // the clients
	loop        *eventloop.Loop    // serves their connections
	families    families           // the administrative commands, and INFO
	replicaFeed *replicafeed.Feed  // Redis servers that replicate this node
	migrator    *migrator.Migrator // the Redis server that the cluster follows
	health      *health.Checker
	departure   health.Departure
	survey      survey.Survey // collects the status of all nodes
	longWork    info.LongWork

	listeners *listen.Set
	sentinel  sentinelPort
	announcer announcer
	limits    clientLimits

	notingSpread atomic.Bool // noteSpread is notifying the backups

	cancel     context.CancelFunc // ends core.Node.Ctx
	shutdown   shutdown
	closeTimes closeTimes
}

// New returns a Server that is not listening yet. It returns an error if the configuration contradicts itself.
func New(o Options) (*Server, error) {
	if o.Config == nil {
		o.Config = config.New()
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	if o.WallClock == nil {
		o.WallClock = time.Now
	}
	if o.Shutdown == nil {
		o.Shutdown = func(bool, bool) error { return errors.New("ERR Errors trying to SHUTDOWN. Check logs.") }
	}
	s := &Server{options: o, node: &core.Node{Machine: o.Machine, Config: o.Config, Log: o.Log}, closeTimes: defaultCloseTimes()}
	rules, err := s.declareCommands()
	if err != nil {
		return nil, err
	}
	s.prepareNode()
	if err := s.applyConfig(); err != nil {
		return nil, err
	}
	if err := s.prepareClients(rules); err != nil {
		return nil, err
	}
	s.wireFamilies()
	s.node.Machine.ObserveAccess(s.usersChanged)
	s.groups.OnUsers = s.sessions.AccessChanged
	s.groups.EndDoubted = s.sessions.EndDoubted
	s.node.Machine.OnClusterMap(func(m *clustermap.Map) {
		s.families.cluster.Jobs.Update(m)
		s.groups.MapApplied(m)
		s.survey.MapApplied(m)
	})
	s.node.Machine.OnShared(s.groups.SharedApplied)
	s.groups.AddGroup(s.groups.Root)
	s.node.Go(s.tick)
	s.node.Go(func() { s.migrator.Run(s.node.Ctx) })
	return s, nil
}

// prepareNode creates the components that parameters act on.
func (s *Server) prepareNode() {
	node := s.node
	node.Start.CaughtUp = make(chan struct{})
	node.Settings.MaxItem = int(node.Config.Int("max-item-bytes"))
	node.Settings.Election.Store(int64(electionLimit(node.Config)))
	node.Settings.TLS = certs.NewStore(node.Config, &node.Settings.Changing, node.Log)
	s.prepareShutdown()
	s.listeners = listen.NewSetOn(s.options.Network, s.acceptFrom)
	node.Stats.Started = time.Now()
	node.KnownUsers = access.Open(s.options.Disk, s.options.Dir, node.Log)
	node.Logins = &access.Logins{Disk: s.options.Disk, Dir: s.options.Dir, Log: node.Log}
	node.Hub = pubsub.NewHub(node.Log)
	node.Peers = peers.New(node.Hub, node.Log)
	node.Peers.Fatal = node.Fatal
	findSession := func(id uint64) tracking.Session { return s.sessions.Receiver(id) } // s.sessions is set later
	node.Tracking = tracking.New(tracking.Config{Log: node.Log, Session: findSession, Local: node.LocalAuthor})
	node.Memory = s.newMemoryMonitor()
	s.groups = groups.NewSet(node)
	node.ConnectTaps(s.groups.DeliverMiss, s.groups.NewHoldback())
	s.leaders = leaders.NewView(node, s.groups)
	s.health = &health.Checker{Node: node, Groups: s.groups, Leaders: s.leaders}
	s.departure.Checker = s.health
	s.limits = clientLimits{node: node, peerFiles: s.options.PeerFiles}
	s.announcer = announcer{node: node, root: s.groups.Root, listeners: s.listeners}
}

// applyConfig applies the parameters and the users from the configuration.
func (s *Server) applyConfig() error {
	s.node.Config.ReplicatedFrom(s.node.Machine)
	s.registerParameters(s.node.Config)
	s.limits.lowerMaxclients()
	if err := s.node.Config.ApplyAll(); err != nil {
		return err
	}
	s.limits.update()
	s.node.Start.WhyWaiting = s.options.WaitReason
	return s.loadConfiguredAccess()
}

// prepareClients creates the components that talk to clients, Redis servers and other nodes.
func (s *Server) prepareClients(rules session.Rules) (err error) {
	heartbeatTimeout := core.Milliseconds(s.node.Config.Int("heartbeat-timeout"))
	s.replicaFeed = replicafeed.New(s.node, s.groups)
	s.router = router.New(s.node, s.groups, s.leaders, rules.Tasks(s.node.Commands), heartbeatTimeout, s.options.WallClock)
	if !s.options.SharedProcess {
		s.node.Stats.MemoryAtStart = heapBytes()
	}
	s.migrator = s.newMigrator()
	if err := s.prepareSentinel(); err != nil {
		return err
	}
	s.loop, err = newLoop(s.options.Network)
	if err != nil { // nothing may fail after this, because a loop has to be closed
		return err
	}
	s.sessions = session.NewHost(session.Config{Node: s.node, Groups: s.groups, Leaders: s.leaders, Router: s.router, Rules: rules,
		Loop: s.loop, IDBase: s.options.ClientIDBase})
	s.relayHost = relayhost.NewHost(relayhost.Config{Node: s.node, Groups: s.groups, Leaders: s.leaders, Router: s.router,
		NewID: s.sessions.NewID, Patience: heartbeatTimeout})
	return nil
}

// KeepChanges makes a server store the change feed of a cluster under the data directory dir. It is called once, before the Machine applies
// an entry of that cluster. Without it, RAFT CHANGES is refused.
func KeepChanges(s *Server, dir, clusterID string) {
	s.families.changes.Open(s.options.Disk, dir, clusterID)
}

// Preface returns the function for cluster.Options.Preface. Without it, PUBLISH finds no subscribers in scripts.
func Preface(s *Server) func(group int, continues bool) (item []byte) { return s.groups.Preface }

// Attach gives the server its cluster, and ends the loading state. The Machine must have the data from this node's disk.
func (s *Server) Attach(c Cluster) {
	st := c.Status(core.RootGroup)
	s.node.ID = st.NodeID
	s.node.Incarnation = st.Incarnation
	s.groups.Root.TellAfter(st.LastIndex)
	s.groups.Controller.Store(s.groups.NewController(c, s.leaders.AnyClusterMode))
	s.node.KnownUsers.SetCluster(st.ClusterID)
	s.node.Attach(c)
	s.node.Go(func() { s.node.KnownUsers.Run(s.node.Ctx, st.ClusterID, s.node.NewestUsers) })
	s.node.Go(func() { s.groups.Controller.Load().Run(s.node.Ctx) })
	s.node.Go(s.groups.Root.DeliverMessages)
	s.node.Go(func() { s.node.Peers.Run(s.node.Ctx, peerCluster{c, st.NodeID}) })
	s.node.Go(func() { s.replicaFeed.Hub.Run(s.node.Ctx) })
	c.KeepLog(s.node.Config.Int("repl-backlog-size"))
}

// Ready lets clients execute all commands. The node must be a member, and must have applied everything that the cluster had
// acknowledged when the node started. Ready is called once, after Attach.
func (s *Server) Ready() {
	machine, _ := s.groups.MachineStats()
	s.node.Stats.MachineAtReset.Store(&machine)
	s.limits.update()             // the replicated limits are known now
	s.node.Peers.RefreshMembers() // and so are the members, if this node has just joined
	applied, _ := s.node.Machine.Applied()
	s.groups.Root.TellAfter(applied) // a new leader may have replaced the last entries that the node had at its start
	s.node.Ready.Store(true)
	s.groups.Root.RenewAtStart()
	s.node.KnownUsers.Changed(s.node.Access().Users)
	s.node.Go(s.groups.FetchMessages)
	close(s.node.Start.CaughtUp)
	s.groups.WakeController()
	s.sentinel.nodeReady()
}

// heapBytes returns the size of the live objects in the Go heap. It collects garbage first, or the result would vary by megabytes from one
// start to the next.
func heapBytes() int64 {
	runtime.GC()
	sample := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	metrics.Read(sample)
	return int64(sample[0].Value.Uint64())
}
