// Command redraft runs a node of a redraft cluster. Subcommands are tools for one.
//
//	redraft [file] [flags]    run a node; file has the syntax of redis.conf, and flags override it
//	redraft SUBCOMMAND        run a tool; subcommands.go has the table, and `redraft help` prints it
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
	"github.com/redraftdb/redraft/cmd/redraft/internal/cli"
	"github.com/redraftdb/redraft/cmd/redraft/internal/cmdline"
	"github.com/redraftdb/redraft/server/node"
)

func main() {
	err, status := dispatch(os.Args[1:]), 1
	if err == nil {
		return
	}
	if exit, ok := errors.AsType[*cli.ExitError](err); ok {
		err, status = exit.Err, exit.Status
	}
	if err != nil {
		fmt.Fprint(os.Stderr, cmdline.ErrorText(err))
	}
	os.Exit(status)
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
		return printHelp(nil)
	case line.Version:
		return printVersion(nil)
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
