package cli

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"syscall"
	"time"
)

// Env is everything that a command gets from its process, except files. A command uses nothing else from packages os, os/signal and net, so
// tests can run several commands in one process, in simulated time.
type Env struct {
	// Context ends when the command has to stop as if its process were killed. Signals do not end it.
	Context        context.Context
	Stdout, Stderr io.Writer
	Getenv         func(name string) string
	// Notify sends signals to c until stop is called, as signal.Notify does.
	Notify func(c chan<- os.Signal, signals ...os.Signal) (stop func())
	// Network carries all connections of the command; nil means the operating system's network.
	Network Network
	// Exclusive is set if nothing but the command runs in the process, so the command may change process-wide settings.
	Exclusive bool
}

// Network opens listeners and connections, as net.ListenConfig and net.Dialer do.
type Network interface {
	Listen(ctx context.Context, network, addr string) (net.Listener, error)
	DialContext(ctx context.Context, network, addr string) (net.Conn, error)
}

// Printf writes to the standard output, and ignores errors.
func (e *Env) Printf(format string, args ...any) { _, _ = fmt.Fprintf(e.Stdout, format, args...) }

// Notef writes to the standard error, and ignores errors.
func (e *Env) Notef(format string, args ...any) { _, _ = fmt.Fprintf(e.Stderr, format, args...) }

// Sleep waits for a duration. It returns false if Context ends first.
func (e *Env) Sleep(d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-e.Context.Done():
		return false
	}
}

// Interruptible returns a context that also ends with SIGINT or SIGTERM, like signal.NotifyContext. After stop is called, these
// signals terminate the process again.
func (e *Env) Interruptible() (ctx context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(e.Context)
	signals := make(chan os.Signal, 1)
	stopSignals := e.Notify(signals, os.Interrupt, syscall.SIGTERM)
	go func() {
		select {
		case s := <-signals:
			cancel(signalError{s})
		case <-ctx.Done():
		}
	}()
	return ctx, func() {
		cancel(nil)
		stopSignals()
	}
}

// signalError is the cause of a context that was ended by a signal.
type signalError struct{ signal os.Signal }

func (e signalError) Error() string { return e.signal.String() + " signal received" }

func (e signalError) Unwrap() error { return context.Canceled }
