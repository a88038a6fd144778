package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/redraftdb/redraft/cmd/redraft/daemon"
	"github.com/redraftdb/redraft/cmd/redraft/internal/cmdline"
	"github.com/redraftdb/redraft/cmd/redraft/internal/secretargs"
	"github.com/redraftdb/redraft/server/config"
)

// supervisor returns "systemd" if systemd has started this process and waits for its notifications, and "" otherwise.
func supervisor(c *config.Config) string {
	if daemon.Supervised(c.Get("supervised")) {
		return "systemd"
	}
	return ""
}

// mustDetach reports whether this process has to start the node in the background. As in Redis, daemonize has no effect under systemd.
func mustDetach(c *config.Config) bool {
	return c.Bool("daemonize") && !daemon.Detached() && supervisor(c) == ""
}

// detach starts the node in the background. If the node exits during startup, detach returns the node's error.
func detach() error {
	output, err := daemon.Detach(secretargs.Hide(os.Args[1:]))
	message, fromNode := strings.CutPrefix(output, "redraft: ")
	switch {
	case err != nil && fromNode:
		return errors.New(message)
	case err != nil:
		fmt.Fprint(os.Stderr, output)
		return fmt.Errorf("daemonize: %w", err)
	}
	fmt.Fprint(os.Stderr, output)
	return nil
}

// startTimeout is how long systemd, or the command that detached the node, waits for the node to be ready. It counts from the moment the
// data directory and all ports are open. After that, the start counts as a success, because a node may wait for other nodes indefinitely.
const startTimeout = 3 * time.Second

// notify is the cli.Env.Notify function for the signals of this process.
func notify(c chan<- os.Signal, signals ...os.Signal) (stop func()) {
	signal.Notify(c, signals...)
	return func() { signal.Stop(c) }
}

// untilSignal returns a context that ends with the first SIGTERM or SIGINT. A second signal makes the process exit.
func untilSignal(stderr io.Writer) context.Context {
	ctx, cancel := context.WithCancelCause(context.Background())
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGINT)
	go func() {
		received := (<-signals).(syscall.Signal)
		cancel(errors.New("received " + unix.SignalName(received)))
		<-signals
		_, _ = fmt.Fprintln(stderr, "redraft: a second signal: ended at once")
		os.Exit(1)
	}()
	return ctx
}

// restartWith returns the function for node.Process.Exec.
func restartWith(exec execFunc, stderr io.Writer) func(cause error, join string) error {
	return func(cause error, join string) error {
		program, err := os.Executable()
		if err != nil {
			return err
		}
		_, _ = fmt.Fprintln(stderr, "redraft: "+cmdline.OneLine(cause.Error())+"; this node restarts by itself")
		args := slices.Clone(os.Args[1:])
		if join != "" {
			args = append(args, "--join", join)
		}
		return execHidden(exec, program, args)
	}
}

// pidfile is the file with the id of this process.
type pidfile struct {
	path    string // empty if there is no pidfile
	log     *slog.Logger
	written bool
}

// write writes the file. A failure is only a warning, as in Redis: the stock redis.conf names a path that only root can write.
func (p *pidfile) write() {
	if p.path == "" {
		return
	}
	if err := os.WriteFile(p.path, []byte(strconv.Itoa(os.Getpid())+"\n"), 0o644); err != nil {
		p.log.Warn("the node runs without a pidfile; set pidfile to a path that it can write", "error", err)
		return
	}
	p.written = true
}

// remove removes the file if this process has written it, and no successor has replaced it since.
func (p *pidfile) remove() {
	if content, _ := os.ReadFile(p.path); p.written && string(content) == strconv.Itoa(os.Getpid())+"\n" {
		_ = os.Remove(p.path)
	}
}
