package roster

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

// Members knows the members of a group, and whether this node is one of them. Package reconfig changes them.
type Members struct {
	Self  protocol.Self
	State *raftstate.State
	Dir   *datadir.Dir
	Gate  *fence.Gate
	Log   *slog.Logger

	// Rejoins says that this node joins again by itself after it has been removed; see cluster/rejoin.go.
	Rejoins bool
	// RootAddress returns the cluster address of a member of group 0, the root group. ok is false if it is not known.
	RootAddress func(id string) (addr string, ok bool)

	committed atomic.Pointer[[]raft.Server] // the last membership that was applied or restored; nil before the first

	wasMember atomic.Bool // this node was in a membership that was applied
	hadVote   atomic.Bool // this node was a voter in a membership that was applied after it had joined
	removed   atomic.Bool // this node is no longer a member
	saving    atomic.Bool // the members are being written to node.json
}

// All returns the members, according to the newest entry in the log.
func (m *Members) All() []raft.Server {
	return m.State.Raft().GetConfiguration().Configuration().Servers
}

// Find returns the member with the given ID.
func (m *Members) Find(id string) (raft.Server, bool) {
	return FindServer(m.All(), raft.ServerID(id))
}

// FindServer returns the server with the given ID.
func FindServer(servers []raft.Server, id raft.ServerID) (raft.Server, bool) {
	for _, s := range servers {
		if s.ID == id {
			return s, true
		}
	}
	return raft.Server{}, false
}

// At returns the member that the membership lists at addr.
func (m *Members) At(addr string) (raft.Server, bool) {
	for _, s := range m.All() {
		if string(s.Address) == addr {
			return s, true
		}
	}
	return raft.Server{}, false
}

// Voters returns the members with a vote. The slice belongs to the caller.
func (m *Members) Voters() []raft.Server {
	return slices.DeleteFunc(slices.Clone(m.All()), func(s raft.Server) bool { return s.Suffrage != raft.Voter })
}

// VotersWithout returns the members with a vote except for s.
func (m *Members) VotersWithout(s raft.Server) []raft.Server {
	return slices.DeleteFunc(m.Voters(), func(v raft.Server) bool { return v.ID == s.ID })
}

// IsLastVoter reports whether s is the only voter.
func (m *Members) IsLastVoter(s raft.Server) bool {
	return s.Suffrage == raft.Voter && len(m.Voters()) == 1
}

// IsOnlyVoter reports whether this node is the only voter.
func (m *Members) IsOnlyVoter() bool {
	voters := m.Voters()
	return len(voters) == 1 && voters[0].ID == m.Self.RaftID()
}

// Started is called when Raft has just started. It records whether this node is a member.
func (m *Members) Started() {
	if _, ok := m.Find(m.Self.ID); ok {
		m.wasMember.Store(true)
	} else if len(m.All()) > 0 && !m.Dir.Identity().Joining && !m.logPredatesJoin() {
		m.MarkRemoved()
	}
}

// logPredatesJoin reports whether a data group's log ends before the entry that added this node. If so, the log's newest membership may
// date from a time when this node had left the group. Mistaking that for a removal would make the node drop the group again and again.
func (m *Members) logPredatesJoin() bool {
	return m.Self.Group != 0 && m.State.Raft().LastIndex() < m.Dir.Identity().Confirmed.Index
}

// Applied checks a membership that was applied from the log: if this node is not in it, it was removed. After a start, old memberships are
// applied again, and this node may not be in them yet. So it counts as removed only if it is also missing from the newest membership.
func (m *Members) Applied(members raft.Configuration) {
	if slices.ContainsFunc(members.Servers, func(s raft.Server) bool { return s.ID == m.Self.RaftID() }) {
		m.wasMember.Store(true)
		m.removed.Store(false)
		return
	}
	if _, member := m.Find(m.Self.ID); !member && m.wasMember.Load() && !m.logPredatesJoin() {
		m.MarkRemoved()
	}
}

// SetCommitted records a membership that was applied from the log or restored from a snapshot.
func (m *Members) SetCommitted(servers []raft.Server) {
	m.committed.Store(&servers)
	for _, s := range servers {
		m.Gate.Committed(string(s.ID), string(s.Address))
	}
}

// IsCommitted reports whether the last membership that is known to be committed lists the member at the given address.
func (m *Members) IsCommitted(member raft.Server) bool {
	s, ok := m.findCommitted(member.ID)
	return ok && s.Address == member.Address
}

// IsCommittedVoter reports whether the last membership that is known to be committed gives this node a vote.
func (m *Members) IsCommittedVoter() bool {
	self, ok := m.findCommitted(m.Self.RaftID())
	return ok && self.Suffrage == raft.Voter
}

