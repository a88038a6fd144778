package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"

	"al.essio.dev/pkg/shellescape"
	"github.com/spf13/pflag"

	"github.com/redraftdb/redraft/cmd/redraft/internal/cli"
	"github.com/redraftdb/redraft/cmd/redraft/internal/cmdline"
	"github.com/redraftdb/redraft/cmd/redraft/internal/secretargs"
)

// maxDevNodes is the largest number of nodes that dev starts.
const maxDevNodes = 9

// devPause is the longest time that dev waits for a node to exit before it stops the next node. The wait lets another node become the
// leader. devAwait also polls at this interval.
const devPause = 100 * time.Millisecond

// child is a node that dev runs.
type child struct {
	name string
	line string // the command line that starts the node by hand
	cmd  *exec.Cmd
	gone chan struct{} // closed when the process has exited
	err  error         // the result of the process; set before gone is closed
}

func devCommand() cli.Command {
	return cli.Command{
		Name: "dev", Usage: "[--nodes 3] [--port 7001] [--dir DIR] [--restore PATH] [-- node flags]", MaxArgs: cli.AnyArgs,
		Summary: "run a local cluster in the foreground until you press Ctrl-C",
		Define:  new(devCluster).define,
	}
}

// devCluster holds the flags of redraft dev. The ports are the first node's ports.
type devCluster struct {
	nodes                                 int
	port, tlsPort, sentinelPort, httpPort int
	dir, restore                          string
	spread                                bool
}

func (d *devCluster) define(flags *pflag.FlagSet) cli.Run {
	flags.IntVar(&d.nodes, "nodes", 3, "`number` of nodes")
	flags.IntVar(&d.port, "port", 7001, "client `port` of the first node; the other nodes use the following ports")
	flags.IntVar(&d.tlsPort, "tls-port", 0, "TLS `port` of the first node; the other nodes use the following ports; 0 disables it")
	flags.IntVar(&d.sentinelPort, "sentinel-port", 0,
		"Sentinel `port` of the first node; the other nodes use the following ports; 0 disables it")
	flags.IntVar(&d.httpPort, "http-port", 8001,
		"HTTP `port` of the first node; the other nodes use the following ports; 0 disables it, and so does giving --port without this flag")
	flags.StringVar(&d.dir, "dir", "redraft-dev", "parent `directory` of the nodes' data directories")
	flags.StringVar(&d.restore, "restore", "", "create the cluster from this RDB `file` or AOF")
	flags.BoolVar(&d.spread, "spread", false, "shard the cluster into one group per node, as RAFT SPREAD does")
	return func(args []string) error {
		if len(args) > 0 && flags.ArgsLenAtDash() != 0 {
			return fmt.Errorf("unexpected argument %q; flags for every node come after --", args[0])
		}
		if d.nodes < 1 || d.nodes > maxDevNodes {
			return fmt.Errorf("--nodes is %d; it must be from 1 to %d", d.nodes, maxDevNodes)
		}
		if flags.Changed("port") && !flags.Changed("http-port") {
			d.httpPort = 0 // leave the default HTTP port to a cluster on the default client port
		}
		out := newDevOutput(os.Stdout, d.logStyle(args))
		return out.fail(os.Stderr, d.run(args, out))
	}
}

// run runs a cluster until it is interrupted. Each node is a process of this program, and gets nodeArgs. The data stays in the directory
// for the next run.
func (d *devCluster) run(nodeArgs []string, out *devOutput) error {
	program, err := os.Executable()
	if err != nil {
		return err
	}
	if err := d.checkPorts(nodeArgs); err != nil {
		return err
	}
	// The system stops a child (Pdeathsig) when the thread that started it exits, so this goroutine must stay on its thread.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	ctx, cancel := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer cancel()
	children, err := d.startNodes(ctx, program, nodeArgs, out)
	if err != nil || ctx.Err() != nil {
		stopChildren(children)
		return err
	}
	go d.announce(ctx, children, out)
	return superviseChildren(ctx, children, out)
}

// logStyle returns the style in which the nodes begin to log.
func (d *devCluster) logStyle(nodeArgs []string) *cmdline.LogStyle {
	line, _ := cmdline.Parse(nodeArgs, os.Getenv) // the nodes print the error, which makes dev exit
	if line == nil {
		return cmdline.ErrorStyle(nodeArgs)
	}
	return line.Style()
}

// host returns a host on which the nodes listen.
func (d *devCluster) host(nodeArgs []string) string {
	line, err := cmdline.Parse(devFlags("", 0, d.port, d.tlsPort, d.sentinelPort, d.dir, nodeArgs), os.Getenv)
	if err != nil {
		return devHost("") // the node prints this error, which makes dev exit
	}
	return devHost(line.Node.Config.Get("bind"))
}

// checkPorts returns an error if another process is using the client port of a node. Waiting for that node to fail is not enough: by then,
// the other nodes may have joined a foreign cluster on that port.
func (d *devCluster) checkPorts(nodeArgs []string) error {
	host := d.host(nodeArgs)
	for i := range d.nodes {
		addr := net.JoinHostPort(host, strconv.Itoa(d.port+i))
		l, err := net.Listen("tcp", addr)
		if errors.Is(err, syscall.EADDRINUSE) {
			return fmt.Errorf("%s is in use, perhaps by another cluster; stop that process, or choose other ports with --port", addr)
		}
		if err == nil { // the node reports any other error
			_ = l.Close()
		}
	}
	return nil
}

