// Package daemon runs a node in the background, and reports the outcome of its startup to whoever started it. That is either systemd, or
// the command that called [Detach] and still has the terminal. Both wait until the node calls [Notifier.Started] or exits.
//
// The node sends systemd the datagrams of sd_notify(3). It never sends STOPPING=1, because a node may restart itself with exec, and systemd
// would kill the new program.
//
// After Detach, the node's standard error is a pipe to the command that called Detach. That command therefore sees the error if the node
// exits, and the pipe stays open across an exec. Started writes startedMark to the pipe, and replaces the pipe with /dev/null. The node
// must ignore SIGPIPE, because the command may be interrupted.
package daemon

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const (
	detachedVariable = "REDRAFT_DETACHED" // is set in the environment of the process that Detach starts
	socketVariable   = "NOTIFY_SOCKET"    // is set by systemd for a unit with Type=notify
	startedMark      = "\x00"
	notifyTimeout    = time.Second // for one datagram
)

// Detached reports whether Detach has started this process.
func Detached() bool { return os.Getenv(detachedVariable) != "" }

// Supervised reports whether systemd waits for notifications from this process. mode is the value of the parameter supervised.
func Supervised(mode string) bool { return mode != "no" && os.Getenv(socketVariable) != "" }

// Detach starts this program again in the background, in a session of its own and without a terminal. It waits until that process has
// started or exited, and returns what the process has written to its standard error. The error is nil if the process has started.
// The process gets args, and the environment of this process plus variables.
func Detach(args, variables []string) (output string, err error) {
	program, err := os.Executable()
	if err != nil {
		return "", err
	}
	cmd := exec.Command(program, args...)
	cmd.Env = slices.Concat(os.Environ(), variables, []string{detachedVariable + "=1"})
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	pipe, err := cmd.StderrPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return "", err
	}
	written, err := io.ReadAll(pipe)
	if err != nil {
		return "", err
	}
	if before, _, started := bytes.Cut(written, []byte(startedMark)); started {
		return string(before), cmd.Process.Release()
	}
	if err := cmd.Wait(); err != nil {
		return string(written), err
	}
	return string(written), errors.New("the node was stopped during its start")
}

// Notifier reports the progress of startup to whoever started this process. It does nothing for a process that is neither supervised nor
// detached. Its methods may be called from any goroutine.
type Notifier struct {
	socket string // systemd's socket; empty without systemd
	log    *slog.Logger

	mu      sync.Mutex
	started bool
	ready   bool
	waiting string // why the node waits; empty if it is ready, or has not said why
}

// NewNotifier returns the Notifier of this process. mode is the value of the parameter supervised.
func NewNotifier(mode string, log *slog.Logger) *Notifier {
	n := &Notifier{log: log}
	if Supervised(mode) {
		n.socket = os.Getenv(socketVariable)
	} else if mode == "systemd" {
		log.Warn("supervised is systemd, but " + socketVariable + " is not set: a unit for this node needs Type=notify")
	}
	return n
}

// Waiting reports in one line why the node is not ready. `systemctl status` shows the line. After Ready it has no effect.
func (n *Notifier) Waiting(why string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.ready {
		n.waiting = why
		n.notify("STATUS=" + why)
	}
}

// Ready reports that the node serves clients. It implies Started.
func (n *Notifier) Ready() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.ready = true
	n.waiting = ""
	n.notify("STATUS=ready for clients")
	n.start()
}

// Started reports that startup has succeeded, although the node may not be ready. Only the first call has an effect.
func (n *Notifier) Started() {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.started && n.waiting == "" {
		n.notify("STATUS=loading its data, or waiting for other nodes; the log says which")
	}
	n.start()
}

func (n *Notifier) start() {
	if n.started {
		return
	}
	n.started = true
	n.notify("READY=1")
	if !Detached() {
		return
	}
	if n.waiting != "" {
		fmt.Fprintln(os.Stderr, "redraft: the node runs in the background, and is "+n.waiting)
	}
	fmt.Fprint(os.Stderr, startedMark)
	if err := discardStderr(); err != nil {
		n.log.Warn("the command that has started this node keeps waiting; it may be interrupted", "error", err)
	}
}

// discardStderr replaces the standard error of this process with /dev/null.
func discardStderr() error {
	null, err := os.OpenFile(os.DevNull, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	return errors.Join(unix.Dup2(int(null.Fd()), syscall.Stderr), null.Close())
}

// notify sends systemd one assignment of the form NAME=VALUE. Package net treats a socket name with a leading @ as an abstract socket, as
// systemd does.
func (n *Notifier) notify(assignment string) {
	if n.socket == "" {
		return
	}
	conn, err := net.Dial("unixgram", n.socket)
	if err == nil {
		_ = conn.SetDeadline(time.Now().Add(notifyTimeout))
		_, err = io.WriteString(conn, strings.ReplaceAll(assignment, "\n", " ")) // a line break would begin another assignment
		_ = conn.Close()
	}
	if err != nil {
		n.log.Warn("systemd could not be told the state of this node", "error", err)
	}
}
