package network

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/cmd/internal/linux"
)

// Namespaces is a network with real TCP: each node has its own network namespace, and a bridge in a further namespace connects them.
// Packets are dropped on the bridge, so the kernel retransmits what a node has sent until it arrives, even if the process is dead by then.
//
// The clients are in the bridge's namespace, so they can reach a node that is cut off. The namespaces have no names outside this process,
// and disappear with the process at the latest.
type Namespaces struct {
	bridge *thread
	nodes  map[string]*thread
	hosts  map[string]string  // the IP address of each node, by ID
	inside *os.File           // the namespace of the bridge
	losses map[[2]string]Loss // by the IDs of the sender and the receiver
}

// NewNamespaces connects nodes with the given IDs. rate limits what a node sends, and what it receives, in the syntax of tc ("10mbit");
// empty means no limit. Without root, the error is os.ErrPermission.
func NewNamespaces(ids []string, rate string) (*Namespaces, error) {
	n := &Namespaces{nodes: map[string]*thread{}, hosts: map[string]string{}, losses: map[[2]string]Loss{}}
	if err := n.setUp(ids, rate); err != nil {
		n.Close()
		return nil, fmt.Errorf("network namespaces: %w", err)
	}
	return n, nil
}

const (
	bridgeSetup = `link set lo up
link add bridge type bridge
addr add 192.0.2.254/24 dev bridge
link set bridge up
`
	filterSetup = `table bridge faults {
	chain forward {
		type filter hook forward priority 0
	}
}
`
)

// sendBuffer holds the minimum, initial and maximum size of a connection's send buffer in the kernel, in bytes. The usual initial size is
// 16 KB. This initial size has room for a snapshot, like the buffer of a connection that has been busy for a while.
const sendBuffer = "4096 1048576 4194304"

func (n *Namespaces) setUp(ids []string, rate string) error {
	var err error
	n.bridge, err = newNamespace()
	if err != nil {
		return err
	}
	n.inside, err = os.Open("/proc/self/task/" + strconv.Itoa(n.bridge.id) + "/ns/net")
	if err != nil {
		return err
	}
	if err := n.bridge.run(bridgeSetup, "ip", "-batch", "-"); err != nil {
		return err
	}
	if err := n.bridge.run(filterSetup, "nft", "-f", "-"); err != nil {
		return err
	}
	for i, id := range ids {
		if err := n.connect(i, id, rate); err != nil {
			return err
		}
	}
	return nil
}

// connect makes a namespace for a node and connects it with the bridge.
func (n *Namespaces) connect(i int, id, rate string) error {
	t, err := newNamespace()
	if err != nil {
		return err
	}
	n.nodes[id], n.hosts[id] = t, "192.0.2."+strconv.Itoa(i+1)
	port := "port" + strconv.Itoa(i+1)
	err = n.bridge.run(fmt.Sprintf("link add %s type veth peer name eth0 netns %d\nlink set %s master bridge up\n", port, t.id, port),
		"ip", "-batch", "-")
	if err != nil {
		return err
	}
	if err := t.run("link set lo up\naddr add "+n.hosts[id]+"/24 dev eth0\nlink set eth0 up\n", "ip", "-batch", "-"); err != nil {
		return err
	}
	// Enlarge the send buffer. If that is not permitted, the only effect is that fewer messages arrive late.
	_ = t.do(func() error { return os.WriteFile("/proc/sys/net/ipv4/tcp_wmem", []byte(sendBuffer), 0) })
	if rate == "" {
		return nil
	}
	limit := strings.Fields("root tbf rate " + rate + " burst 32k latency 400ms")
	return errors.Join(
		n.bridge.run("", "tc", append([]string{"qdisc", "add", "dev", port}, limit...)...),
		t.run("", "tc", append([]string{"qdisc", "add", "dev", "eth0"}, limit...)...))
}

// newNamespace starts a thread in a new network namespace.
func newNamespace() (*thread, error) {
	t := newThread()
	if err := t.do(linux.NewNetwork); err != nil {
		t.close()
		return nil, err
	}
	return t, nil
}

// run runs a command in the thread's namespace and waits for it to finish.
func (t *thread) run(input, name string, args ...string) error {
	return t.do(func() error {
		cmd := exec.Command(name, args...)
		cmd.Stdin = strings.NewReader(input)
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("%s %s: %w: %s", name, strings.Join(args, " "), err, out)
		}
		return nil
	})
}

// Host returns the address of a node.
func (n *Namespaces) Host(id string) string { return n.hosts[id] }

// Start starts the process of a node. The process is killed when the current process exits.
func (n *Namespaces) Start(id string, cmd *exec.Cmd) error { return n.nodes[id].start(cmd) }

// Dial connects a client to an address.
func (n *Namespaces) Dial(ctx context.Context, addr string) (net.Conn, error) {
	var conn net.Conn
	var err error
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread() // never unlocked: the thread is in the other namespace, and ends with this goroutine
		err = linux.EnterNetwork(n.inside)
		if err == nil {
			conn, err = new(net.Dialer).DialContext(ctx, "tcp", addr)
		}
	}()
	<-done
	return conn, err
}

// Drop drops packets on the link from each of senders to each of receivers, in that direction only. The loss lasts until Heal, or until the
// next Drop for the same link.
func (n *Namespaces) Drop(senders, receivers []string, loss Loss) error {
	for _, a := range senders {
		for _, b := range receivers {
			n.losses[[2]string{a, b}] = loss
		}
	}
	return n.apply()
}

// Heal ends all losses.
func (n *Namespaces) Heal() error {
	clear(n.losses)
	return n.apply()
}

// apply replaces all rules on the bridge atomically.
func (n *Namespaces) apply() error {
	rules := "flush chain bridge faults forward\n"
	for pair, loss := range n.losses {
		if loss.Percent == 0 {
			continue
		}
		rules += fmt.Sprintf("add rule bridge faults forward ip saddr %s ip daddr %s ip length > %d numgen random mod 100 <= %d drop\n",
			n.hosts[pair[0]], n.hosts[pair[1]], loss.LongerThan, loss.Percent-1)
	}
	return n.bridge.run(rules, "nft", "-f", "-")
}

// Close removes the namespaces, and kills whatever runs in them.
func (n *Namespaces) Close() {
	for _, t := range n.nodes {
		t.close()
	}
	if n.bridge != nil {
		n.bridge.close()
	}
	if n.inside != nil {
		_ = n.inside.Close()
	}
}
