package faults

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/network"
	"github.com/redraftdb/redraft/cmd/faults/node"
)

// links is the network between the nodes.
type links interface {
	Start(id string, cmd *exec.Cmd) error // a node's process
	Dial(ctx context.Context, addr string) (net.Conn, error)
	Drop(from, to []string, loss network.Loss) error
	Heal() error
	Close()
}

// cluster is a cluster whose processes, network, clocks and disks the injector controls. Only the goroutine of the run may use
// it. Clients know only the nodes' addresses.
type cluster struct {
	nodes   []*node.Node
	bin     string // the program to test; some nodes may have an older one
	network links
	proxy   *network.Proxy // the same as network, if the nodes have proxies
	root    string         // directory of all that the nodes write
	noTCP   error          // why the nodes have proxies although real TCP was requested

	spread    bool                  // it may have several groups
	announced map[string]*node.Node // by the address that each announces to clients

	wrongClocks []*node.Node // the minority whose clocks may be wrong; see setFirstClocks
	beganBehind bool         // the clock of the node that created the cluster was behind
}

// clusterOptions describes the cluster to start.
type clusterOptions struct {
	bin  string
	old  string // an older program for some of the nodes; empty for none
	size int
	args []string // of every node
	disk string   // options of a tmpfs for each node's directory; empty for none
	// power: each node's directory is on a block device, so that it can lose its power.
	power bool
	tcp   bool   // real TCP between the nodes, where that is allowed
	rate  string // bandwidth limit of tcp, as for network.NewNamespaces

	spread bool // it is going to be spread
	// clusterMode: every other node speaks Redis Cluster to its clients.
	clusterMode bool
	wrongClocks bool // a minority of the clocks is wrong from the start
}

// newCluster starts nodes that form a cluster. The caller must close it, even after an error.
func newCluster(rnd *rand.Rand, o clusterOptions) (*cluster, error) {
	c := &cluster{bin: o.bin, spread: o.spread, announced: map[string]*node.Node{}}
	err := removeLeftovers()
	if err != nil {
		return c, err
	}
	if c.root, err = os.MkdirTemp("", rootPrefix+strconv.Itoa(os.Getpid())+"-"); err != nil {
		return c, err
	}
	for i := range o.size {
		id := "n" + strconv.Itoa(i+1)
		dir := filepath.Join(c.root, id)
		n := &node.Node{ID: id, Dir: dir, Log: dir + ".log", Bin: o.bin}
		n.Args = append([]string{"--node-id", id, "--dir", dir}, o.args...)
		if o.clusterMode && i%2 == 1 {
			n.Args = append(n.Args, "--cluster-enabled", "yes")
		}
		n.Env = []string{holdVariable + "=" + c.holdFile("")}
		c.nodes = append(c.nodes, n)
	}
	if err := errors.Join(os.Mkdir(c.holdFile(""), 0o700), c.connect(rnd, o)); err != nil {
		return c, err
	}
	for _, n := range c.nodes {
		var err error
		if o.disk != "" {
			err = n.MountDisk(o.disk)
		} else if o.power {
			err = n.MountBlockDisk(blockDisk)
		}
		if err != nil {
			return c, err
		}
	}
	if o.old != "" {
		c.mixVersions(rnd, o.old)
	}
	if o.wrongClocks {
		if err := c.setFirstClocks(rnd); err != nil {
			return c, err
		}
	}
	return c, c.start()
}

// blockDisk is the size of a block device, in bytes. The device uses memory only for what is written.
const blockDisk = 1 << 30

// connect creates the network and assigns each node its addresses.
func (c *cluster) connect(rnd *rand.Rand, o clusterOptions) error {
	if o.tcp {
		var spaces *network.Namespaces
		if spaces, c.noTCP = network.NewNamespaces(ids(c.nodes), o.rate); c.noTCP == nil {
			c.network = spaces
			for _, n := range c.nodes {
				c.place(n, spaces.Host(n.ID), []int{6379, 16379})
				c.announced[n.Addr] = n
				n.Args = append(n.Args, "--cluster-secret", "faults", "--protected-mode", "no")
			}
			return nil
		}
	}
	return c.connectByProxy(rnd)
}

