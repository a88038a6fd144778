package main

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/redraftdb/redraft/cmd/faults/node"
)

// This file measures servers that the user has started. Their system is named as in redraft@10.0.0.1:6379+10.0.0.2:6379+10.0.0.3:6379.

// passwordVariable is the environment variable with the password of such servers. redis-cli, which runs one workload, reads it too.
const passwordVariable = "REDISCLI_AUTH"

const remoteHelp = `throughput also measures servers that are already running: SYSTEM@HOST:PORT[+HOST:PORT…], with the address of each node.
They must have no keys, and keep those that the workloads write. Their password is in the environment variable ` + passwordVariable + `.
`

// isRemote reports whether the name of a system has the addresses of running servers.
func isRemote(label string) bool {
	name, _, _ := strings.Cut(label, "=") // the path of a binary may contain anything
	return strings.Contains(name, "@")
}

// attach returns the cluster of running servers that label names.
func attach(o *options, label string) (*cluster, error) {
	name, addrs, _ := strings.Cut(label, "@")
	s, err := systemNamed(name)
	if err != nil {
		return nil, err
	}
	c := &cluster{system: s, label: label, password: o.password}
	for addr := range strings.SplitSeq(addrs, "+") {
		if _, _, err := net.SplitHostPort(addr); err != nil {
			return nil, fmt.Errorf("%q is not HOST:PORT", addr)
		}
		n := &node.Node{ID: addr, Addr: addr, Dialer: c.dialWithPassword}
		if err := checkEmpty(n); err != nil {
			return nil, fmt.Errorf("%s: %w", addr, err)
		}
		c.nodes = append(c.nodes, n)
	}
	c.label = name + "@" + c.nodes[0].Addr
	if c.spread {
		if err := c.readLeaders(); err != nil {
			return nil, fmt.Errorf("%w; each node must lead one group, as after RAFT SPREAD", err)
		}
		c.locateKeys(o.keys)
		return c, c.checkLeadersAreNamed()
	}
	return c, c.putLeaderFirst()
}

// checkEmpty returns an error if a server has keys, which the workloads might overwrite.
func checkEmpty(n *node.Node) error {
	size, err := n.Ask(replyTimeout, "DBSIZE")
	if err == nil && size != int64(0) {
		err = fmt.Errorf("it has %v keys, which the workloads might overwrite; use an empty server", size)
	}
	return err
}

// checkLeadersAreNamed returns an error if a leader announces an address that the user has not named. Its keys would get no load.
func (c *cluster) checkLeadersAreNamed() error {
	for addr := range c.keysAt {
		if !slices.Contains(c.addrs(), addr) {
			return fmt.Errorf("a group is led by %s; name each node by the address that it announces", addr)
		}
	}
	return nil
}

// putLeaderFirst makes the leader, or the master, the first node.
func (c *cluster) putLeaderFirst() error {
	leader, err := c.leader()
	for i, n := range c.nodes {
		if n == leader {
			c.nodes[0], c.nodes[i] = c.nodes[i], c.nodes[0]
		}
	}
	return err
}

// dialWithPassword is a node.Dialer that logs in.
func (c *cluster) dialWithPassword(ctx context.Context, addr string) (net.Conn, error) {
	conn, err := dialTCP(ctx, addr)
	if err != nil || c.password == "" {
		return conn, err
	}
	client, _ := node.Dialer(func(context.Context, string) (net.Conn, error) { return conn, nil }).Dial(ctx, addr) // it cannot fail
	if _, err := client.Do("AUTH", c.password); err != nil {
		client.Close()
		return nil, err
	}
	return conn, nil
}
