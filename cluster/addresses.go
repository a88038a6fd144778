package cluster

import (
	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/internal/roster"
	"github.com/redraftdb/redraft/cluster/internal/seeded"
	"github.com/redraftdb/redraft/cluster/link"
)

// This file looks up the addresses of a group's members, and decides which process counts as each member. Package fence has the protocol.

// addressOf returns the cluster address of a member of group 0. ok is false if none is known.
func (n *Node) addressOf(id string) (addr string, ok bool) {
	root, err := n.group(0)
	if err != nil {
		return "", false
	}
	if id == n.id {
		return n.addr, true
	}
	s, ok := root.members.Find(id)
	s.Address = raft.ServerAddress(root.members.Address(s))
	return string(s.Address), ok && !roster.IsPlaceholder(s)
}

// recognizes reports whether this node may talk to a peer. This node must be taking part in the group, and must not know the peer under a
// different address. A peer that runs an earlier version does not send its address, so it skips the address check.
func (g *group) recognizes(p link.Peer) bool {
	switch {
	case seeded.Bug == seeded.CopiedMember:
		return true
	case !g.state.Runs() || !g.gate.IsOpen():
		return false
	case p.Addr == "" || g.follows(p):
		return true
	}
	if member, ok := g.members.Find(p.ID); ok {
		return g.members.Address(member) == p.Addr
	}
	addr, known := g.node.addressOf(p.ID)
	return !known || addr == p.Addr
}

// follows reports whether a peer is this node's leader. While this node catches up, its membership may have an old address for the leader.
func (g *group) follows(p link.Peer) bool {
	addr, id := g.state.Leader()
	return id == p.ID && addr == p.Addr
}

// admitsStream reports whether Raft may exchange messages with a peer. A peer that is not in the membership may be a new leader, or may
// have joined a copy of the cluster. So this node accepts a stream from such a peer only while it knows no other leader.
func (g *group) admitsStream(p link.Peer, incoming bool) bool {
	if !g.recognizes(p) {
		return false
	}
	_, leader := g.state.Leader()
	if !incoming || leader == "" || leader == p.ID {
		return true
	}
	_, member := g.members.Find(p.ID)
	return member
}
