package harness

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/redraftdb/redraft/cmd/internal/suspend"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/resp/client"
)

// Node is a redraft node, or another program that runs beside a test. Only the goroutine of the test may start or stop it, and change its
// fields. Any goroutine may connect to it.
type Node struct {
	T       *T
	Name    string
	Bin     string // the program to run; empty for this version of redraft, embedded or as a process, depending on T
	Level   uint64 // the newest feature level to announce; 0 for the default, any other value needs [AlwaysSimulated]
	Args    []string
	Env     []string    // variables in addition to those of the test
	WorkDir string      // empty for the test's working directory
	Addr    string      // the client address
	TLS     *tls.Config // for the test's clients; nil without TLS
	Auth    string      // the password that Connect sends; empty for none
	Log     string      // the file that gets the output
	On      Machine     // where its process runs; nil for the machine of the test
	Parent  *Node       // the program that starts this node, if the test does not

	run  *run  // the latest run; nil before the first start
	from int64 // the offset in Log at which the output of that run begins
}

// A run is one execution of a node, from its start to its exit.
type run struct {
	pid    int // 0 for a node in the process of the test
	signal func(os.Signal) error
	done   chan struct{} // closed when the run ends
	status int           // the exit status; valid when done is closed
}

func (r *run) ended() bool {
	select {
	case <-r.done:
		return true
	default:
		return false
	}
}

// NewNode returns a node with its own directory and free ports. The node is not started.
func (t *T) NewNode(name string, args ...string) *Node {
	t.Helper()
	dir := filepath.Join(t.dataDir(), name)
	port := t.FreePort()
	base := []string{"--port", port, "--raft-port", t.FreePort(), "--dir", dir}
	if !Nightly() {
		// A small log has small segments, and reading the last segment takes most of the startup time.
		base = append(base, "--max-log-bytes", "16mb")
	}
	return &Node{T: t, Name: name, Args: append(base, args...), Addr: "127.0.0.1:" + port, Log: dir + ".log"}
}

// Port returns the port for clients.
func (p *Node) Port() string { return p.Addr[strings.LastIndex(p.Addr, ":")+1:] }

// Dir returns the data directory.
func (p *Node) Dir() string { return strings.TrimSuffix(p.Log, ".log") }

// Start starts the node, and does not wait until it is ready. The node is killed at the end of the test.
func (p *Node) Start() *Node {
	p.T.Helper()
	log, err := os.OpenFile(p.Log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		p.T.Fatal(err)
	}
	if p.run == nil {
		p.T.Cleanup(p.review)
	}
	p.T.Cleanup(func() { _ = log.Close() })
	p.from, _ = log.Seek(0, io.SeekEnd)
	p.run = p.launch(p.Args, log, log)
	return p
}

// launch starts a run of the node. If the node is still running when the test ends, it is killed.
func (p *Node) launch(args []string, stdout, stderr io.Writer) *run {
	p.T.Helper()
	start := p.startProcess
	if p.T.embedded && p.Bin == "" {
		start = p.startEmbedded
	}
	r := start(args, stdout, stderr)
	p.T.Cleanup(func() {
		_ = r.signal(os.Kill) // it may have exited
		<-r.done
	})
	return r
}

// Ready waits until the node serves clients.
func (p *Node) Ready() *Node {
	p.T.Helper()
	redistest.Eventually(p.T, p.Name+" to be ready", func() error {
		p.ExpectRunning()
		info, err := p.Ask("INFO", "raft")
		if err != nil && strings.HasPrefix(err.Error(), "NOAUTH") && strings.Contains(p.LogText(), "ready for clients") {
			return nil
		}
		if err == nil && strings.Contains(fmt.Sprint(info), "raft_joined:0") {
			err = errors.New("the node has not caught up")
		}
		return err
	})
	return p
}

// Exited reports whether the node was started and has exited. If the test has not started the node itself, it reports on the Parent.
func (p *Node) Exited() bool {
	if p.run == nil {
		return p.Parent != nil && p.Parent.Exited()
	}
	return p.run.ended()
}

// ExpectRunning ends the test if the node has exited.
func (p *Node) ExpectRunning() {
	p.T.Helper()
	if p.Exited() {
		p.T.Fatalf("%s has exited:\n%s", p.Name, p.LogText())
	}
}

// Wait waits until the node has exited, and returns its exit status.
func (p *Node) Wait() (status int) {
	p.T.Helper()
	return p.await(p.run)
}

func (p *Node) await(r *run) (status int) {
	p.T.Helper()
	select {
	case <-r.done:
	case <-time.After(redistest.Timeout):
		p.T.Fatalf("%s does not exit", p.Name)
	}
	return r.status
}

// Signal sends a signal to the node. After SIGSTOP, it waits until the process has stopped.
func (p *Node) Signal(s os.Signal) {
	p.T.Helper()
	if err := p.run.signal(s); err != nil {
		p.T.Fatalf("%s: %v", p.Name, err)
	}
	if s == syscall.SIGSTOP {
		suspend.Await(p.Pid())
	}
}

// Kill kills the node as a crash would, and waits for it to exit.
func (p *Node) Kill() {
	p.T.Helper()
	p.Signal(os.Kill)
	p.Wait()
}

// Stop shuts the node down with SIGTERM. The test fails unless the node exits with status 0.
func (p *Node) Stop() {
	p.T.Helper()
	p.Signal(syscall.SIGTERM)
	if status := p.Wait(); status != 0 {
		p.T.Fatalf("%s has exited with status %d:\n%s", p.Name, status, p.LogText())
	}
}

// Connect connects a client to the node. Each command times out after redistest.Timeout, unless the test sets a deadline.
func (p *Node) Connect() (*client.Conn, error) {
	var dialer client.Dialer = p.T
	if p.On != nil {
		dialer = p.On
	}
	c, err := connect(dialer, p.Addr, p.TLS)
	if err != nil {
		return nil, err
	}
	if err := c.Auth(p.Auth); err != nil {
		_ = c.Close()
		return nil, err
	}
	return c, nil
}
