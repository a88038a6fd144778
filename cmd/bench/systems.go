package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/redraftdb/redraft/cmd/bench/load"
	"github.com/redraftdb/redraft/cmd/faults/node"
	"github.com/redraftdb/redraft/fsm/slots"
)

// A system is a kind of server, or a cluster of them, that can be measured.
type system struct {
	name, about string
	nodes       int
	replicas    int      // if not 0, clients wait for this many replicas after a write
	redis       []string // flags of redis-server; nil for redraft
	spread      bool     // each node leads a group
}

func systems() []system {
	always := []string{"--appendonly", "yes", "--appendfsync", "always"}
	return []system{
		{"redraft", "three nodes with the default configuration", 3, 0, nil, false},
		{"redraft-3", "three nodes with a group each; clients send each key to its leader", 3, 0, nil, true},
		{"redraft-6", "the same with six nodes", 6, 0, nil, true},
		{"redraft-one", "a cluster of one node", 1, 0, nil, false},
		{"redis-wait", "redis-server with two replicas; appendfsync always on all, and WAIT 1 after each write", 3, 1, always, false},
		{"redis-always", "redis-server with appendfsync always", 1, 0, always, false},
		{"redis-none", "redis-server without persistence", 1, 0, []string{"--appendonly", "no"}, false},
	}
}

func systemNamed(name string) (system, error) {
	for _, s := range systems() {
		if s.name == name {
			return s, nil
		}
	}
	if strings.Contains(name, ":") {
		return system{}, fmt.Errorf("%q is not a system; write addresses as in redraft@HOST:PORT+HOST:PORT", name)
	}
	return system{}, fmt.Errorf("there is no system %q; bench -help lists them", name)
}

func listSystems() string {
	var b strings.Builder
	for _, s := range systems() {
		fmt.Fprintf(&b, "  %-14s%s\n", s.name, s.about)
	}
	return b.String()
}

// cluster is a running system.
type cluster struct {
	system
	label    string // as the user has named it, but with one address at most
	binary   string
	flags    []string // more flags for redraft
	dir      string
	password string
	remote   bool                // the user has started the nodes; see attach
	nodes    []*node.Node        // the first node is the initial leader
	keysAt   map[string][]int32  // see load.Options.KeysAt; nil unless the system is spread
	leaders  [slots.Count]string // the address of each slot's leader, if the system is spread

	rtt     time.Duration  // added to each round trip between two nodes
	proxies []net.Listener // the proxies that add rtt
}

// newCluster returns a cluster with a directory and no nodes. label names its system, as on the command line.
func newCluster(o *options, label string) (*cluster, error) {
	name, binary, namesBinary := strings.Cut(label, "=")
	s, err := systemNamed(name)
	if err != nil {
		return nil, err
	}
	c := &cluster{system: s, label: label, binary: binary, rtt: o.rtt}
	switch {
	case namesBinary: // keep the binary from the label
	case c.redis != nil:
		c.binary = "redis-server"
	default:
		c.binary = o.binary
	}
	if o.redisVersion != "" {
		c.flags = []string{"--redis-version", o.redisVersion}
	}
	c.dir, err = os.MkdirTemp(o.dir, c.name)
	return c, err
}

// start starts a system, named as on the command line, waits until it serves clients, and writes options.keys keys to it.
func start(o *options, label string) (*cluster, error) {
	open := startEmpty
	if isRemote(label) {
		open = attach
	}
	c, err := open(o, label)
	if err != nil || o.keys == 0 {
		return c, err
	}
	r, err := load.Run(load.Options{Addrs: []string{c.nodes[0].Addr}, Password: c.password, Connections: 10, Pipeline: 64,
		Mix: []load.Share{{Command: load.Set, Weight: 1}}, Keys: o.keys, ValueSize: valueSize, Fill: true})
	if err == nil && len(r.Errors) > 0 {
		err = fmt.Errorf("writing the keys has failed: %v", r.Errors)
	}
	if err != nil {
		c.stop()
		return nil, err
	}
	return c, nil
}

// startEmpty starts a system on this machine, and waits until it serves clients.
func startEmpty(o *options, label string) (*cluster, error) {
	c, err := newCluster(o, label)
	if err != nil {
		return nil, err
	}
	for range c.system.nodes {
		if _, err := c.add(); err != nil {
			c.stop()
			return nil, err
		}
	}
	if c.spread {
		if err := c.spreadSlots(o.keys); err != nil {
			c.stop()
			return nil, err
		}
	}
	return c, nil
}

