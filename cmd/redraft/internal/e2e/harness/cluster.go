package harness

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/resp/client"
)

// StartCluster starts n nodes that form a cluster, and waits until all of them are voters.
func (t *T) StartCluster(n int, args ...string) []*Node {
	t.Helper()
	nodes := []*Node{t.NewNode("node1", args...).Start()}
	for i := 2; i <= n; i++ {
		joinArgs := append([]string{"--join", nodes[0].Addr}, args...)
		nodes = append(nodes, t.NewNode("node"+strconv.Itoa(i), joinArgs...).Start())
	}
	for _, p := range nodes {
		p.Ready()
	}
	AwaitVoters(t, nodes[0], n)
	return nodes
}

// StartAlone starts n nodes in cluster mode, each of which forms a single-node cluster.
func (t *T) StartAlone(n int, args ...string) (nodes []*Node) {
	t.Helper()
	for i := range n {
		flags := append(AvoidElections("--cluster-enabled", "yes"), args...)
		nodes = append(nodes, t.NewNode(fmt.Sprint("node", i+1), flags...).Start())
	}
	for _, p := range nodes {
		p.Ready()
	}
	return nodes
}

// IdenticalNodes returns three nodes with the same ports and flags, except for the address that they bind and their data directories. They
// are not started.
func (t *T) IdenticalNodes() []*Node {
	ports := t.FreePorts(2)
	port := strconv.Itoa(ports[0])
	hosts := []string{"127.0.0.1", "127.0.0.2", "127.0.0.3"}
	join := strings.Join(hosts, ":"+port+",") + ":" + port
	var nodes []*Node
	for i, host := range hosts {
		p := t.NewNode("node"+strconv.Itoa(i+1), "--port", port, "--raft-port", strconv.Itoa(ports[1]), "--bind", host,
			"--bootstrap-expect", "3", "--join", join, "--replace-timeout", "1000")
		p.Addr = host + ":" + port
		nodes = append(nodes, p)
	}
	return nodes
}

// PatientFlags set long timeouts, so that a busy machine does not cause elections.
var PatientFlags = []string{"--profile", "wan"}

// AvoidElections returns args plus a heartbeat timeout that a busy machine rarely exceeds. A sharded cluster has many leaders,
// and an election in any group may legitimately cause an error for a client, or a lost message for a subscriber.
func AvoidElections(args ...string) []string {
	timeout := "1500"
	if RaceDetector {
		timeout = "3000"
	}
	return append([]string{"--heartbeat-timeout", timeout}, args...)
}

// AwaitVoters waits until a node reports n voters.
func AwaitVoters(t *T, p *Node, n int) {
	t.Helper()
	redistest.Eventually(t, fmt.Sprintf("%d voters", n), func() error {
		members, err := p.Ask("RAFT", "MEMBERS")
		if err != nil {
			return err
		}
		voters := 0
		for _, m := range members.([]any) {
			if client.Field(m, "voter") == int64(1) {
				voters++
			}
		}
		if voters != n {
			return fmt.Errorf("there are %d voters", voters)
		}
		return nil
	})
}

// Leader waits until the nodes agree on a leader that answers clients. It returns the leader's index in nodes.
func Leader(t *T, nodes []*Node) int {
	t.Helper()
	at := -1
	redistest.Eventually(t, "a leader", func() error {
		addr := ""
		for _, p := range nodes {
			a, err := p.Status("leader_addr")
			if err != nil {
				return err
			}
			if a == "" || (addr != "" && a != addr) {
				return fmt.Errorf("the nodes report the leaders %q and %q", addr, a)
			}
			addr = a
		}
		for i, p := range nodes {
			if p.Addr == addr {
				at = i
				_, err := p.Ask("GET", "any")
				return err
			}
		}
		return errors.New("the leader is another node: " + addr)
	})
	return at
}
