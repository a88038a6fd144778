// Command redraft runs a node of a redraft cluster. Subcommands are tools for one.
//
//	redraft [file] [flags]    run a node; file has the syntax of redis.conf, and flags override it
//	redraft dev               run a cluster on this machine, to try things out
//	redraft ping              check that a node runs
//	redraft top               watch a node and its cluster in the terminal
//	redraft recover           create a new cluster from a node's data when a majority is lost
//	redraft backup            fetch a backup from a node
//	redraft restore           create a new cluster with the state at a point in time
//	redraft check             check snapshot files
//	redraft import            copy the data of a running server into a cluster
//	redraft compare           compare the data of a cluster with those of another server
//
// Function run is the life of a node, from top to bottom:
//
//  1. It opens the ports for clients, Sentinel clients and HTTP. Clients wait, and get -LOADING if the start takes long.
//  2. Package cluster opens the stores, and creates a cluster or joins one.
//  3. The node catches up with the cluster. Meanwhile clients get stale reads.
//  4. It serves all commands, until a signal, SHUTDOWN or a fatal error stops it.
//
// It stops in this order: it disconnects the clients, transfers the leadership, closes the stores, and closes the HTTP port.
package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/redraftdb/redraft/cluster"
	"github.com/redraftdb/redraft/cluster/event"
	"github.com/redraftdb/redraft/cluster/link"
	"github.com/redraftdb/redraft/cmd/redraft/daemon"
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server"
	"github.com/redraftdb/redraft/server/socket"
	"github.com/redraftdb/redraft/server/stats"
	"github.com/redraftdb/redraft/snapshot"
)

// version is shown by --version and INFO. The linker sets it in release builds.
var version = "0.2.0-dev"

// Timeouts of the steps of an orderly shutdown.
const (
	clientsTimeout  = 5 * time.Second
	snapshotTimeout = 5 * time.Second // for the snapshot of SHUTDOWN SAVE
	storesTimeout   = 5 * time.Second // after the transfer of the leadership
)

func main() { os.Exit(dispatch(os.Args[1:])) }

// dispatch runs a subcommand, or a node if args do not start with one, and returns the exit status. It prints an error as one
// line to the standard error, and each mistake in the configuration as a line of its own.
func dispatch(args []string) int {
	err := func() error {
		if len(args) > 0 {
			for _, sub := range subcommands() {
				if sub.name == args[0] {
					return sub.run(args[1:])
				}
			}
		}
		return serve(args)
	}()
	if err == nil {
		return 0
	}
	for _, line := range errorLines(err) {
		fmt.Fprintln(os.Stderr, "redraft: "+line)
	}
	return 1
}

// oneLine replaces the line breaks in a text by spaces.
func oneLine(s string) string { return strings.Join(strings.Fields(s), " ") }

// serve executes a command line without a subcommand.
func serve(args []string) error {
	o, err := parseArgs(args, os.Getenv)
	if o != nil && o.check { // even after an error, so that the operator sees which lines are refused
		fmt.Print(o.directives)
	}
	switch {
	case err != nil:
		return err
	case o.help:
		fmt.Print(helpText())
		return nil
	case o.version:
		fmt.Printf("redraft %s (compatible with Redis %s)\n", version, server.RedisVersion)
		return nil
	}
	if err := checkOptions(o); err != nil {
		return err
	}
	switch {
	case o.check:
		return finishCheck(o)
	case mustDetach(o.config):
		return detach()
	}
	raiseTimerSlack()
	started := time.Now()
	signals, end := context.WithCancelCause(context.Background())
	defer end(nil)
	go watchSignals(end)
	o.signals = signals
	return restart(runAndMeet(o, args), time.Since(started), syscall.Exec)
}

// checkOptions returns an error if the options do not fit together, or the certificates cannot be used. It sets o.addresses.
func checkOptions(o *options) (err error) {
	if err := checkDiscovery(o); err != nil {
		return err
	}
	if o.addresses, err = findAddresses(o); err != nil {
		return err
	}
	_, err = o.config.TLS()
	return err
}

// finishCheck ends --check-config. It makes the checks that a node makes later in its start, and prints the result.
func finishCheck(o *options) error {
	if err := server.CheckUsers(o.config); err != nil {
		return err
	}
	warnOfSchedule(o.config, func(text string, _ ...any) { fmt.Fprintln(os.Stderr, "warning: "+text) })
	fmt.Println("the configuration is OK")
	return nil
}

// instance holds the parts of a node that run connects.
type instance struct {
	options *options
	log     *slog.Logger
	end     context.CancelCauseFunc // stops the node
	machine *fsm.Machine
	backups nodeBackups
	server  *server.Server
	http    *httpServer
	node    *cluster.Node // nil until the stores are open
	ready   atomic.Bool   // the node has caught up
	invited sync.Map      // IDs of the clusters whose node this one is asking to join; see invite
}

