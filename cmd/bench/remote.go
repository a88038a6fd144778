package main

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/cmd/faults/node"
)

// This file measures servers that the user has started. Their system is named as in redraft@192.0.2.1:6379+192.0.2.2:6379+192.0.2.3:6379.

// passwordVariable is the environment variable with the password of such servers. redis-cli, which runs one workload, reads it too.
const passwordVariable = "REDISCLI_AUTH"

const remoteHelp = `throughput also measures servers that are already running: SYSTEM@HOST:PORT[+HOST:PORT…], with the address of each node.
Database 0 must be empty, and bench does not delete the keys that it writes. The password is taken from ` + passwordVariable + `.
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
	c := &cluster{system: s, remote: true, password: o.password}
	for addr := range strings.SplitSeq(addrs, "+") {
		if _, _, err := net.SplitHostPort(addr); err != nil {
			return nil, fmt.Errorf("%q is not HOST:PORT", addr)
		}
		c.nodes = append(c.nodes, &node.Node{ID: addr, Addr: addr, Dialer: c.dialWithPassword})
	}
	if err := c.checkServers(); err != nil {
		return nil, err
	}
	if c.spread {
		err = c.findGroups(o.keys)
	} else {
		err = c.findLeader()
	}
	c.label = name + "@" + c.nodes[0].Addr
	return c, err
}

// checkServers returns an error if two addresses lead to the same server, or if a server has keys, which the workloads might overwrite.
func (c *cluster) checkServers() error {
	addrOf := map[string]string{} // by the server's run_id
	for _, n := range c.nodes {
		size, err := n.Ask(replyTimeout, "DBSIZE")
		switch {
		case err != nil && strings.HasPrefix(err.Error(), "NOAUTH"):
			return fmt.Errorf("%s needs a password; set %s", n.Addr, passwordVariable)
		case err != nil:
			return fmt.Errorf("%s: %w", n.Addr, err)
		case size != int64(0):
			return fmt.Errorf("database 0 of %s is not empty, and the workloads might overwrite its keys. "+
				"If they are from an earlier run, delete them with FLUSHDB", n.Addr)
		}
		id, err := infoField(n, "server", "run_id")
		if err != nil {
			return fmt.Errorf("%s: %w", n.Addr, err)
		}
		if other, ok := addrOf[id]; ok {
			return fmt.Errorf("%s and %s are the same server", other, n.Addr)
		}
		addrOf[id] = n.Addr
	}
	return nil
}

// findGroups finds the leader of each key in a sharded cluster.
func (c *cluster) findGroups(keys int) error {
	if err := c.readLeaders(); err != nil {
		return fmt.Errorf("%w; list all nodes, and let each lead one group, as after `redraft spread`", err)
	}
	c.locateKeys(keys)
	for addr := range c.keysAt {
		if !slices.Contains(c.addrs(), addr) { // its keys would get no load
			return fmt.Errorf("a group is led by %s; name each node by the address that it announces", addr)
		}
	}
	return nil
}

// findLeader makes the leader, or the master, the first node. The other nodes must be all of its replicas.
func (c *cluster) findLeader() error {
	leaders := slices.DeleteFunc(slices.Clone(c.nodes), func(n *node.Node) bool { return !leads(n) })
	if len(leaders) != 1 {
		return fmt.Errorf("%d of these nodes are leaders, instead of one; list all nodes of one cluster", len(leaders))
	}
	i := slices.Index(c.nodes, leaders[0])
	c.nodes[0], c.nodes[i] = c.nodes[i], c.nodes[0]
	replicas, err := infoField(c.nodes[0], "replication", "connected_slaves")
	switch {
	case err != nil:
		return err
	case replicas != strconv.Itoa(len(c.nodes)-1):
		return fmt.Errorf("the leader has %s replicas, but %d are listed; list all nodes of one cluster", replicas, len(c.nodes)-1)
	case len(c.nodes) <= c.replicas:
		return fmt.Errorf("%s needs a replica", c.name)
	}
	return nil
}

// checkLeader returns an error if the leader of running servers has changed, because the workloads would then measure a follower.
func (c *cluster) checkLeader() error {
	if c.remote && !c.spread && !leads(c.nodes[0]) {
		return fmt.Errorf("%s is no longer the leader", c.nodes[0].Addr)
	}
	return nil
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
