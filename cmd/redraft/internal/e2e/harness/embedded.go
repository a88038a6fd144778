package harness

import (
	"context"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/cli"
	"github.com/redraftdb/redraft/cmd/redraft/internal/cmdline"
	"github.com/redraftdb/redraft/cmd/redraft/internal/subcommands"
	"github.com/redraftdb/redraft/server/node"
)

// startEmbedded runs a redraft command line in this process, with the output and the exit status of the real command. If that
// starts a node, startEmbedded waits until the node has opened its directory and its ports.
func (p *Node) startEmbedded(args []string, stdout, stderr io.Writer) *run {
	proc := newFakeProcess()
	opened := make(chan struct{})
	program := p.T.embeddedProgram(proc, p.Env, stdout, stderr)
	program.RunNode = func(line *cmdline.Line) error {
		n, err := p.open(program.UntilSignal(), line, stdout)
		if err != nil {
			return err
		}
		proc.onKill(n.Kill)
		close(opened)
		err = n.Wait()
		closeErr := n.Close(context.Background())
		if closeErr != nil {
			p.T.Errorf("%s has not released everything: %v", p.Name, closeErr)
		}
		return err
	}
	r := &run{signal: proc.signal, done: make(chan struct{})}
	go func() {
		defer close(r.done)
		defer proc.exit()
		r.status = program.Main(slices.Clone(args))
	}()
	if len(args) == 0 || !slices.Contains(cli.Names(program.Commands()), args[0]) {
		select {
		case <-opened:
		case <-r.done:
		}
	} else if s := p.T.simulation; s != nil {
		s.ranSubcommand.Store(true)
	}
	return r
}

// embeddedProgram returns the redraft program for a fake process with additional environment variables. The caller sets RunNode.
func (t *T) embeddedProgram(proc *fakeProcess, variables []string, stdout, stderr io.Writer) *subcommands.Program {
	env := &cli.Env{Context: proc.ctx, Stdout: stdout, Stderr: stderr, Getenv: lookupIn(slices.Concat(t.env, variables)), Notify: proc.notify}
	if t.simulation != nil {
		env.Network = t.simulation.network
	}
	return &subcommands.Program{Env: env, Version: version, UntilSignal: proc.untilSignal}
}

// SimulatedProgram returns the redraft program, so that a test can change the program's Env before running a subcommand. The test must use
// [AlwaysSimulated].
func (t *T) SimulatedProgram(stdout, stderr io.Writer) *subcommands.Program {
	proc := newFakeProcess()
	t.Cleanup(proc.exit)
	return t.embeddedProgram(proc, nil, stdout, stderr)
}

// open starts a node from a command line.
func (p *Node) open(ctx context.Context, line *cmdline.Line, log io.Writer) (*node.Node, error) {
	if err := line.OpenLog(log); err != nil {
		return nil, err
	}
	line.Node.Process.Version = version
	line.Node.Testing.FeatureLevel = p.Level
	if s := p.T.simulation; s != nil {
		boot := time.Now().Add(-time.Hour)
		line.Node.Network = s.network.Host(p.Addr)
		line.Node.Testing.LeaseClock = func() time.Duration { return time.Since(boot) }
	}
	return node.Start(ctx, line.Node)
}

// lookupIn returns a function like os.Getenv for a process that was started with additional environment variables.
func lookupIn(env []string) func(string) string {
	return func(name string) string {
		for _, pair := range slices.Backward(env) {
			if value, ok := strings.CutPrefix(pair, name+"="); ok {
				return value
			}
		}
		return os.Getenv(name)
	}
}
