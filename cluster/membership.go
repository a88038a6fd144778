package cluster

import (
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/datadir"
	"github.com/redraftdb/redraft/cluster/event"
	"github.com/redraftdb/redraft/cluster/internal/fence"
	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/internal/raftstate"
	"github.com/redraftdb/redraft/cluster/link"
)

// membership knows the members of a group, and whether this node is one of them. Package reconfig changes them.
type membership struct {
	self  protocol.Self
	state *raftstate.State
	dir   *datadir.Dir
	gate  *fence.Gate
	log   *slog.Logger

	// rejoins says that this node joins again by itself after it has been removed; see cluster/rejoin.go.
	rejoins bool
	// rootAddress returns the cluster address of a member of group 0. ok is false if it is not known.
	rootAddress func(id string) (addr string, ok bool)

	committed atomic.Pointer[[]raft.Server] // the last membership that was applied or restored; nil before the first

	wasMember atomic.Bool // this node was in a membership that was applied
	hadVote   atomic.Bool // this node was a voter in a membership that was applied after it had joined
	removed   atomic.Bool // this node is no longer a member
	saving    atomic.Bool // the members are being written to node.json
}

// all returns the members, according to the newest entry in the log.
func (m *membership) all() []raft.Server {
	return m.state.Raft().GetConfiguration().Configuration().Servers
}

// find returns the member with an id.
func (m *membership) find(id string) (raft.Server, bool) {
	return findServer(m.all(), raft.ServerID(id))
}

// findServer returns the server with an id.
func findServer(servers []raft.Server, id raft.ServerID) (raft.Server, bool) {
	for _, s := range servers {
		if s.ID == id {
			return s, true
		}
	}
	return raft.Server{}, false
}

// at returns the member that has an address in the membership.
func (m *membership) at(addr string) (raft.Server, bool) {
	for _, s := range m.all() {
		if string(s.Address) == addr {
			return s, true
		}
	}
	return raft.Server{}, false
}

// voters returns the members with a vote. The slice belongs to the caller.
func (m *membership) voters() []raft.Server {
	return slices.DeleteFunc(slices.Clone(m.all()), func(s raft.Server) bool { return s.Suffrage != raft.Voter })
}

// votersWithout returns the members with a vote except for s.
func (m *membership) votersWithout(s raft.Server) []raft.Server {
	return slices.DeleteFunc(m.voters(), func(v raft.Server) bool { return v.ID == s.ID })
}

// isLastVoter reports whether s is the only voter.
func (m *membership) isLastVoter(s raft.Server) bool {
	return s.Suffrage == raft.Voter && len(m.voters()) == 1
}

// isOnlyVoter reports whether this node is the only voter.
func (m *membership) isOnlyVoter() bool {
	voters := m.voters()
	return len(voters) == 1 && voters[0].ID == m.self.RaftID()
}

// started finds out whether this node is a member, when Raft has just started.
func (m *membership) started() {
	if _, ok := m.find(m.self.ID); ok {
		m.wasMember.Store(true)
	} else if len(m.all()) > 0 && !m.dir.Identity().Joining && !m.isHistory() {
		m.markRemoved()
	}
}

// isHistory reports whether the log of a data group ends before the entry with which this node has joined. Then its newest membership
// may be from a time when this node had left the group. Taking that for a removal would make the node drop the group again and again.
func (m *membership) isHistory() bool {
	return m.self.Group != 0 && m.state.Raft().LastIndex() < m.dir.Identity().Confirmed.Index
}

// applied checks a membership that has come out of the log: if this node is not in it, it was removed. After a start, old
// memberships are applied again, and this node may not be in them yet. So it has to be missing in the newest one as well.
func (m *membership) applied(members raft.Configuration) {
	if slices.ContainsFunc(members.Servers, func(s raft.Server) bool { return s.ID == m.self.RaftID() }) {
		m.wasMember.Store(true)
		m.removed.Store(false)
		return
	}
	if _, member := m.find(m.self.ID); !member && m.wasMember.Load() && !m.isHistory() {
		m.markRemoved()
	}
}

// setCommitted records a membership that has come out of the log or out of a snapshot.
func (m *membership) setCommitted(servers []raft.Server) {
	m.committed.Store(&servers)
	for _, s := range servers {
		m.gate.Committed(string(s.ID), string(s.Address))
	}
}

