package core

import (
	"cmp"
	"net"
	"strconv"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/internal/errs"
)

// LeaderAddr returns the client address of the leader, or "" if it is unknown.
func (n *Node) LeaderAddr() string {
	c := n.Cluster()
	if c == nil {
		return ""
	}
	return n.ClientAddr(c.Status(RootGroup).LeaderID)
}

// ClientAddr returns the client address of the node id, or "" if it is unknown.
func (n *Node) ClientAddr(id string) string { return n.Machine.ClientAddr(id) }

// NodeName returns a node's name for log messages: its client address, or its ID if that is not known.
func (n *Node) NodeName(id string) string { return cmp.Or(n.ClientAddr(id), id) }

// Moved returns the MOVED error for a write, which names the leader.
func (n *Node) Moved(spec *command.Spec, args [][]byte) string {
	addr := n.LeaderAddr()
	if addr == "" {
		return errs.NoLeader
	}
	keys, err := spec.AppendKeys(nil, args)
	if err != nil || len(keys) == 0 {
		return errs.Moved(0, addr)
	}
	return errs.Moved(command.Slot(keys[0]), addr)
}

// Placeholders for an unknown address.
const (
	UnknownHost = "?"
	UnknownPort = "0"
)

// SplitAddr returns the host and the port of an address, or placeholders if it is not valid.
func SplitAddr(addr string) (host, port string) {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return UnknownHost, UnknownPort
	}
	return host, port
}

// HostAndPort is like SplitAddr, but with the port as a number.
func HostAndPort(addr string) (host string, port int) {
	host, digits := SplitAddr(addr)
	port, _ = strconv.Atoi(digits)
	return host, port
}
