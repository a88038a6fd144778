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
// The node itself is package server/node. This package adds what belongs to a process: the command line, signals, the pidfile, systemd,
// the garbage collector's settings, and restarts by exec.
package main

import (
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/daemon"
	"github.com/redraftdb/redraft/cmd/redraft/internal/cmdline"
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server"
	"github.com/redraftdb/redraft/server/node"
)

// version is shown by --version and INFO. The linker sets it in release builds.
var version = node.Version

func main() {
	if err := dispatch(os.Args[1:]); err != nil {
		fmt.Fprint(os.Stderr, cmdline.ErrorText(err))
		os.Exit(1)
	}
}

// dispatch runs a subcommand, or a node if args do not start with one.
func dispatch(args []string) error {
	for _, sub := range subcommands() {
		if len(args) > 0 && sub.name == args[0] {
			return sub.run(args[1:])
		}
	}
	return serve(args)
}

// serve executes a command line without a subcommand.
func serve(args []string) error {
	line, err := cmdline.Parse(args, os.Getenv)
	if line != nil && line.Check { // even after an error, so that the operator sees which lines are refused
		fmt.Print(line.Directives)
	}
	switch {
	case err != nil:
		return err
	case line.Help:
		fmt.Print(helpText())
		return nil
	case line.Version:
		fmt.Printf("redraft %s (compatible with Redis %s and %s)\n", version, server.RedisVersion, fsm.NewestDialect().Release)
		return nil
	case line.Check:
		return checkConfig(line.Node)
	case mustDetach(line.Node.Config):
		return detach()
	}
	if err := line.OpenLog(os.Stdout); err != nil {
		return err
	}
	return run(line.Node)
}

// checkConfig ends --check-config. It makes the checks that a node makes at its start, and prints the result.
func checkConfig(o node.Options) error {
	warnings, err := o.Check()
	if err != nil {
		return err
	}
	for _, text := range warnings {
		fmt.Fprintln(os.Stderr, "warning: "+text)
	}
	fmt.Println("the configuration is OK")
	return nil
}

// run runs a node as the only job of this process, until a signal, SHUTDOWN or an error stops it.
func run(o node.Options) error {
	ctx := untilSignal()
	raiseTimerSlack()
	go tuneCollector(ctx)
	announcePprof, err := servePprof(o.Config.Get("pprof"), o.Log)
	if err != nil {
		return err
	}
	notifier := daemon.NewNotifier(o.Config.Get("supervised"), o.Log)
	pid := &pidfile{path: o.Config.Get("pidfile"), log: o.Log}
	defer pid.remove()

	o.Profiles = newProfiles()
	o.Process.Exclusive, o.Process.Version, o.Process.Supervisor = true, version, supervisor(o.Config)
	o.Process.OnWaiting = notifier.Waiting
	o.Process.OnListen = func() {
		announcePprof()
		pid.write()
	}
	o.Process.Exec = func(cause error, join string) error {
		pid.remove() // the next start may fail before it takes the file over
		return restartWith(syscall.Exec)(cause, join)
	}
	n, err := node.Start(ctx, o)
	if errors.Is(err, node.ErrStopped) { // by a signal
		return nil
	} else if err != nil {
		return err
	}
	defer time.AfterFunc(startTimeout, notifier.Started).Stop()
	if n.Ready(ctx) == nil {
		notifier.Ready()
	}
	return n.Wait()
}
