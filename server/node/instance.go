package node

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"sync"
	"sync/atomic"

	"github.com/redraftdb/redraft/cluster"
	"github.com/redraftdb/redraft/cluster/event"
	"github.com/redraftdb/redraft/cluster/link"
	"github.com/redraftdb/redraft/cluster/panics"
	"github.com/redraftdb/redraft/cmd/redraft/console"
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server"
	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/internal/adapter"
	"github.com/redraftdb/redraft/server/node/internal/httpport"
	"github.com/redraftdb/redraft/server/node/internal/joining"
	"github.com/redraftdb/redraft/server/node/internal/setup"
)

// instance holds the components of a node, from one start until it stops.
type instance struct {
	owner   *Node
	options *setup.Options
	meeting *meeting // the CLUSTER MEET that this start completes; nil for none
	log     *slog.Logger
	ctx     context.Context         // ends when the instance begins to shut down
	end     context.CancelCauseFunc // cancels ctx

	machine *fsm.Machine
	backups nodeBackups
	server  *server.Server
	local   *console.PairListener // for clients within the process
	http    *httpport.Port
	node    *cluster.Node // nil until the stores are open

	bound   atomic.Bool   // the directory is locked, and all ports are open; or the node is in maintenance mode
	ready   atomic.Bool   // the node has caught up, and serves all commands
	dialed  atomic.Uint32 // counts the calls of dial
	invited sync.Map      // IDs of the clusters whose nodes this node is inviting to join; see invite
	wait    joining.Wait  // why the node cannot join
}

// run runs the instance until it is asked to stop, or fails.
func (in *instance) run() (err error) {
	events := new(event.Journal)
	in.log = events.Watch(in.owner.options.Log)
	defer func() { logEnd(in.log, in.options.Config, err) }()
	in.ctx, in.end = context.WithCancelCause(in.owner.running)
	defer in.end(nil)
	defer panics.Catch(in.fail, &err)
	if err := in.build(events); err != nil {
		return err
	}
	in.owner.publish(in)
	defer in.owner.publish(nil)
	err = in.serve()
	in.owner.closeErr = errors.Join(in.owner.closeErr, in.close())
	return err
}

// serve performs the startup steps that the package comment lists, and returns when the instance has to stop.
func (in *instance) serve() (err error) {
	defer panics.Catch(in.fail, &err)
	ctx, o := in.ctx, in.options

	// 1. Open the ports.
	if err := in.listen(); err != nil {
		return err
	}
	in.log.Info("redraft is starting", "version", o.Version, "pid", os.Getpid(), "clients", o.Addresses.Client,
		"nodes", o.Addresses.Listen, "dir", o.Config.Get("dir"))
	if o.BindWarning != "" {
		in.log.Warn(o.BindWarning)
	}

	if o.Config.Bool("maintenance") {
		return in.idle()
	}

	// 2. Open the stores, and become a member.
	opening, giveUp := context.WithCancelCause(ctx)
	defer giveUp(nil)
	c := in.openOptions(giveUp)
	gates := newStartGates(o, &c)
	in.node, err = cluster.Open(opening, c)
	if err != nil {
		return openError(ctx, opening, err)
	}
	in.reportRoleToLog()

	// 3. Catch up.
	err = in.becomeReady(ctx, gates)
	if ctx.Err() != nil {
		return in.withdrawAfter(stopError(ctx))
	}
	if err != nil {
		return in.withdrawAfter(err)
	}

	// 4. Serve.
	in.server.Ready()
	err = in.awaitKeys(ctx)
	if ctx.Err() != nil {
		return stopError(ctx)
	}
	if err != nil {
		return err
	}
	in.resume()
	in.log.Info("ready for clients", "node", in.node.ID(), "cluster", in.node.ClusterID())
	in.owner.publish(in)
	<-ctx.Done()
	logShutdown(in.log, context.Cause(ctx))
	return stopError(ctx)
}

// idle takes the place of the remaining startup steps in maintenance mode. It touches neither the data directory nor the cluster port, so
// to the other nodes this one is down.
func (in *instance) idle() error {
	in.wait.Set("the node is in maintenance mode", nil)
	in.log.Warn("this node is in maintenance mode, and does not open its data. To work on the data, run a subcommand such as " +
		fmt.Sprintf("`redraft recover --flags-of %d`. Then restart the node without maintenance or REDRAFT_MAINTENANCE", os.Getpid()))
	in.bound.Store(true)
	in.owner.publish(in)
	<-in.ctx.Done()
	logShutdown(in.log, context.Cause(in.ctx))
	return stopError(in.ctx)
}