func (m *Members) findCommitted(id raft.ServerID) (_ raft.Server, ok bool) {
	servers := m.committed.Load()
	if servers == nil {
		return raft.Server{}, false
	}
	return FindServer(*servers, id)
}

// NoteVote records whether the membership at index, which is being applied, makes this node a voter after its latest join.
func (m *Members) NoteVote(index uint64, members raft.Configuration) {
	self, ok := FindServer(members.Servers, m.Self.RaftID())
	if ok && self.Suffrage == raft.Voter && index > m.Dir.Identity().Confirmed.Index {
		m.hadVote.Store(true)
	}
}

// checkStatus checks the status of another node: if that node leads and does not list this node as a member, this node was removed. A
// removed node gets no more entries, so it may never see the entry that removed it. A node that has joined is known to every later leader,
// even before it has a vote.
func (m *Members) checkStatus(s protocol.NodeStatus) {
	if s.IsLeader && !s.CallerIsMember && s.Term >= m.State.Raft().CurrentTerm() {
		m.MarkRemoved()
	}
}

// MarkRemoved records that this node is no longer a member.
func (m *Members) MarkRemoved() {
	wasRemoved := m.removed.Swap(true)
	switch {
	case wasRemoved:
	case m.Self.Group != 0:
		m.Log.Info("this node was removed from "+event.Subject(m.Self.Group), event.Membership.Attr())
	case m.Rejoins:
		m.Log.Warn("this node was removed from the cluster: it joins again as a new member when the leader has confirmed that; "+
			"to remove it for good, stop it first", event.Membership.Attr())
	default:
		m.Log.Warn("this node was removed from the cluster: it gets no writes any more; "+
			"to let it join again, stop it and empty its directory", event.Membership.Attr())
	}
}

// Save updates the list of members in node.json if it has changed. It writes on a goroutine that spawn starts.
func (m *Members) Save(spawn func(func())) {
	servers := m.All()
	known := m.Dir.Identity().Members
	same := slices.EqualFunc(servers, known, func(s raft.Server, r datadir.Member) bool {
		return string(s.ID) == r.ID && string(s.Address) == r.Addr && (s.Suffrage == raft.Voter) == r.Voter
	})
	if len(servers) > 0 && !same && m.saving.CompareAndSwap(false, true) {
		spawn(func() {
			defer m.saving.Store(false)
			m.Dir.TrySave(m.Log, func(id *datadir.Identity) {
				id.Members = datadir.Members(servers)
				id.Provisional = id.Provisional && len(servers) == 1
			})
		})
	}
}

// Address returns the current cluster address of a member.
func (m *Members) Address(s raft.Server) string {
	return m.Gate.Address(string(s.ID), string(s.Address))
}

// Locate returns the link address (link.To) at which to call a member.
func (m *Members) Locate(s raft.Server) string { return link.To(string(s.ID), m.Address(s)) }

// Located returns the members with the addresses at which this node has found them.
func (m *Members) Located() []datadir.Member {
	list := datadir.Members(m.All())
	for i, member := range list {
		if member.ID == m.Self.ID {
			list[i].Addr = m.Self.Addr
		} else {
			list[i].Addr = m.Gate.Address(member.ID, member.Addr)
		}
	}
	return list
}

// PlaceholderAddr returns a placeholder address for a member whose address has been taken over by another member. The membership lists the
// placeholder until the member announces its new address.
func PlaceholderAddr(s raft.Server) string { return "moved-" + string(s.ID) + ":0" }

// IsPlaceholder reports whether the membership has a placeholder instead of the address of s.
func IsPlaceholder(s raft.Server) bool { return string(s.Address) == PlaceholderAddr(s) }

// CheckRootAddress returns an error if this is a data group, and group 0 does not list the node with the given ID at addr.
func (m *Members) CheckRootAddress(id, addr string) error {
	if m.Self.Group == 0 {
		return nil
	}
	if known, ok := m.RootAddress(id); !ok || known != addr {
		return fmt.Errorf("the leader does not know node %s as a member of the cluster at %s yet", id, addr)
	}
	return nil
}

// IsNewcomer reports whether this node has a new address that no leader has confirmed yet; see package fence.
func (m *Members) IsNewcomer() bool {
	id := m.Dir.Identity()
	return id.ClusterAddr != m.Self.Addr || len(id.Place.Tried) > 0
}

// WasRemoved reports whether this node is no longer a member.
func (m *Members) WasRemoved() bool { return m.removed.Load() }

// HasHadVote reports whether this node has been a voter at some time since it joined.
func (m *Members) HasHadVote() bool { return m.hadVote.Load() }

// IsSaving reports whether Save is still writing node.json.
func (m *Members) IsSaving() bool { return m.saving.Load() }
