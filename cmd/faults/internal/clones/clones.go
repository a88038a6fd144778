// Package clones makes nodes from copies of other nodes' data directories.
package clones

import (
	"fmt"
	"net"
	"os/exec"
	"slices"

	"github.com/redraftdb/redraft/cmd/faults/node"
	"github.com/redraftdb/redraft/cmd/internal/suspend"
)

// Make copies the directory of a suspended node that has a proxy, as a snapshot of its disk would. It returns a node with that directory,
// which has not been started. The copy replaces the directory of an earlier clone.
//
// The clone listens at the host of the original's proxy, with another cluster port. So it announces the same address to clients, but no
// client reaches it.
func Make(n *node.Node, raftPort string) (*node.Node, error) {
	if !n.Ended() {
		suspend.Await(n.PID())
	}
	host := flagValue(n, "--announce-host")
	clone := &node.Node{ID: n.ID, Bin: n.Bin, Args: slices.Clone(n.Args), Env: n.Env, Launch: n.Launch, Dialer: n.Dialer, MayFail: true,
		Addr: net.JoinHostPort(host, flagValue(n, "--port")), Raft: net.JoinHostPort(host, raftPort), Dir: n.Dir + ".copy", Log: Log(n)}
	SetFlag(clone, "--dir", clone.Dir)
	SetFlag(clone, "--bind", host)
	SetFlag(clone, "--raft-port", raftPort)
	return clone, n.Copy()
}

// Log returns the log file of all clones of a node. It exists once a clone has been started.
func Log(original *node.Node) string { return original.Dir + ".copy.log" }

func flagValue(n *node.Node, name string) string { return n.Args[slices.Index(n.Args, name)+1] }

// SetFlag replaces the value of a flag that is among a node's arguments.
func SetFlag(n *node.Node, name, value string) { n.Args[slices.Index(n.Args, name)+1] = value }

// ExitReason returns the last error with which a node has exited.
func ExitReason(n *node.Node) string { return n.LastLogged("redraft: ") }

// RunOffline runs a subcommand on the directory of a stopped node.
func RunOffline(n *node.Node, words ...string) error {
	if out, err := exec.Command(n.Bin, append(words, "--dir", n.Dir)...).CombinedOutput(); err != nil {
		return fmt.Errorf("redraft %s on %s: %w: %s", words[0], n.ID, err, out)
	}
	return nil
}
