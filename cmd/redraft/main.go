// Command redraft runs a node of a redraft cluster. Its subcommands are tools for operating a cluster.
//
//	redraft [file] [flags]    run a node; file has the syntax of redis.conf, and flags override it
//	redraft SUBCOMMAND        run a tool; `redraft help` lists them
//
// The node itself is package server/node, and the command line is package internal/subcommands. This package adds what belongs to a
// process: signals, the pidfile, systemd, the garbage collector's settings, secrets in the process list, restarts by exec, and
// `redraft dev`.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"log/slog"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/daemon"
	"github.com/redraftdb/redraft/cmd/redraft/internal/cli"
	"github.com/redraftdb/redraft/cmd/redraft/internal/cmdline"
	"github.com/redraftdb/redraft/cmd/redraft/internal/subcommands"
	"github.com/redraftdb/redraft/server/node"
)

// version is shown by `redraft version`, INFO and the metrics. It comes from the source, so it does not depend on how the program is built.
// Only tests override it with a linker flag.
var version = node.Version

func main() {
	if err := hideOwnSecrets(); err != nil {
		fmt.Fprint(os.Stderr, cmdline.ErrorText(err))
		os.Exit(1)
	}
	os.Exit(newProgram().Main(os.Args[1:]))
}

// newProgram returns the program with the environment of this process.
func newProgram() *subcommands.Program {
	env := &cli.Env{Context: context.Background(), Stdout: os.Stdout, Stderr: os.Stderr, Getenv: os.Getenv, Notify: notify, Exclusive: true}
	return &subcommands.Program{Env: env, Version: version, Stdin: os.Stdin, RunNode: serve,
		UntilSignal: func() context.Context { return untilSignal(os.Stderr) }, ProcessCommands: []cli.Command{devCommand()}}
}

// serve runs a node, in the background if its configuration says so.
func serve(line *cmdline.Line) error {
	if mustDetach(line.Node.Config) {
		return detach()
	}
	// As in Redis, a node survives a closed terminal, a log rotation script, and a program that stops reading its log.
	signal.Ignore(syscall.SIGHUP, syscall.SIGPIPE)
	err := line.OpenLog(os.Stdout)
	if err != nil {
		return err
	}
	stderr := line.Style().Plain(os.Stderr, slog.LevelWarn)
	log.SetOutput(stderr) // for libraries that use the standard logger, such as net/http
	return run(line.Node, stderr)
}

// run runs a node as the only job of this process, until a signal, SHUTDOWN or an error stops it. stderr gets the few messages that
// concern the process, and are not part of the node's log.
func run(o node.Options, stderr io.Writer) error {
	ctx := untilSignal(stderr)
	raiseTimerSlack()
	ready := make(chan struct{})
	go tuneCollector(ctx, ready)
	announcePprof, err := servePprof(o.Config.Get("pprof"), o.Log)
	if err != nil {
		return err
	}
	notifier := daemon.NewNotifier(o.Config.Get("supervised"), o.Log)
	pid := &pidfile{path: o.Config.Get("pidfile"), log: o.Log}
	defer pid.remove()

	o.Profiles = newProfiles()
	o.Process.Exclusive = true
	o.Process.Version = version
	o.Process.Supervisor = supervisor(o.Config)
	o.Process.OnWaiting = notifier.Waiting
	o.Process.OnListen = func() {
		announcePprof()
		pid.write()
	}
	o.Process.Exec = func(cause error, join string) error {
		pid.remove() // the restarted program may fail before it takes over the pidfile
		return restartWith(syscall.Exec, stderr)(cause, join)
	}
	n, err := node.Start(ctx, o)
	if errors.Is(err, node.ErrStopped) { // stopped by a signal
		return nil
	}
	if err != nil {
		return err
	}
	defer time.AfterFunc(startTimeout, notifier.Started).Stop()
	if n.Ready(ctx) == nil {
		close(ready)
		notifier.Ready()
	}
	return n.Wait()
}