// connectByProxy puts a proxy in front of each node. A node has two addresses in 127.0.0.0/8: it listens
// on one, and announces the other, on which its proxy listens. So all messages between nodes pass
// through a proxy.
func (c *cluster) connectByProxy(rnd *rand.Rand) error {
	c.proxy = network.NewProxy(func(to string) string { return c.node(to).Raft })
	c.network = c.proxy
	ports, err := node.FreePorts(2)
	if err != nil {
		return err
	}
	net24 := fmt.Sprintf("127.%d.%d.", 1+rnd.IntN(254), rnd.IntN(256))
	for i, n := range c.nodes {
		host, proxy := net24+strconv.Itoa(i+1), net24+strconv.Itoa(i+101)
		c.place(n, host, ports)
		n.Args = append(n.Args, "--announce-host", proxy)
		c.announced[net.JoinHostPort(proxy, strconv.Itoa(ports[0]))] = n
		if err := c.proxy.Listen(net.JoinHostPort(proxy, strconv.Itoa(ports[1])), n.ID); err != nil {
			return err
		}
	}
	return nil
}

// place assigns a node its address, a port for clients and a port for other nodes.
func (c *cluster) place(n *node.Node, host string, ports []int) {
	client, raft := strconv.Itoa(ports[0]), strconv.Itoa(ports[1])
	n.Addr, n.Raft = net.JoinHostPort(host, client), net.JoinHostPort(host, raft)
	n.Args = append(n.Args, "--port", client, "--raft-port", raft, "--bind", host)
	n.Launch = func(cmd *exec.Cmd) error { return c.network.Start(n.ID, cmd) }
	n.Dialer = c.network.Dial
}

// start starts all nodes for the first time, and waits until each has a vote.
func (c *cluster) start() error {
	for i, n := range c.nodes {
		if i > 0 {
			n.Args = append(n.Args, "--join", c.others(n))
		}
		if err := n.Start(); err != nil {
			return err
		}
	}
	if first := c.nodes[0]; len(c.nodes) > 1 {
		first.Args = append(first.Args, "--join", c.others(first)) // from its next start on
	}
	for _, n := range c.nodes {
		if err := await(n.ID+" does not get ready", n.Ready); err != nil {
			return err
		}
	}
	return c.awaitVoters()
}

// close ends the nodes and the network, and removes their files.
func (c *cluster) close() error {
	for _, n := range c.nodes {
		n.Kill()
	}
	if c.network != nil {
		c.network.Close()
	}
	var err error
	for _, n := range c.nodes {
		err = errors.Join(err, n.Unmount())
	}
	if c.root == "" {
		return err
	}
	return errors.Join(err, os.RemoveAll(c.root))
}

// node returns the node with an id, nil if there is none.
func (c *cluster) node(id string) *node.Node {
	for _, n := range c.nodes {
		if n.ID == id {
			return n
		}
	}
	return nil
}

// addresses returns the client addresses of all nodes.
func (c *cluster) addresses() (list []string) {
	for _, n := range c.nodes {
		list = append(list, n.Addr)
	}
	return list
}

// others returns the client addresses of all nodes except n, separated by commas.
func (c *cluster) others(n *node.Node) string {
	var list []string
	for _, other := range c.nodes {
		if other != n {
			list = append(list, other.Addr)
		}
	}
	return strings.Join(list, ",")
}

// leader returns the leader of the newest term that any node reports, or nil if there is none.
func (c *cluster) leader() *node.Node {
	var leads *node.Node
	newest := int64(-1)
	for _, n := range c.nodes {
		if !n.Answers() {
			continue
		}
		answer, err := n.Ask(time.Second, "RAFT", "STATUS")
		if err != nil {
			continue
		}
		id, _ := node.Field(answer, "leader_id").(string)
		text, _ := node.Field(answer, "term").(string)
		term, err := strconv.ParseInt(text, 10, 64)
		if err == nil && id != "" && term > newest {
			newest, leads = term, c.node(id)
		}
	}
	return leads
}

// askLeader sends a command to the leader, and repeats it until it succeeds.
func (c *cluster) askLeader(what string, words ...string) (any, error) {
	var answer any
	err := await(what, func() error {
		leads := c.leader()
		if leads == nil {
			return errors.New("nobody leads")
		}
		var err error
		answer, err = leads.Ask(waitTimeout, words...)
		return err
	})
	return answer, err
}