// add starts one more node and waits until it has the others' data.
func (c *cluster) add() (*node.Node, error) {
	n, err := c.prepare()
	if err == nil {
		err = c.launch(n)
	}
	if err != nil {
		return nil, err
	}
	return n, await(time.Minute, func() error { return serves(n) })
}

// launch starts a node that prepare has returned.
func (c *cluster) launch(n *node.Node) error {
	if err := n.Start(); err != nil {
		return err
	}
	c.nodes = append(c.nodes, n)
	return nil
}

// prepare returns the next node, with its directory and its flags.
func (c *cluster) prepare() (*node.Node, error) {
	ports, err := node.FreePorts(2)
	if err != nil {
		return nil, err
	}
	id := fmt.Sprint("node", len(c.nodes)+1)
	n := &node.Node{ID: id, Bin: c.binary, Addr: directHost + ":" + strconv.Itoa(ports[0]), Dir: filepath.Join(c.dir, id),
		Log: filepath.Join(c.dir, id+".log"), Launch: (*exec.Cmd).Start, Dialer: dialTCP}
	if err := os.Mkdir(n.Dir, 0o700); err != nil {
		return nil, err
	}
	n.Args = []string{"--bind", directHost, "--port", strconv.Itoa(ports[0]), "--dir", n.Dir}
	if c.redis != nil {
		n.Args = append(append(n.Args, "--save", ""), c.redis...)
	} else {
		n.Args = append(append(n.Args, "--raft-port", strconv.Itoa(ports[1])), c.flags...)
	}
	host := directHost
	if c.rtt > 0 {
		host = delayedHost
		if err := c.delay(n, ports); err != nil {
			return nil, err
		}
	}
	if len(c.nodes) > 0 {
		_, port, _ := net.SplitHostPort(c.nodes[0].Addr)
		n.Args = append(n.Args, "--replicaof", host+" "+port)
	}
	return n, nil
}

// delay starts a proxy for each port of a node, and makes the node announce the proxies' host.
func (c *cluster) delay(n *node.Node, ports []int) error {
	n.Args = append(n.Args, "--replica-announce-ip", delayedHost)
	for _, port := range ports {
		l, err := net.Listen("tcp", net.JoinHostPort(delayedHost, strconv.Itoa(port)))
		if err != nil {
			return err
		}
		c.proxies = append(c.proxies, l)
		go serveDelayed(l, net.JoinHostPort(directHost, strconv.Itoa(port)), c.rtt/2)
	}
	return nil
}

func dialTCP(ctx context.Context, addr string) (net.Conn, error) {
	return (&net.Dialer{}).DialContext(ctx, "tcp", addr)
}

// serves returns nil if a node is a master, or a replica that has caught up.
func serves(n *node.Node) error {
	if n.Ended() {
		return fmt.Errorf("%s has ended; its log is %s", n.ID, n.Log)
	}
	info, err := n.Ask(time.Second, "INFO", "replication")
	if text := fmt.Sprint(info); err == nil && !strings.Contains(text, "role:master") && !strings.Contains(text, "master_link_status:up") {
		err = errors.New("it has not caught up")
	}
	return err
}

// await calls f until it returns nil or the time is up, and returns its last error.
func await(limit time.Duration, f func() error) error {
	end := time.Now().Add(limit)
	for {
		err := f()
		if err == nil || time.Now().After(end) {
			return err
		}
		time.Sleep(2 * time.Millisecond)
	}
}

func (c *cluster) stop() {
	for _, n := range c.nodes {
		n.Kill()
	}
	for _, l := range c.proxies {
		_ = l.Close()
	}
}

func (c *cluster) addrs() []string {
	var list []string
	for _, n := range c.nodes {
		list = append(list, n.Addr)
	}
	return list
}

// leader returns the node that calls itself master.
func (c *cluster) leader() (*node.Node, error) {
	for _, n := range c.nodes {
		if leads(n) {
			return n, nil
		}
	}
	return nil, errors.New("no node is a master")
}

// leads reports whether a node calls itself master.
func leads(n *node.Node) bool {
	role, err := n.Ask(time.Second, "ROLE")
	return err == nil && fmt.Sprint(role.([]any)[0]) == "master"
}