// startNodes starts the nodes. Even after an error, it returns the nodes that it has started, ordered by their numbers.
//
// If only the first node's data directory was emptied, that node starts last. It has no --join, so it would otherwise create a new cluster
// while the others are still loading.
func (d *devCluster) startNodes(ctx context.Context, program string, nodeArgs []string, out *devOutput) (children []*child, err error) {
	host := d.host(nodeArgs)
	startAt := 0
	if d.nodes > 2 && isEmptyDir(devDir(d.dir, 0)) && !isEmptyDir(devDir(d.dir, 1)) {
		startAt = 1
	}
	for step := range d.nodes {
		i := (startAt + step) % d.nodes
		if i < startAt && !awaitChild(ctx, children[0], out) {
			break
		}
		words := devFlags(host, i, d.port, d.tlsPort, d.sentinelPort, d.dir, append(devHTTP(host, i, d.httpPort, out), nodeArgs...))
		if i == 0 && d.restore != "" {
			words = append(words, "--restore", d.restore)
		}
		c, err := startChild("node"+strconv.Itoa(i+1), program, words, out)
		if err != nil {
			return children, err
		}
		children = slices.Insert(children, min(i, len(children)), c)
		out.line("dev", c.line)
	}
	return children, nil
}

// devDir returns the data directory of node i, counting from 0.
func devDir(dir string, i int) string { return filepath.Join(dir, "node"+strconv.Itoa(i+1)) }

func isEmptyDir(dir string) bool {
	files, _ := os.ReadDir(dir) // a directory that does not exist yet counts as empty
	return len(files) == 0
}

// devFlags returns the flags of node i, counting from 0. Later nodes join the first node at host.
func devFlags(host string, i, port, tlsPort, sentinelPort int, dir string, extraFlags []string) []string {
	nodeDir := devDir(dir, i)
	words := []string{"--port", strconv.Itoa(port + i), "--dir", nodeDir}
	if tlsPort != 0 {
		words = append(words, "--tls-port", strconv.Itoa(tlsPort+i))
	}
	if sentinelPort != 0 {
		words = append(words, "--sentinel-port", strconv.Itoa(sentinelPort+i))
	}
	if i > 0 {
		words = append(words, "--join", net.JoinHostPort(host, strconv.Itoa(port)))
	} else if isEmptyDir(nodeDir) { // an existing cluster keeps its version, so the flag would only cause a warning
		words = append(words, "--redis-version", "8.6")
	}
	return append(words, extraFlags...)
}

// devHTTP returns the flags for the HTTP port of node number i, and prints its URL. basePort is the HTTP port of node 0. If the port is
// taken, the node runs without an HTTP port.
func devHTTP(host string, i, basePort int, out *devOutput) []string {
	if basePort == 0 {
		return nil
	}
	port := strconv.Itoa(basePort + i)
	l, err := net.Listen("tcp", ":"+port)
	if err != nil {
		out.line("dev", fmt.Sprintf("node%d runs without an HTTP port: %v; choose other ports with --http-port", i+1, err))
		return nil
	}
	_ = l.Close()
	out.line("dev", fmt.Sprintf("node%d serves http://%s/ and http://%[2]s/metrics", i+1, net.JoinHostPort(host, port)))
	return []string{"--http-port", port}
}

// startChild starts a node that writes to out. The node has a process group of its own, so Ctrl-C only reaches dev, which then
// stops the nodes.
func startChild(name, program string, words []string, out *devOutput) (*child, error) {
	shown, variables := secretargs.Hide(words)
	c := &child{name: name, cmd: exec.Command(program, shown...), gone: make(chan struct{})}
	c.cmd.Env = append(os.Environ(), variables...)
	c.line = shellescape.Quote(os.Args[0]) + " " + shellescape.QuoteCommand(words) // the program need not be in PATH
	c.cmd.SysProcAttr = childAttributes()
	r, w := io.Pipe()
	c.cmd.Stdout, c.cmd.Stderr = w, w
	if err := c.cmd.Start(); err != nil {
		return nil, err
	}
	copied := make(chan struct{})
	go func() {
		defer close(copied)
		out.relay(name, r)
	}()
	go func() {
		c.err = c.cmd.Wait()
		_ = w.Close()
		<-copied
		close(c.gone)
	}()
	return c, nil
}

// superviseChildren waits until ctx ends or all nodes have exited. If somebody kills a node, the others keep running, as a cluster should.
// If a node exits with an error, all nodes are stopped.
func superviseChildren(ctx context.Context, children []*child, out *devOutput) error {
	failed := make(chan *child, len(children))
	var running sync.WaitGroup
	for _, c := range children {
		running.Go(func() {
			<-c.gone
			var exit *exec.ExitError
			if errors.As(c.err, &exit) && exit.Exited() {
				failed <- c
			} else if ctx.Err() == nil {
				out.line("dev", c.name+" has ended: "+c.cmd.ProcessState.String()+"; start it again with: "+c.line)
			}
		})
	}
	go func() {
		running.Wait()
		close(failed)
	}()
	select {
	case <-ctx.Done():
		stopChildren(children)
		return nil
	case c, ok := <-failed:
		if !ok {
			return nil
		}
		stopChildren(children)
		return fmt.Errorf("%s failed (%s), so all nodes were stopped", c.name, c.cmd.ProcessState)
	}
}

// stopChildren stops the nodes in reverse order, because the first node is probably the leader.
func stopChildren(children []*child) {
	for i := len(children) - 1; i >= 0; i-- {
		_ = children[i].cmd.Process.Signal(syscall.SIGTERM)
		if i > 0 {
			select {
			case <-children[i].gone:
			case <-time.After(devPause):
			}
		}
	}
	for _, c := range children {
		<-c.gone
	}
}