// askFirst sends a command to the first node, which never redirects, and repeats it until it succeeds.
func (c *cluster) askFirst(words ...string) (answer any, err error) {
	err = await(strconv.Quote(strings.Join(words, " ")), func() (err error) {
		answer, err = c.nodes[0].Ask(waitTimeout, words...)
		return err
	})
	return answer, err
}

// askNumber sends a linearizable read to the first node, which never redirects, and repeats it until the answer is a number.
func (c *cluster) askNumber(words ...string) (number int64, err error) {
	err = await(fmt.Sprint(words), func() error {
		ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
		defer cancel()
		conn, err := c.nodes[0].Dialer.Dial(ctx, c.nodes[0].Addr)
		if err != nil {
			return err
		}
		defer conn.Close()
		if _, err := conn.Do("RAFT", "CONSISTENCY", "linearizable"); err != nil {
			return err
		}
		answer, err := conn.Do(words...)
		var ok bool
		if number, ok = answer.(int64); !ok && err == nil {
			err = fmt.Errorf("the answer is %v", answer)
		}
		return err
	})
	return number, err
}

// heal ends all faults and starts the nodes that are down. Then it waits until all nodes have caught up and have a vote. The
// error says which node does not recover.
func (c *cluster) heal() error {
	if err := c.network.Heal(); err != nil {
		return err
	}
	for _, n := range c.nodes {
		n.Resume()
		if err := errors.Join(n.SetClock(0), n.FreeDisk()); err != nil {
			return err
		}
		if n.Ended() {
			if err := n.Start(); err != nil {
				return err
			}
		}
	}
	if err := c.readmit(); err != nil {
		return err
	}
	for _, n := range c.nodes {
		if err := await(n.ID+" does not come back", func() error { return c.recovered(n) }); err != nil {
			return err
		}
	}
	if c.spread {
		return c.settle()
	}
	for _, n := range c.nodes {
		if _, err := c.askLeader("the vote of "+n.ID, "RAFT", "PROMOTE", n.ID); err != nil {
			return err
		}
	}
	return c.awaitVoters()
}

// recovered returns nil when the node serves clients. A node that was allowed to fail is started again, as its operator would do:
// its disk may have been full, and it may have exited only after there was space again.
func (c *cluster) recovered(n *node.Node) error {
	if n.MayFail && n.Ended() {
		if err := n.Start(); err != nil {
			return err
		}
	}
	return n.Ready()
}

// awaitVoters waits until every node has a vote, or mostVoters of them.
func (c *cluster) awaitVoters() error {
	return await("the votes", func() error {
		members, err := c.nodes[0].Ask(waitTimeout, "RAFT", "MEMBERS")
		if err != nil {
			return err
		}
		list, _ := members.([]any)
		voters := 0
		for _, m := range list {
			if node.Field(m, "voter") == int64(1) {
				voters++
			}
		}
		if voters < min(len(c.nodes), mostVoters) {
			return fmt.Errorf("%d of %d nodes have one", voters, len(c.nodes))
		}
		return nil
	})
}

// hasDigest returns nil if a node has computed its digest at the entry with an index.
func hasDigest(n *node.Node, index string) error {
	at, err := n.Status("digest_index")
	if err == nil && at != index {
		err = errors.New("it is at " + at)
	}
	return err
}

// waitTimeout is the timeout of await.
const waitTimeout = 30 * time.Second

// await waits until f returns nil. After a timeout, the error says which condition was not met, and why.
func await(what string, f func() error) error {
	return awaitFor(waitTimeout, 5*time.Millisecond, what, f)
}

// awaitFor is await with a timeout, and a pause between the calls of f.
func awaitFor(timeout, pause time.Duration, what string, f func() error) error {
	deadline := time.Now().Add(timeout)
	for {
		err := f()
		if err == nil {
			return nil
		}
		if time.Now().After(deadline) || errors.Is(err, node.ErrEnded) {
			return fmt.Errorf("%s: %w", what, err)
		}
		time.Sleep(pause)
	}
}