// isCommitted reports whether the address of a member is known to be committed.
func (m *membership) isCommitted(member raft.Server) bool {
	servers := m.committed.Load()
	if servers == nil {
		return false
	}
	s, ok := findServer(*servers, member.ID)
	return ok && s.Address == member.Address
}

// noteVote records whether the membership at index, which is being applied, gives this node the vote for which it has joined.
func (m *membership) noteVote(index uint64, members raft.Configuration) {
	if self, ok := findServer(members.Servers, m.self.RaftID()); ok && self.Suffrage == raft.Voter && index > m.dir.Identity().Confirmed.Index {
		m.hadVote.Store(true)
	}
}

// checkStatus checks the status of another node: if that node leads and does not know this one as a member, this one was removed.
// A removed node gets no more entries, so it may never see the one that removed it. A node that has joined is known to every later
// leader, also while it has no vote yet.
func (m *membership) checkStatus(s protocol.NodeStatus) {
	if s.IsLeader && !s.CallerIsMember && s.Term >= m.state.Raft().CurrentTerm() {
		m.markRemoved()
	}
}

// markRemoved records that this node is no longer a member.
func (m *membership) markRemoved() {
	wasRemoved := m.removed.Swap(true)
	switch {
	case wasRemoved:
	case m.self.Group != 0:
		m.log.Info("this node was removed from "+event.Subject(m.self.Group), event.Membership.Attr())
	case m.rejoins:
		m.log.Warn("this node was removed from the cluster: it joins again as a new member when the leader has confirmed that; "+
			"to remove it for good, stop it first", event.Membership.Attr())
	default:
		m.log.Warn("this node was removed from the cluster: it gets no writes any more; "+
			"to let it join again, stop it and empty its directory", event.Membership.Attr())
	}
}

// save updates the list of members in node.json if it has changed. It writes on a goroutine that spawn starts.
func (m *membership) save(spawn func(func())) {
	servers, known := m.all(), m.dir.Identity().Members
	same := slices.EqualFunc(servers, known, func(s raft.Server, r datadir.Member) bool {
		return string(s.ID) == r.ID && string(s.Address) == r.Addr && (s.Suffrage == raft.Voter) == r.Voter
	})
	if len(servers) > 0 && !same && m.saving.CompareAndSwap(false, true) {
		spawn(func() {
			defer m.saving.Store(false)
			m.dir.TrySave(m.log, func(id *datadir.Identity) { id.Members = datadir.Members(servers) })
		})
	}
}

// address returns the current cluster address of a member.
func (m *membership) address(s raft.Server) string {
	return m.gate.Address(string(s.ID), string(s.Address))
}

// locate returns the link address (link.To) at which to call a member.
func (m *membership) locate(s raft.Server) string { return link.To(string(s.ID), m.address(s)) }

// located returns the members with the addresses at which this node has found them.
func (m *membership) located() []datadir.Member {
	list := datadir.Members(m.all())
	for i, member := range list {
		if member.ID == m.self.ID {
			list[i].Addr = m.self.Addr
		} else {
			list[i].Addr = m.gate.Address(member.ID, member.Addr)
		}
	}
	return list
}

// placeholderAddr returns a placeholder for a member whose address now belongs to another member. The membership has the placeholder
// until the member announces its new address.
func placeholderAddr(s raft.Server) string { return "moved-" + string(s.ID) + ":0" }

// isPlaceholder reports whether the membership has a placeholder instead of the address of s.
func isPlaceholder(s raft.Server) bool { return string(s.Address) == placeholderAddr(s) }

// checkRootAddress returns an error if this is a data group, and group 0 does not have the node with an ID at an address.
func (m *membership) checkRootAddress(id, addr string) error {
	if m.self.Group == 0 {
		return nil
	}
	if known, ok := m.rootAddress(id); !ok || known != addr {
		return fmt.Errorf("the leader does not know node %s as a member of the cluster at %s yet", id, addr)
	}
	return nil
}

// isNewcomer reports whether this node has a new address that no leader has confirmed yet; see package fence.
func (m *membership) isNewcomer() bool {
	id := m.dir.Identity()
	return id.ClusterAddr != m.self.Addr || len(id.Place.Tried) > 0
}

// wasRemoved reports whether this node is no longer a member.
func (m *membership) wasRemoved() bool { return m.removed.Load() }

// hasHadVote reports whether this node has been a voter at some time since it joined.
func (m *membership) hasHadVote() bool { return m.hadVote.Load() }

// isSaving reports whether save is still writing node.json.
func (m *membership) isSaving() bool { return m.saving.Load() }
