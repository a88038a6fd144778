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

	"github.com/redraftdb/redraft/cmd/faults/internal/testbed"
	"github.com/redraftdb/redraft/cmd/faults/network"
	"github.com/redraftdb/redraft/cmd/faults/node"
)

// processNetwork is the network between the processes.
type processNetwork interface {
	testbed.Network
	Start(id string, cmd *exec.Cmd) error // starts a node's process
	Dial(ctx context.Context, addr string) (net.Conn, error)
	Close()
}

// cluster is a cluster of processes, with their network and their disks.
type cluster struct {
	testbed.Cluster
	processes []*process // the processes of Nodes, in the same order
	network   processNetwork
	redis     *node.Node // nil if there is none; see startRedis
	root      string     // the directory for everything that the nodes write
	noTCP     error      // why the nodes use proxies although real TCP was requested
}

// clusterOptions describes the cluster to start.
type clusterOptions struct {
	bin  string
	old  string // an older program for some of the nodes; empty for none
	size int
	args []string // the arguments of every node
	disk string   // options of a tmpfs for each node's directory; empty for none
	// power puts each node's directory on a block device, so that the node can lose power.
	power bool
	tcp   bool   // real TCP between the nodes, where that is allowed
	rate  string // bandwidth limit if tcp is set, in the format of network.NewNamespaces

	spread bool // the cluster is going to be sharded
	// clusterMode makes every other node speak the Redis Cluster protocol to its clients.
	clusterMode bool
}

// newCluster starts nodes that form a cluster. The caller must close it, even after an error.
func newCluster(rnd *rand.Rand, o clusterOptions) (*cluster, error) {
	c := new(cluster)
	c.Spread = o.spread
	err := removeLeftovers()
	if err != nil {
		return c, err
	}
	c.root, err = os.MkdirTemp("", rootPrefix+strconv.Itoa(os.Getpid())+"-")
	if err != nil {
		return c, err
	}
	for i := range o.size {
		c.add("n"+strconv.Itoa(i+1), o, o.clusterMode && i%2 == 1)
	}
	if err := errors.Join(os.Mkdir(c.holdFile(""), 0o700), c.connect(rnd, o), c.mountDisks(o)); err != nil {
		return c, err
	}
	if o.old != "" {
		c.mixVersions(rnd, o.old)
	}
	c.introduce()
	return c, c.Start()
}

// add adds a node without an address; connect assigns it later.
func (c *cluster) add(id string, o clusterOptions, redirects bool) {
	dir := filepath.Join(c.root, id)
	p := &process{Node: &node.Node{ID: id, Dir: dir, Log: dir + ".log", Bin: o.bin}, newest: o.bin}
	p.Args = append([]string{"--node-id", id, "--dir", dir}, o.args...)
	if redirects {
		p.Args = append(p.Args, "--cluster-enabled", "yes")
	}
	p.Env = []string{holdVariable + "=" + c.holdFile("")}
	c.processes = append(c.processes, p)
	c.Nodes = append(c.Nodes, &testbed.Node{Machine: p, ID: id, Redirects: redirects})
}

// blockDisk is the size of a block device, in bytes. The device uses memory only for what is written.
const blockDisk = 1 << 30

func (c *cluster) mountDisks(o clusterOptions) (err error) {
	for _, p := range c.processes {
		if o.disk != "" {
			err = p.MountDisk(o.disk)
		} else if o.power {
			err = p.MountBlockDisk(blockDisk)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// connect creates the network and assigns each node its addresses.
func (c *cluster) connect(rnd *rand.Rand, o clusterOptions) error {
	if o.tcp {
		spaces, err := network.NewNamespaces(testbed.IDs(c.Nodes), o.rate)
		c.noTCP = err
		if err == nil {
			c.network, c.Network = spaces, spaces
			for _, p := range c.processes {
				host := spaces.Host(p.ID)
				c.place(p, host, host, []int{6379, 16379})
				p.Args = append(p.Args, "--cluster-secret", "faults", "--protected-mode", "no")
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
	backends := map[string]*process{}
	for _, p := range c.processes {
		backends[p.ID] = p
	}
	proxy := network.NewProxy(func(to string) string { return backends[to].Raft })
	c.network, c.Network = proxy, proxy
	ports, err := node.FreePorts(2)
	if err != nil {
		return err
	}
	net24 := fmt.Sprintf("127.%d.%d.", 1+rnd.IntN(254), rnd.IntN(256))
	for i, p := range c.processes {
		host := net24 + strconv.Itoa(i+1)
		front := net24 + strconv.Itoa(i+101)
		c.place(p, host, front, ports)
		p.Args = append(p.Args, "--announce-host", front)
		if err := proxy.Listen(net.JoinHostPort(front, strconv.Itoa(ports[1])), p.ID); err != nil {
			return err
		}
	}
	return nil
}

// place assigns a node its addresses: the host on which it listens, and the host that it announces. ports holds the client port and the
// Raft port.
func (c *cluster) place(p *process, host, announced string, ports []int) {
	client := strconv.Itoa(ports[0])
	raft := strconv.Itoa(ports[1])
	p.Addr, p.Raft = net.JoinHostPort(host, client), net.JoinHostPort(host, raft)
	p.Args = append(p.Args, "--port", client, "--raft-port", raft, "--bind", host)
	p.Launch = func(cmd *exec.Cmd) error { return c.network.Start(p.ID, cmd) }
	p.Dialer = c.network.Dial
	n := c.Node(p.ID)
	n.Addr = p.Addr
	n.Announced = net.JoinHostPort(announced, client)
	n.Dialer = p.Dialer
}

// introduce gives each node the addresses of the others. The first node gets them only when it restarts, because its first start has to
// create the cluster.
func (c *cluster) introduce() {
	for i, p := range c.processes {
		var others []string
		for _, other := range c.processes {
			if other != p {
				others = append(others, other.Addr)
			}
		}
		join := []string{"--join", strings.Join(others, ",")}
		if i == 0 {
			p.laterArgs = join
		} else {
			p.Args = append(p.Args, join...)
		}
	}
}

// mixVersions makes the first node run oldBin, and also a random subset of the others, but never all of them. The first node must be old
// because it creates the cluster at its own feature level, and an older node could not join a cluster at a newer level.
func (c *cluster) mixVersions(rnd *rand.Rand, oldBin string) {
	c.processes[0].Bin = oldBin
	others := c.processes[1:]
	for _, i := range rnd.Perm(len(others))[:rnd.IntN(len(others))] {
		others[i].Bin = oldBin
	}
}

// oldNodes returns the IDs of the nodes that have the older program.
func (c *cluster) oldNodes() (ids []string) {
	for _, p := range c.processes {
		if p.Bin != p.newest {
			ids = append(ids, p.ID)
		}
	}
	return ids
}

// close stops the nodes and the network, and removes their files.
func (c *cluster) close() error {
	if c.redis != nil {
		c.redis.Kill()
	}
	for _, p := range c.processes {
		p.Kill()
	}
	if c.network != nil {
		c.network.Close()
	}
	var err error
	for _, p := range c.processes {
		err = errors.Join(err, p.Unmount())
	}
	if c.root == "" {
		return err
	}
	return errors.Join(err, os.RemoveAll(c.root))
}