// build creates the components of the instance. It does not open any port or store.
func (in *instance) build(events *event.Journal) (err error) {
	o, given := in.options, in.owner.options
	in.reportFormatToLog()
	in.machine = fsm.New()
	in.backups = newNodeBackups(o, in.machine, func() *server.Server { return in.server }, in.fail, in.log)
	in.server, err = server.New(server.Options{
		Machine:         in.machine,
		Config:          o.Config,
		Network:         o.Network,
		Dir:             o.Config.Get("dir"),
		Disk:            o.Disk,
		Log:             in.log,
		LogLevel:        given.LogLevel,
		WallClock:       o.WallClock,
		Version:         o.Version,
		RunID:           randomHex(20),
		ClientIDBase:    randomIDBase(),
		ConfigFile:      o.ConfigFile,
		PasswordChanged: func() { startPassword{options: o}.recordChange(in.log) },
		Supervisor:      given.Process.Supervisor,
		WaitReason:      in.wait.Reason,
		SharedProcess:   !given.Process.Exclusive,
		Shutdown: func(save, now bool) error {
			in.end(&shutdownRequest{why: "a client sent SHUTDOWN", save: save, now: now})
			return nil
		},
		Fatal:     in.fail,
		Backups:   in.backups,
		Events:    events.Each,
		Join:      joinInstead(in.machine, in.end),
		Meet:      in.meet,
		PeerFiles: link.MaxHandshakes() + httpport.Files(o.Config),
	})
	if err != nil {
		return err
	}
	in.local = console.NewPairListener()
	in.server.Serve(in.local)
	in.http = httpport.New(in.ctx, httpport.Options{Setup: o, Server: in.server, Profiles: given.Profiles, Fatal: in.fail, Log: in.log})
	return nil
}

// randomIDBase chooses where the IDs of clients begin. Behind a load balancer, CLIENT KILL or CLIENT TRACKING REDIRECT may reach another
// node than the one that gave out the ID, and must not find a stranger there. The IDs stay below 2^53, so that JavaScript and Lua can hold them.
func randomIDBase() uint64 {
	var b [8]byte
	_, _ = rand.Read(b[:]) // never fails
	return binary.BigEndian.Uint64(b[:]) >> 12
}

// randomHex returns n random bytes in hexadecimal.
func randomHex(n int) string {
	b := make([]byte, n)
	_, _ = rand.Read(b) // never fails
	return hex.EncodeToString(b)
}

// listen opens all ports except the cluster port, which cluster.Open opens.
func (in *instance) listen() error {
	if err := in.server.Listen(); err != nil {
		return listenError(err)
	}
	if err := in.server.ListenSentinel(); err != nil {
		return fmt.Errorf("sentinel-port: %w%s", err, config.Advice(err, "--sentinel-port"))
	}
	if err := in.http.Listen(); err != nil {
		return err
	}
	if notify := in.owner.options.Process.OnListen; notify != nil {
		notify()
	}
	return nil
}

// becomeReady connects the server to the cluster, and waits until the node may serve all commands. It returns early if ctx ends.
func (in *instance) becomeReady(ctx context.Context, gates *startGates) error {
	member := adapter.New(in.node)
	wasAlone := isAlone(in.node)
	in.awaitMaster(ctx)
	if err := ctx.Err(); err != nil {
		return err
	}
	gates.awaitsMaster.Store(false)
	if err := in.backups.start(in.node); err != nil {
		return err
	}
	in.server.Attach(member)
	in.http.Metrics.Attach(in.node)
	if err := catchUp(ctx, in.node, in.log); err != nil {
		return err
	}
	if err := (renaming{in.options.Config, in.machine, wasAlone}).check(); err != nil { // before the node asks to become a voter
		return err
	}
	server.AnnounceLocation(in.server) // likewise
	password := startPassword{options: in.options, machine: in.machine, wasAlone: wasAlone, isNewMember: in.node.IsNewMember()}
	if err := gates.checkPassword(password); err != nil {
		return err
	}
	if err := in.node.AwaitVoters(ctx); err != nil {
		return err
	}
	member.SetCaughtUp()
	return reconcile(ctx, password, in.server, in.log)
}

// fail stops the instance because of a fatal error outside package cluster, and logs the error if it is a panic. Package cluster logs its
// own panics.
func (in *instance) fail(err error) {
	if p, ok := errors.AsType[*panics.Error](err); ok {
		in.log.Error("an invariant is broken, this node stops", "cause", p.Cause, "stack", p.Stack)
	}
	in.end(err)
}

// isServing reports whether the instance is ready, and has not begun to shut down.
func (in *instance) isServing() bool { return in.ready.Load() && in.ctx.Err() == nil }

// dial connects a client within the process. Each client gets its own port number, because CLIENT KILL tells clients apart by their
// addresses.
func (in *instance) dial(ctx context.Context) (net.Conn, error) {
	const ports = 32767 // below the ports that the system assigns to real connections
	loopback := net.IPv4(127, 0, 0, 1)
	from := &net.TCPAddr{IP: loopback, Port: int(in.dialed.Add(1)%ports) + 1}
	return in.local.Dial(ctx, from, &net.TCPAddr{IP: loopback, Port: int(in.options.Config.AnnouncedPort())})
}