// run runs a node until it is asked to stop, or fails. The package comment explains the steps.
func run(o *options) (err error) {
	log, level, err := openLog(o.config)
	if err != nil {
		return err
	}
	events := new(event.Journal)
	log = events.Watch(log)
	defer func() { logEnd(log, o.config, err) }()
	warnOfIgnored(o.directives, log)
	ctx, end := context.WithCancelCause(o.signals)
	defer end(nil)
	go tuneCollector(ctx)

	// 1. Open the ports.
	in, err := newInstance(ctx, o, log, level, events, end)
	if err != nil {
		return err
	}
	defer in.close(ctx)
	if err := in.listen(); err != nil {
		return err
	}
	removePidfile := writePidfile(o.config.Get("pidfile"), log)
	defer removePidfile()
	log.Info("redraft is starting", "version", version, "pid", os.Getpid(), "clients", o.addresses.client,
		"nodes", o.addresses.listen, "dir", o.config.Get("dir"))

	// 2. Open the stores, and become a member.
	joining, giveUp := context.WithCancelCause(ctx)
	defer giveUp(nil)
	c := in.openOptions(ctx, giveUp)
	gates := newStartGates(o, &c)
	notifier := daemon.NewNotifier(o.config.Get("supervised"), log)
	stopNotifying := notifyOfStart(&c, notifier)
	defer stopNotifying()
	if in.node, err = cluster.Open(joining, c); err != nil {
		return openError(ctx, joining, err)
	}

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
	in.resume()
	notifier.Ready()
	log.Info("ready for clients", "node", in.node.ID(), "cluster", in.node.ClusterID())
	<-ctx.Done()
	logShutdown(log, context.Cause(ctx))
	return stopError(ctx)
}

// newInstance returns a node that has opened no port and no store yet. end stops the node, and ends ctx.
func newInstance(ctx context.Context, o *options, log *slog.Logger, level *slog.LevelVar, events *event.Journal,
	end context.CancelCauseFunc) (*instance, error) {
	machine := fsm.New()
	in := &instance{options: o, log: log, end: end, machine: machine}
	in.backups = newNodeBackups(o.config, machine, func() *server.Server { return in.server }, log)
	srv, err := server.New(server.Options{
		Machine:    machine,
		Config:     o.config,
		Log:        log,
		LogLevel:   level,
		Version:    version,
		RunID:      randomHex(20),
		ConfigFile: o.file,
		Supervisor: supervisor(o.config),
		Shutdown: func(save, now bool) error {
			end(&shutdownRequest{why: "a client sent SHUTDOWN", save: save, now: now})
			return nil
		},
		Backups:   in.backups,
		Events:    events.Each,
		Join:      joinInstead(machine, end),
		Meet:      in.meet,
		PeerFiles: link.MaxHandshakes() + httpFiles(o.config),
	})
	if err != nil {
		return nil, err
	}
	in.server, in.http = srv, newHTTPServer(ctx, o.config, srv, log)
	return in, nil
}

// listen opens all ports but the cluster port, which cluster.Open opens.
func (in *instance) listen() error {
	if err := in.server.Listen(); err != nil {
		return listenError(err)
	}
	if err := in.server.ListenSentinel(); err != nil {
		return fmt.Errorf("sentinel-port: %w%s", err, advice(err, "--sentinel-port"))
	}
	return in.http.listen()
}

// openOptions returns clusterOptions, and what only a running node adds to them. ctx ends when the node begins to shut down.
// giveUp is called if the node can never join.
func (in *instance) openOptions(ctx context.Context, giveUp context.CancelCauseFunc) cluster.Options {
	o := in.options
	c := clusterOptions(o, in.machine, in.server, in.log)
	c.Join = in.findMember(newJoiner(o, in.server.JoinTLS).join(giveUp))
	c.Discovery = newDiscovery(o)
	c.ChooseFirstData = (&firstDataLoader{o, in.machine, in.server, in.log}).choose
	c.MayRemove, c.IsStandby = in.server.CheckRemove, in.server.IsStandby
	c.FirstWait = firstWait(c.HeartbeatTimeout, os.Getenv(firstWaitVariable))
	c.JoinSettings, c.CheckJoinSettings = joinSettings(o.config), in.checkJoinSettings
	c.Fatal = in.end
	c.Stopping = func() bool { return ctx.Err() != nil }
	c.WallClock = wallClock(os.Getenv(clockVariable), time.Now)
	in.backups.addTo(&c, o.config)
	in.http.metrics.Observe(&c)
	return c
}

// becomeReady connects the server to the cluster, and waits until the node may serve all commands. It returns early if ctx ends.
func (in *instance) becomeReady(ctx context.Context, gates *startGates) error {
	member, wasAlone := newMember(in.node), isAlone(in.node)
	awaitMaster(ctx, in.options, member, in.machine, in.end, in.log)
	if err := ctx.Err(); err != nil {
		return err
	}
	gates.awaitsMaster.Store(false)
	if err := in.backups.Start(in.node); err != nil {
		return err
	}
	in.server.Attach(member)
	in.http.metrics.Attach(in.node)
	if err := member.catchUp(ctx, in.log); err != nil {
		return err
	}
	if err := gates.checkPassword(in.machine, wasAlone); err != nil {
		return err
	}
	if err := in.node.AwaitVoters(ctx); err != nil {
		return err
	}
	member.caughtUp.Store(true)
	return reconcile(ctx, in.options, in.server, in.machine, wasAlone, in.log)
}

