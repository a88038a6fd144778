package node

import (
	"net"
	"os"
	"slices"

	"github.com/redraftdb/redraft/cmd/internal/suspend"
)

// Clone copies the directory of a suspended node, as a snapshot of its disk would. It returns a node with that directory, which has not
// been started and has the addresses of the original. The copy replaces the directory of an earlier clone.
func (n *Node) Clone() (*Node, error) {
	if !n.Ended() {
		suspend.Await(n.PID())
	}
	clone := &Node{ID: n.ID, Bin: n.Bin, Args: slices.Clone(n.Args), Env: n.Env, Addr: n.Addr, Raft: n.Raft, Dir: n.Dir + ".copy",
		Log: n.cloneLog(), Launch: n.Launch, Dialer: n.Dialer, MayFail: true}
	clone.SetFlag("--dir", clone.Dir)
	return clone, n.Copy()
}

func (n *Node) cloneLog() string { return n.Dir + ".copy.log" }

// Logs returns the log files of the node and of its clones, by the names that a timeline gives them.
func (n *Node) Logs() map[string]string {
	logs := map[string]string{n.ID: n.Log}
	if _, err := os.Stat(n.cloneLog()); err == nil {
		logs[n.ID+"'"] = n.cloneLog()
	}
	return logs
}

// Flag returns the value of a flag that is among the node's arguments.
func (n *Node) Flag(name string) string { return n.Args[slices.Index(n.Args, name)+1] }

// SetFlag replaces the value of a flag that is among the node's arguments.
func (n *Node) SetFlag(name, value string) { n.Args[slices.Index(n.Args, name)+1] = value }

// Rebind makes the node listen at another host and cluster port from its next start on.
func (n *Node) Rebind(host, raftPort string) {
	n.SetFlag("--bind", host)
	n.SetFlag("--raft-port", raftPort)
	n.Addr, n.Raft = net.JoinHostPort(host, n.Flag("--port")), net.JoinHostPort(host, raftPort)
}

// RunOffline runs a subcommand on the directory of the stopped node.
func (n *Node) RunOffline(words ...string) error { return run(n.Bin, append(words, "--dir", n.Dir)...) }
