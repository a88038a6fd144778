package roster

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

// Names finds the name of a member for the log and for errors. That is its address for clients, which operators know. The replicated state
// records this address only after the member has been added, and loses it when the member is removed. So Names keeps a copy.
type Names struct {
	Self    protocol.Self
	Tasks   *tasks.Set
	State   *raftstate.State
	Members *Members
	Peers   *Peers
	Call    protocol.CallFunc

	// OwnAddr is this node's address for clients.
	OwnAddr string
	// StoredAddr returns the address for clients that the replicated state has for a node, or "". It must not wait.
	StoredAddr func(id string) string

	known sync.Map // by id: the address for clients
}

const (
	// nameTimeout is how long Await waits for the address of a member, and namePause the time between two attempts.
	nameTimeout = 2 * time.Second
	namePause   = 20 * time.Millisecond
)

// ClientAddr returns the address for clients of the node with the given ID, or "" if it is not known. It does not wait.
func (n *Names) ClientAddr(id string) string {
	if id == n.Self.ID {
		return n.OwnAddr
	}
	addr := n.StoredAddr(id)
	if last, ok := n.Peers.Last(id); addr == "" && ok {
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

func (n *Names) remember(id, clientAddr string) { n.known.Store(id, clientAddr) }

// Forget drops the copy of a removed member's address.
func (n *Names) Forget(id string) { n.known.Delete(id) }

// Of returns the name of a member. It does not wait.
func (n *Names) Of(s raft.Server) string {
	if addr := n.ClientAddr(string(s.ID)); addr != "" {
		return addr
	}
	if s.Address == "" || IsPlaceholder(s) {
		return "node " + string(s.ID)
	}
	return "the node with the cluster address " + string(s.Address)
}

// OfID returns the name of the member with the given ID. It does not wait.
func (n *Names) OfID(id string) string {
	s := raft.Server{ID: raft.ServerID(id)}
	if n.State.Runs() {
		if member, ok := n.Members.Find(id); ok {
			s = member
		}
	}
	return n.Of(s)
}

// List returns the names of the members with these ids, separated by commas.
func (n *Names) List(ids []string) string {
	var all []string
	for _, id := range ids {
		all = append(all, n.OfID(id))
	}
	return strings.Join(all, ",")
}

// Await is like Of. If the member's address for clients is not known, it asks the member, and waits for nameTimeout at most.
func (n *Names) Await(s raft.Server) string {
	id := string(s.ID)
	ctx, cancel := context.WithTimeout(n.Tasks.Context(), nameTimeout)
	defer cancel()
	for n.ClientAddr(id) == "" && id != n.Self.ID && ctx.Err() == nil {
		answer, err := n.Call(ctx, n.Members.Locate(s), protocol.CallStatus, nil)
		if err == nil {
			status, _ := protocol.DecodeStatus(answer) // ignore the error: the address is then empty, which means unknown
			n.remember(id, status.ClientAddr)
			break
		}
		time.Sleep(namePause)
	}
	return n.Of(s)
}

// Subject returns name, followed by "(this node)" if s is this node.
func (n *Names) Subject(s raft.Server, name string) string {
	if s.ID == n.Self.RaftID() {
		return name + " (this node)"
	}
	return name
}