// close stops the parts of the node. The cause of ctx says why.
func (in *instance) close(ctx context.Context) {
	closeServer(in.log, in.server)
	in.handOver(context.Cause(ctx))
	in.backups.close(in.log)
	closeNode(in.log, in.node, context.Cause(ctx), in.options.config.Int("shutdown-timeout"))
	in.http.close() // last, so that /readyz can say that the node shuts down
}

// clusterOptions returns the options of the cluster package that follow from the configuration.
func clusterOptions(o *options, machine *fsm.Machine, srv *server.Server, log *slog.Logger) cluster.Options {
	c := o.config
	ms := func(name string) time.Duration { return time.Duration(c.Int(name)) * time.Millisecond }
	store := "" // the one that the directory has, unless the configuration asks for another
	if c.Given("log-store") {
		store = c.Get("log-store")
	}
	return cluster.Options{
		Dir:              c.Get("dir"),
		NodeID:           c.Get("node-id"),
		Listen:           o.addresses.listen,
		Advertise:        o.addresses.advertise,
		ClientAddr:       o.addresses.client,
		SentinelPort:     int(c.Int("sentinel-port")),
		Secret:           o.secret,
		TLS:              srv.ClusterTLS,
		WrapConn:         socket.Of,
		LogStore:         store,
		MaxItemBytes:     int(c.Int("max-item-bytes")),
		QueueBytes:       int(c.Int("queue-bytes")),
		SnapshotEntries:  uint64(c.Int("snapshot-entries")),
		SnapshotBytes:    c.Int("snapshot-bytes"),
		MaxLogBytes:      c.Int("max-log-bytes"),
		DataBytes:        machine.Used,
		NeedsSpace:       machine.NeedsSpace,
		VerifySnapshot:   snapshot.Verify,
		HeartbeatTimeout: ms("heartbeat-timeout"),
		ElectionTimeout:  ms("election-timeout"),
		LeaseTimeout:     ms("lease-timeout"),
		CommitTimeout:    ms("commit-timeout"),
		ForceNewCluster:  c.Get("force-new-cluster"),
		Replica:          c.Bool("replica"),
		SkipEntries:      o.skip,
		Machine:          machine,
		HandleForward:    srv.HandleForward,
		HandleAsk:        srv.HandleAsk,
		HandleSession:    srv.HandleSession,
		OnLogWrite:       func(took time.Duration) { srv.Took(stats.EventLogSync, took) },
		NodeItem:         fsm.SetNode,
		ForgetItem:       fsm.ForgetNode,
		ClientAddrOf:     machine.ClientAddr,
		SavedKeys:        func() (done, total int64) { s := machine.Stats(); return s.KeysSaved, s.KeysToSave },
		OnLoad:           srv.ShowLoad,
		OnReceive:        srv.ShowReceive,
		LevelItem:        fsm.SetLevel,
		InitialItems:     func() [][]byte { return firstItems(c, srv) },
		IsSpread:         func() bool { return machine.ClusterMap().IsSpread() },
		Contents:         func() string { return contents(machine) },
		Log:              log,
	}
}

// closeServer disconnects the clients.
func closeServer(log *slog.Logger, srv *server.Server) {
	ctx, cancel := context.WithTimeout(context.Background(), clientsTimeout)
	defer cancel()
	if err := srv.Close(ctx); err != nil {
		log.Warn("some commands of clients did not finish in time", "error", err)
	}
}

// closeNode transfers the leadership, within the given seconds, and closes the stores. SHUTDOWN NOW does not wait for the
// transfer. After a fatal error the node is not closed, because it cannot be trusted any more: the process exits, and the other
// nodes elect a leader.
func closeNode(log *slog.Logger, node *cluster.Node, cause error, seconds int64) {
	var wanted *shutdownRequest
	if node == nil || cause != nil && !errors.As(cause, &wanted) {
		return
	}
	if wanted != nil && wanted.save {
		ctx, cancel := context.WithTimeout(context.Background(), snapshotTimeout)
		for _, group := range append([]int{0}, node.StoredGroups()...) {
			if err := node.TakeSnapshot(ctx, group); err != nil {
				log.Warn("the snapshot before the shutdown failed; the log has every write", "group", group, "error", err)
			}
		}
		cancel()
	}
	timeout := time.Duration(seconds) * time.Second
	if wanted != nil && wanted.now {
		timeout = 0
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	closed := make(chan error, 1)
	go func() { closed <- node.Close(ctx) }()
	select {
	case err := <-closed:
		if err != nil {
			log.Warn("the node did not close cleanly", "error", err)
		}
	case <-time.After(timeout + storesTimeout):
		log.Warn("the node did not close in time")
	}
}
