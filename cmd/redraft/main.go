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
//  1. The server listens. Clients wait, and get -LOADING if the start takes long.
//  2. The cluster package opens the stores and joins the cluster. From then on clients get stale reads.
//  3. When the node has caught up with the cluster, clients get everything.
//
// It stops in the opposite order: it disconnects the clients, transfers the leadership, and closes the stores.
package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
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
var version = "0.1.0-dev"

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
	if o != nil && o.check {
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
	if err := checkDiscovery(o); err != nil {
		return err
	}
	if o.addresses, err = findAddresses(o); err != nil {
		return err
	}
	if _, err := o.config.TLS(); err != nil {
		return err
	}
	switch {
	case o.check:
		if err := server.CheckUsers(o.config); err != nil {
			return err
		}
		warnOfSchedule(o.config, func(text string, _ ...any) { fmt.Fprintln(os.Stderr, "warning: "+text) })
		fmt.Println("the configuration is OK")
		return nil
	case mustDetach(o.config):
		return detach()
	}
	raiseTimerSlack()
	started := time.Now()
	return restart(run(o), time.Since(started), syscall.Exec)
}

// run runs a node until it is asked to stop, or fails.
func run(o *options) (err error) {
	log, level, err := openLog(o.config)
	if err != nil {
		return err
	}
	events := new(event.Journal)
	log = events.Watch(log)
	defer func() { logEnd(log, o.config, err) }()
	warnOfIgnored(o.directives, log)
	ctx, end := context.WithCancelCause(context.Background())
	defer end(nil)
	go watchSignals(end)
	go tuneCollector(ctx)

	machine := fsm.New()
	backups := newNodeBackups(o.config, machine, log)
	srv, err := newServer(o, machine, backups, log, level, events, end)
	if err != nil {
		return err
	}
	web := newHTTPServer(ctx, o.config, srv, log)
	defer web.close() // last, so that /readyz can say that the node shuts down
	var node *cluster.Node
	defer func() { closeNode(log, node, context.Cause(ctx), o.config.Int("shutdown-timeout")) }() // after closeServer
	defer backups.close(log)
	defer func() { closeServer(log, srv) }()
	if err := openPorts(srv, web); err != nil {
		return err
	}
	if remove, err := writePidfile(o.config.Get("pidfile")); err != nil { // as in Redis, whose stock file names a path for root
		log.Warn("the node runs without a pidfile; set pidfile to a path that it can write", "error", err)
	} else {
		defer remove()
	}

	log.Info("redraft is starting", "version", version, "pid", os.Getpid(), "clients", o.addresses.client,
		"nodes", o.addresses.listen, "dir", o.config.Get("dir"))
	joining, giveUp := context.WithCancelCause(ctx)
	defer giveUp(nil)
	c := clusterOptions(o, machine, srv, log)
	c.Join = newJoiner(o, srv.JoinTLS).join(giveUp)
	c.Discovery = newDiscovery(o)
	c.ChooseFirstData = (&firstDataLoader{o, machine, srv, log}).choose
	backups.addTo(&c, o.config)
	web.metrics.Observe(&c)
	c.Fatal = func(err error) { end(err) }
	c.WallClock = wallClock(os.Getenv(clockVariable), time.Now)
	reporter := daemon.NewReporter(o.config.Get("supervised"), log)
	defer reportStart(&c, reporter)()
	node, err = cluster.Open(joining, c)
	if err != nil {
		return openError(ctx, joining, err)
	}
	member, alone := newMember(node), isAlone(node)
	if awaitMaster(ctx, o, member, machine, end, log); ctx.Err() != nil {
		return stopError(ctx)
	}
	if err := backups.Start(node); err != nil {
		return err
	}
	srv.Attach(member)
	web.metrics.Attach(node)
	if node.AwaitVoters(ctx) != nil || member.catchUp(ctx, log) != nil {
		return stopError(ctx)
	}
	if err := reconcile(ctx, o, srv, machine, alone, log); err != nil || ctx.Err() != nil {
		return cmp.Or(err, stopError(ctx))
	}
	srv.Ready()
	reporter.Ready()
	log.Info("ready for clients", "node", node.ID(), "cluster", node.ClusterID())
	<-ctx.Done()
	logShutdown(log, context.Cause(ctx))
	return stopError(ctx)
}

// openPorts opens all ports but the one for other nodes.
func openPorts(srv *server.Server, web *httpServer) error {
	if err := srv.Listen(); err != nil {
		return listenError(err)
	}
	if err := srv.ListenSentinel(); err != nil {
		return fmt.Errorf("sentinel-port: %w%s", err, advice(err, "--sentinel-port"))
	}
	return web.listen()
}

// newServer returns the server for clients. It calls end to stop the node.
func newServer(o *options, machine *fsm.Machine, backups server.Backups, log *slog.Logger, level *slog.LevelVar,
	events *event.Journal, end context.CancelCauseFunc) (*server.Server, error) {
	return server.New(server.Options{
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
		Backups:   backups,
		Events:    events.Each,
		Join:      joinInstead(machine, end),
		PeerFiles: link.MaxHandshakes() + httpFiles(o.config),
	})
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
		OnLogWrite:       func(took time.Duration) { srv.Took(stats.EventLogSync, took) },
		NodeItem:         fsm.SetNode,
		ForgetItem:       fsm.ForgetNode,
		ClientAddrOf:     machine.ClientAddr,
		OnLoad:           srv.ShowLoad,
		OnReceive:        srv.ShowReceive,
		LevelItem:        fsm.SetLevel,
		InitialItems:     func() [][]byte { return firstItems(c, srv) },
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
		if err := node.TakeSnapshot(ctx, 0); err != nil {
			log.Warn("the snapshot before the shutdown failed; the log has every write", "error", err)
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
