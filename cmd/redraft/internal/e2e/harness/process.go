package harness

import (
	"bytes"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/redraftdb/redraft/server/resp/client"
)

// Machine is an environment, such as a container, in which a test can start processes and connect to them.
type Machine interface {
	client.Dialer
	// Start starts a process on the machine.
	Start(*exec.Cmd) error
}

// startProcess runs the node as a process, in a process group of its own.
func (p *Node) startProcess(args []string, stdout, stderr io.Writer) *run {
	p.T.Helper()
	if p.Level != 0 {
		p.T.Fatalf("%s cannot announce another feature level as a process: use harness.AlwaysSimulated", p.Name)
	}
	bin, start := p.Bin, (*exec.Cmd).Start
	if bin == "" {
		bin = p.T.Program()
	}
	if p.On != nil {
		start = p.On.Start
	}
	cmd := p.T.Command(bin, args...)
	cmd.Stdout = stdout
	cmd.Stderr = stderr
	cmd.Dir = p.WorkDir
	cmd.Env = append(cmd.Env, p.Env...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := start(cmd); err != nil {
		p.T.Fatal(err)
	}
	r := &run{pid: cmd.Process.Pid, signal: cmd.Process.Signal, done: make(chan struct{})}
	go func() {
		defer close(r.done)
		_ = cmd.Wait()
		r.status = cmd.ProcessState.ExitCode()
	}()
	return r
}

// Pid returns the id of the node's process.
func (p *Node) Pid() int {
	p.T.Helper()
	if p.run == nil || p.run.pid == 0 {
		p.T.Fatalf("%s has no process", p.Name)
	}
	p.T.NeedsRealTime("the process of " + p.Name)
	return p.run.pid
}

// Command is like exec.Command, but with the environment of the test.
func (t *T) Command(name string, args ...string) *exec.Cmd {
	t.Helper()
	if t.simulation != nil {
		t.Fatalf("%s cannot reach a network in memory: use harness.Loopback", name)
	}
	if filepath.Base(name) != programName() {
		t.NeedsRealTime(name)
	}
	return t.command(name, args)
}

func (t *T) command(name string, args []string) *exec.Cmd {
	cmd := exec.Command(name, args...)
	cmd.Env = append(os.Environ(), t.env...)
	return cmd
}

// executeTimeout limits a program that a test runs to completion.
const executeTimeout = 2 * time.Minute

// Execute runs a program, and returns its output and its exit status.
func (t *T) Execute(stdin []byte, name string, args ...string) (stdout, stderr string, status int) {
	t.Helper()
	cmd := t.Command(name, args...)
	cmd.Stdin = bytes.NewReader(stdin)
	return t.output(cmd, executeTimeout)
}

// Inspect is like Execute, for a program that only reads files or its input. It also works in simulated time, which stands still while the
// program runs.
func (t *T) Inspect(stdin []byte, name string, args ...string) (stdout, stderr string, status int) {
	t.Helper()
	cmd := t.command(name, args)
	cmd.Stdin = bytes.NewReader(stdin)
	return t.output(cmd, executeTimeout)
}

// output runs a command to completion, or kills it after a timeout.
func (t *T) output(cmd *exec.Cmd, timeout time.Duration) (stdout, stderr string, status int) {
	t.Helper()
	var out, errs strings.Builder
	cmd.Stdout, cmd.Stderr = &out, &errs
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer time.AfterFunc(timeout, func() { _ = cmd.Process.Kill() }).Stop()
	if err := cmd.Wait(); err != nil && !errors.As(err, new(*exec.ExitError)) {
		t.Fatalf("%s: %v", cmd.Path, err)
	}
	return out.String(), errs.String(), cmd.ProcessState.ExitCode()
}
