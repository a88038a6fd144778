// Package node runs nodes of redraft as processes that a test can kill, suspend and damage, and sends them commands as
// a client would.
package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"syscall"
	"time"
)

// Node is one member of a cluster: a process, its data directory, and its log file. Only one goroutine may use it.
type Node struct {
	ID   string
	Bin  string   // path of the program
	Args []string // takes effect at the next start
	Env  []string // additional environment variables, as NAME=value
	Addr string   // where it listens for clients
	Raft string   // where it listens for other nodes
	Dir  string   // data directory
	Log  string   // file for all its output

	Launch func(*exec.Cmd) error // starts its process
	Dialer Dialer                // connects its clients

	MayFail bool // the node is allowed to exit by itself, for example because its disk is full

	mounts   []string // the mount points that Unmount has to remove
	image    string   // the image file behind the node's block device; see MountBlockDisk
	failures []error  // errors of the exits that were not allowed

	frozen bool // stopped by Suspend
	killed bool // ended by Kill or Dump, or its exit has already been recorded in failures
	cmd    *exec.Cmd
	done   chan struct{} // closed when the process has exited
	err    error         // how it exited
}

// clockVariable is the environment variable that names the file with the offset of a node's clock.
const clockVariable = "REDRAFT_CLOCK_OFFSET"

// Start starts the process. It does not wait until the node serves clients.
func (n *Node) Start() error {
	log, err := os.OpenFile(n.Log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	defer func() { _ = log.Close() }()
	n.noteFailure()
	cmd := exec.Command(n.Bin, n.Args...)
	cmd.Stdout, cmd.Stderr = log, log
	cmd.Env = append(append(os.Environ(), n.Env...), clockVariable+"="+n.clockFile())
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := n.Launch(cmd); err != nil {
		return err
	}
	done := make(chan struct{})
	n.cmd = cmd
	n.done = done
	n.frozen = false
	n.killed = false
	go func() {
		n.err = cmd.Wait()
		close(done)
	}()
	return nil
}

// PID returns the ID of the most recently started process.
func (n *Node) PID() int { return n.cmd.Process.Pid }

// Ended reports whether the process is not running, for whatever reason.
func (n *Node) Ended() bool {
	if n.done == nil {
		return true
	}
	select {
	case <-n.done:
		return true
	default:
		return false
	}
}

// noteFailure records the error of a process that has exited by itself, unless it was allowed to.
func (n *Node) noteFailure() {
	if n.done != nil && n.Ended() && !n.killed && !n.MayFail {
		n.killed = true
		n.failures = append(n.failures, fmt.Errorf("%s ended by itself: %w: %s", n.ID, n.err, n.lastLine()))
	}
}

// LastLogged returns the last line of the log that contains substr, without its line break. It returns "" if there is no such line.
func (n *Node) LastLogged(substr string) string {
	log, err := os.ReadFile(n.Log)
	at := bytes.LastIndex(log, []byte(substr))
	if err != nil || at < 0 {
		return ""
	}
	line, _, _ := bytes.Cut(log[bytes.LastIndexByte(log[:at], '\n')+1:], []byte("\n"))
	return string(line)
}

// lastLine returns the last line of the log, which says why a node has exited.
func (n *Node) lastLine() string {
	log, err := os.ReadFile(n.Log)
	if err != nil {
		return err.Error()
	}
	log = bytes.TrimSpace(log)
	return string(log[bytes.LastIndexByte(log, '\n')+1:])
}

// Failure returns an error if the process has ever exited by itself without being allowed to.
func (n *Node) Failure() error {
	n.noteFailure()
	return errors.Join(n.failures...)
}

// Answers reports whether the process is running and is not suspended.
func (n *Node) Answers() bool { return !n.frozen && !n.Ended() }

// Kill kills the process and waits for it to exit. Data that it has passed to the operating system survives.
func (n *Node) Kill() {
	if n.Ended() {
		n.noteFailure()
		return
	}
	n.killed = true
	_ = n.cmd.Process.Kill() // it may have exited by now
	<-n.done
}

// Dump makes the process write the stacks of its goroutines to its log and exit.
func (n *Node) Dump() {
	if n.Ended() {
		return
	}
	n.Resume()
	n.killed = true
	_ = n.cmd.Process.Signal(syscall.SIGQUIT)
	select {
	case <-n.done:
	case <-time.After(10 * time.Second):
		n.Kill()
	}
}

// Suspend suspends the process until Resume.
func (n *Node) Suspend() { n.signal(syscall.SIGSTOP, true) }

// Resume resumes the process.
func (n *Node) Resume() { n.signal(syscall.SIGCONT, false) }

func (n *Node) signal(s syscall.Signal, frozen bool) {
	if n.frozen != frozen && !n.Ended() {
		n.frozen = frozen
		_ = n.cmd.Process.Signal(s) // it may have exited by now
	}
}

// clockFile returns the file with the offset of the node's wall clock.
func (n *Node) clockFile() string { return n.Dir + ".clock" }

// SetClock sets the offset of the node's wall clock, which also applies to later starts.
func (n *Node) SetClock(offset time.Duration) error {
	if err := os.WriteFile(n.clockFile()+".new", []byte(offset.String()), 0o600); err != nil {
		return err
	}
	return os.Rename(n.clockFile()+".new", n.clockFile())
}

// AwaitLog waits until the node logs a line that contains substr. It returns false if that does not happen within the timeout.
func (n *Node) AwaitLog(substr string, timeout time.Duration) bool {
	log, err := os.Open(n.Log)
	if err != nil {
		return false
	}
	defer func() { _ = log.Close() }()
	_, _ = log.Seek(0, io.SeekEnd)
	var line []byte // the incomplete last line, and whatever was just read
	piece := make([]byte, 64<<10)
	for deadline := time.Now().Add(timeout); time.Now().Before(deadline); time.Sleep(200 * time.Microsecond) {
		size, _ := log.Read(piece)
		line = append(line, piece[:size]...)
		if bytes.Contains(line, []byte(substr)) {
			return true
		}
		line = line[bytes.LastIndexByte(line, '\n')+1:]
	}
	return false
}

// CheckLog returns an error if the log contains a panic, a fatal error or a data race.
func (n *Node) CheckLog() error {
	log, err := os.ReadFile(n.Log)
	for _, bad := range []string{"DATA RACE", "panic:", "fatal error:"} {
		if i := bytes.Index(log, []byte(bad)); i >= 0 {
			err = fmt.Errorf("%s: %s", n.ID, log[i:min(len(log), i+4000)])
		}
	}
	return err
}

// Ask sends one command on a new connection, and returns the answer like Client.Do.
func (n *Node) Ask(timeout time.Duration, words ...string) (any, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	c, err := n.Dialer.Dial(ctx, n.Addr)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	return c.Do(words...)
}

// Status returns a field of RAFT STATUS.
func (n *Node) Status(name string) (string, error) {
	answer, err := n.Ask(5*time.Second, "RAFT", "STATUS")
	if err != nil {
		return "", err
	}
	s, ok := Field(answer, name).(string)
	if !ok {
		return "", fmt.Errorf("RAFT STATUS has no %s", name)
	}
	return s, nil
}

// ErrEnded means that the process is not running.
var ErrEnded = errors.New("it has ended")

// Ready returns nil if the node serves clients.
func (n *Node) Ready() error {
	if n.Ended() {
		return fmt.Errorf("%w: %v", ErrEnded, n.err)
	}
	joined, err := n.Status("joined")
	if err == nil && joined != "1" {
		err = errors.New("it has not caught up")
	}
	return err
}
