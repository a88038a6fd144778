package harness

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/cmdline"
	"github.com/redraftdb/redraft/server/node"
)

// startEmbedded runs the node in this process. It has the output and the exit status of the command redraft.
func (p *Node) startEmbedded(args []string, stdout, stderr io.Writer) *run {
	t, r := p.T, &run{done: make(chan struct{})}
	ctx, stop := context.WithCancelCause(context.Background())
	n, err := p.open(ctx, args, stdout)
	r.signal = func(s os.Signal) error {
		switch {
		case r.ended() || n == nil:
			return os.ErrProcessDone
		case s == os.Kill:
			return n.Kill()
		case s == syscall.SIGTERM || s == syscall.SIGINT:
			stop(fmt.Errorf("signal %v", s))
			return nil
		}
		return fmt.Errorf("the signal %q needs harness.Processes", s)
	}
	go func() {
		defer close(r.done)
		if err == nil {
			err = n.Wait()
			if err := n.Close(context.Background()); err != nil {
				t.Errorf("%s has not released everything: %v", p.Name, err)
			}
		}
		if err != nil {
			r.status = 1
			_, _ = io.WriteString(stderr, cmdline.ErrorText(err))
		}
	}()
	return r
}

// open starts a node from a command line.
func (p *Node) open(ctx context.Context, args []string, log io.Writer) (*node.Node, error) {
	line, err := cmdline.Parse(slices.Clone(args), lookupIn(slices.Concat(p.T.env, p.Env)))
	if err != nil {
		return nil, err
	}
	if err := line.OpenLog(log); err != nil {
		return nil, err
	}
	line.Node.Process.Version = version
	if s := p.T.simulation; s != nil {
		boot := time.Now().Add(-time.Hour)
		line.Node.Network = s.network.Host(p.Addr)
		line.Node.Testing.LeaseClock = func() time.Duration { return time.Since(boot) }
	}
	return node.Start(ctx, line.Node)
}

// lookupIn returns a function like os.Getenv for a process that was started with more variables.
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
