package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/redraftdb/redraft/server/config"
)

// shutdownRequest is the cause of a context that ends because of a signal or SHUTDOWN.
type shutdownRequest struct {
	why  string
	save bool   // take a snapshot first
	now  bool   // do not wait until another node leads
	join string // start again, and join the cluster of the node with this client address; empty for an ordinary shutdown

	meeting *meeting // like join, but in the same process; nil for none
}

func (r *shutdownRequest) Error() string { return r.why }

// watchSignals stops the node at the first SIGTERM or SIGINT, and the process at the second.
func watchSignals(end context.CancelCauseFunc) {
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGINT)
	s := <-signals
	end(&shutdownRequest{why: "received " + unix.SignalName(s.(syscall.Signal))})
	<-signals
	fmt.Fprintln(os.Stderr, "redraft: a second signal: ended at once")
	os.Exit(1)
}

// stopError returns the error that ended ctx, or nil after a shutdownRequest that asks for no restart.
func stopError(ctx context.Context) error {
	cause := context.Cause(ctx)
	var wanted *shutdownRequest
	switch {
	case !errors.As(cause, &wanted):
		return cause
	case wanted.meeting != nil:
		return wanted.meeting
	case wanted.join != "":
		return joinRestart(wanted.join)
	}
	return nil
}

// joinRestart is the error with which a node ends to start again with --join and this address.
type joinRestart string

func (j joinRestart) Error() string { return "after REPLICAOF this node needs --join " + string(j) }

// StartAgain returns true; see restart.
func (joinRestart) StartAgain() bool { return true }

// AtOnce returns true; see restart.
func (joinRestart) AtOnce() bool { return true }

// restartAfter is how long a node must have run before it restarts itself after an error. An error that comes back sooner needs
// an operator, unless the error says that it cannot come back (AtOnce).
const restartAfter = time.Minute

// restart replaces the process by a new one if the error of the node says that this is enough (StartAgain). Otherwise, or if
// that fails, it returns the error. ran is how long the node has run, and exec is syscall.Exec.
func restart(err error, ran time.Duration, exec func(program string, args, environment []string) error) error {
	var start interface{ StartAgain() bool }
	if !errors.As(err, &start) {
		return err
	}
	manual := fmt.Errorf("%w: start this node again", err)
	if once, ok := start.(interface{ AtOnce() bool }); ran < restartAfter && (!ok || !once.AtOnce()) {
		return manual
	}
	program, failed := os.Executable()
	if failed == nil {
		fmt.Fprintln(os.Stderr, "redraft: "+oneLine(err.Error())+"; this node restarts by itself")
		args := slices.Clone(os.Args)
		if join := joinRestart(""); errors.As(err, &join) {
			args = append(args, "--join", string(join))
		}
		failed = exec(program, args, os.Environ())
	}
	return errors.Join(manual, failed)
}

// openError returns the reason for err, the error of cluster.Open: a shutdown, a permanent failure to join, or err itself with
// advice. joining is the context that Open was given.
func openError(ctx, joining context.Context, err error) error {
	var permanent *joinError
	switch {
	case ctx.Err() != nil:
		return stopError(ctx)
	case errors.As(context.Cause(joining), &permanent):
		return permanent
	}
	var network *net.OpError
	if errors.As(err, &network) {
		return fmt.Errorf("cluster port: %w%s", err, advice(err, "--raft-port or --bind"))
	}
	return fmt.Errorf("%w%s", err, advice(err, "--dir"))
}

// listenError adds advice to an error of Server.Listen.
func listenError(err error) error {
	flags := "--port or --bind"
	var network *net.OpError
	if errors.As(err, &network) && network.Net == "unix" {
		flags = "--unixsocket"
	}
	return fmt.Errorf("%w%s", err, advice(err, flags))
}

// advice says what to do about an error of the operating system, as a text to append. flags are the flags that avoid it.
func advice(err error, flags string) string {
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return ": another process uses it; stop that one, or choose another with " + flags
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return ": this machine does not have that address; choose another with " + flags
	case errors.Is(err, fs.ErrPermission):
		return ": give this user the right to use it, or choose another with " + flags
	case errors.Is(err, syscall.EROFS), errors.Is(err, syscall.ENOTDIR), errors.Is(err, fs.ErrNotExist):
		return ": choose another with " + flags
	}
	return ""
}

// logShutdown logs why the node shuts down, if somebody has asked for it. An error has its own line.
func logShutdown(log *slog.Logger, cause error) {
	if wanted := new(shutdownRequest); errors.As(cause, &wanted) {
		log.Info("this node is shutting down", "reason", wanted.why)
	}
}

// logEnd logs that the node has stopped. It logs an error only to a log file, because dispatch prints it to the standard error.
func logEnd(log *slog.Logger, c *config.Config, err error) {
	var planned interface{ AtOnce() bool }
	switch {
	case err == nil:
		log.Info("ended")
	case c.Get("logfile") == "":
	case errors.As(err, &planned) && planned.AtOnce():
		log.Info("this node restarts by itself", "reason", oneLine(err.Error()))
	default:
		log.Error("ended", "error", oneLine(err.Error()))
	}
}
