package cluster

import (
	"context"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/internal/raftstate"
	"github.com/redraftdb/redraft/cluster/internal/tasks"
)

// names finds the name of a member for the log and for errors. That is its address for clients, which operators know. The replicated
// state gets this address only after the member was added, and loses it when the member is removed. So names keeps a copy.
type names struct {
	self    protocol.Self
	tasks   *tasks.Set
	state   *raftstate.State
	members *membership
	peers   *peers
	call    protocol.CallFunc

	// ownAddr is this node's address for clients.
	ownAddr string
	// storedAddr returns the address for clients that the replicated state has for a node, or "". It must not wait.
	storedAddr func(id string) string

	known sync.Map // by id: the address for clients
}

const (
	// nameTimeout is how long await waits for the address of a member, and namePause the time between two attempts.
	nameTimeout = 2 * time.Second
	namePause   = 20 * time.Millisecond
)

// clientAddr returns the address for clients of the node with an id, or "" if it is not known. It does not wait.
func (n *names) clientAddr(id string) string {
	if id == n.self.ID {
		return n.ownAddr
	}
	addr := n.storedAddr(id)
	if last, ok := n.peers.last(id); addr == "" && ok {
		addr = last.ClientAddr
	}
	if addr != "" {
		n.remember(id, addr)
		return addr
	}
	known, _ := n.known.Load(id)
	addr, _ = known.(string)
	return addr
}

func (n *names) remember(id, clientAddr string) { n.known.Store(id, clientAddr) }

// forget drops the copy of a removed member's address.
func (n *names) forget(id string) { n.known.Delete(id) }

// of returns the name of a member. It does not wait.
func (n *names) of(s raft.Server) string {
	if addr := n.clientAddr(string(s.ID)); addr != "" {
		return addr
	}
	if s.Address == "" || isPlaceholder(s) {
		return "node " + string(s.ID)
	}
	return "the node with the cluster address " + string(s.Address)
}

// ofID returns the name of the member with an id. It does not wait.
func (n *names) ofID(id string) string {
	s := raft.Server{ID: raft.ServerID(id)}
	if n.state.Runs() {
		if member, ok := n.members.find(id); ok {
			s = member
		}
	}
	return n.of(s)
}

// list returns the names of the members with these ids, separated by commas.
func (n *names) list(ids []string) string {
	var all []string
	for _, id := range ids {
		all = append(all, n.ofID(id))
	}
	return strings.Join(all, ",")
}

// await is like of. If the member's address for clients is not known, it asks the member, and waits for nameTimeout at most.
func (n *names) await(s raft.Server) string {
	id := string(s.ID)
	ctx, cancel := context.WithTimeout(n.tasks.Context(), nameTimeout)
	defer cancel()
	for n.clientAddr(id) == "" && id != n.self.ID && ctx.Err() == nil {
		if answer, err := n.call(ctx, n.members.locate(s), protocol.CallStatus, nil); err == nil {
			status, _ := protocol.DecodeStatus(answer) // after an error the address is empty
			n.remember(id, status.ClientAddr)
			break
		}
		time.Sleep(namePause)
	}
	return n.of(s)
}

// subject returns the name of a member, and says so if the member is this node.
func (n *names) subject(s raft.Server, name string) string {
	if s.ID == n.self.RaftID() {
		return name + " (this node)"
	}
	return name
}
