package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/cmdline"
	"github.com/redraftdb/redraft/cmd/redraft/internal/remote"
	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/resp/client"
)

const (
	devQuiet   = 500 * time.Millisecond // how long the output must be quiet before dev prints "ready"
	maxDevWait = 10 * time.Second       // the longest wait for quiet output, and for the nodes to become voters
)

// devClient is the client with which redraft dev talks to its nodes.
type devClient struct {
	config *config.Config // the configuration of one node
	host   string
}

func newDevClient(c *config.Config) devClient { return devClient{c, devHost(c.Get("bind"))} }

// announce waits until all nodes are ready, shards the cluster if --spread is set, and prints a table of the nodes and a command to
// try. It returns early if ctx ends.
func (d *devCluster) announce(ctx context.Context, children []*child, out *devOutput) {
	line, err := cmdline.Parse(children[0].cmd.Args[1:], os.Getenv)
	if err != nil {
		return // the node prints this error, which makes dev exit
	}
	c := newDevClient(line.Node.Config)
	for i, node := range children {
		devAwait(ctx, func() bool { return c.isReady(ctx, d.port+i, node.cmd.Process.Pid) })
	}
	waitCtx, cancel := context.WithTimeout(ctx, maxDevWait)
	defer cancel()
	devAwait(waitCtx, func() bool { return !c.lacksVotes(waitCtx, d.port, d.nodes) })
	if d.spread && ctx.Err() == nil {
		out.line("dev", c.spread(ctx, d.port))
	}
	devAwait(waitCtx, func() bool { return out.quietFor() >= devQuiet })
	if ctx.Err() != nil {
		return
	}
	out.table(devTable(children))
	out.line("dev", "ready. Ctrl-C stops the cluster. In another terminal, try: "+c.example())
}

// awaitChild waits up to a minute for a node to become ready or to exit. It returns false if ctx ends.
func awaitChild(ctx context.Context, node *child, out *devOutput) bool {
	line, err := cmdline.Parse(node.cmd.Args[1:], os.Getenv)
	if err != nil {
		return true // the node prints this error, which makes dev exit
	}
	out.line("dev", "node1 is empty, so it starts when "+node.name+" is ready")
	waitCtx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	c := newDevClient(line.Node.Config)
	devAwait(waitCtx, func() bool {
		select {
		case <-node.gone:
			return true
		default:
			return c.isReady(waitCtx, int(c.config.Int("port")), node.cmd.Process.Pid)
		}
	})
	return ctx.Err() == nil
}

// devAwait polls done until it returns true, or until ctx ends.
func devAwait(ctx context.Context, done func() bool) {
	for ctx.Err() == nil && !done() {
		time.Sleep(devPause)
	}
}

// devHost returns a host on which a node listens, given the value of its parameter bind.
func devHost(bind string) string {
	first, _, _ := strings.Cut(strings.TrimPrefix(bind, "-"), " ")
	if slices.Contains([]string{"", "*", "0.0.0.0"}, first) {
		return "127.0.0.1"
	}
	if first == "::" || first == "::*" {
		return "::1"
	}
	return first
}

// isReady reports whether the node at a port can serve clients, and is the process with the given pid. Another cluster may have taken the
// port after checkPorts.
func (c devClient) isReady(ctx context.Context, port, pid int) bool {
	if _, err := c.do(ctx, port, "RAFT", "READY"); err != nil {
		return false
	}
	answer, err := c.do(ctx, port, "INFO", "server")
	if _, refused := errors.AsType[client.Error](err); refused {
		return true // dev lacks the password or the permission, so it has to rely on checkPorts
	}
	info, _ := answer.(string)
	return strings.Contains(info, fmt.Sprintf("\nprocess_id:%d\r", pid))
}

// lacksVotes reports whether the cluster is known to have fewer voters than nodes. In that state, it might not survive the loss of its
// leader.
func (c devClient) lacksVotes(ctx context.Context, port, nodes int) bool {
	answer, err := c.do(ctx, port, "RAFT", "MEMBERS")
	members, _ := answer.([]any)
	for _, m := range members {
		if client.Field(m, "voter") == int64(1) {
			nodes--
		}
	}
	return err == nil && nodes > 0
}

// spread sends RAFT SPREAD, and describes the outcome.
func (c devClient) spread(ctx context.Context, port int) string {
	if _, err := c.do(ctx, port, "RAFT", "SPREAD"); err != nil {
		return "RAFT SPREAD has failed, so send it yourself: " + err.Error()
	}
	return "the slots are being spread: RAFT GROUPS shows where they are"
}

// do sends a command to the node at a port.
func (c devClient) do(ctx context.Context, port int, words ...string) (any, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	conn, err := remote.Server{Addr: net.JoinHostPort(c.host, strconv.Itoa(port))}.Connect(ctx)
	if err != nil {
		return nil, err
	}
	defer func() { _ = conn.Close() }()
	_ = conn.Auth(c.config.Get("requirepass")) // the password may have changed by now, and RAFT READY doesn't need it
	return conn.Do(words...)
}

// example returns a command line that writes a key.
func (c devClient) example() string {
	command := "redis-cli"
	if c.host != "127.0.0.1" {
		command += " -h " + c.host
	}
	if c.config.Bool("cluster-enabled") {
		command += " -c"
	}
	if c.config.Get("requirepass") != "" {
		command += " --askpass"
	}
	return fmt.Sprintf("%s -p %d SET greeting hello", command, c.config.Int("port"))
}
