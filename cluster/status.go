package cluster

import (
	"context"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/link"
)

// Status describes a group, as one node sees it.
type Status struct {
	// NodeID, ClusterID and Addr name this node and its cluster.
	NodeID, ClusterID, Addr string
	// Role is "leader", "follower", "candidate" or "shutdown".
	Role string
	// Voter says that this node has a vote, and Removed that it is no longer a member.
	Voter, Removed bool
	// Joining says that this node is new, and has not become a voter yet. It stays false after a demotion, so a demoted node does not ask
	// to become a voter again.
	Joining bool
	// Moving says that this node has a new address, which no leader of the group has confirmed yet.
	Moving bool
	// Replica says that this node was started with Options.Replica. It is set only for group 0.
	Replica bool
	// Term is this node's current term.
	Term uint64
	// LeaderChanges is the number of terms in which this node has seen a leader since it started.
	LeaderChanges uint64
	// Ready says that this node leads and has applied an entry of its term.
	Ready bool
	// LeaderID, LeaderAddr and LeaderClient are the id of the leader, its cluster address, and its address for clients. They are
	// empty if they are not known.
	LeaderID, LeaderAddr, LeaderClient string
	// Last is the last index of the log, Commit the last one that is known to be committed, and Applied the last one that the
	// Machine has applied.
	Last, Commit, Applied uint64
	// LastTerm is the term of the entry at Last. Of two logs, the one with the higher LastTerm is newer, whatever their lengths.
	LastTerm uint64
	// First is the first index of the log. Earlier entries exist only in the snapshot.
	First uint64
	// Snapshot is the index of the newest snapshot on disk, or 0 if there is none. SnapshotBytes is its size, and SnapshotAt is when it was
	// completed. The snapshot may have been taken here or sent by a leader.
	Snapshot      uint64
	SnapshotBytes int64
	SnapshotAt    time.Time
	// SnapshotBegan is when the current snapshot was started, or zero if no snapshot is in progress.
	SnapshotBegan time.Time
	// SnapshotFailed says whether the last attempt to take a snapshot failed. SnapshotTook is how long that attempt took, or -1 if there
	// has been no attempt since the start.
	SnapshotFailed bool
	SnapshotTook   time.Duration
	// SnapshotFailures is how many attempts have failed since the last one that succeeded.
	SnapshotFailures uint64
	// Snapshots is the number of snapshots that this node has taken since it started.
	Snapshots uint64
	// SinceEntries and SinceBytes say how much was applied since the last snapshot.
	SinceEntries uint64
	SinceBytes   int64
	// QueueBytes is the size of the proposals that wait to be sent.
	QueueBytes int
	// Contact is how long ago this node heard from the leader: 0 on the leader itself, and -1 for never.
	Contact time.Duration
	// Peers are the other members, in the order of the membership.
	Peers []Peer
	// Clocks applies to the whole node. It is set only for group 0.
	Clocks Clocks
}

// Peer is another member, according to its last status. The leader requests the status of each member every second.
type Peer struct {
	Member
	// Client is its address for clients.
	Client string
	// SentinelPort is its Options.SentinelPort.
	SentinelPort int
	// Replica says that it was started with Options.Replica, and must not be promoted. It is set only for group 0, and only if Known is
	// true.
	Replica bool
	// Known says whether there is a status, and Age how long ago it was requested.
	Known bool
	Age   time.Duration
	// Silent is set if this node leads, and the member has not answered for Options.HeartbeatTimeout.
	Silent bool
	// Down equals Silent if this node leads and the member has answered since the election. In all other cases, Down is also set if the
	// last request for the member's status has failed.
	Down bool
	// Last is the last index of its log, and Applied the last one that its Machine had applied.
	Last, Applied uint64
	// Ahead is how many entries the member was ahead of this node when it sent its status; negative if it was behind. If the status is
	// overdue, Applied is compared with this node's current index, so a silent member appears to fall behind.
	Ahead int64
}

// Status returns the status of a group. The fields are read one after the other, so they may be slightly inconsistent with each other.
func (n *Node) Status(number int) Status {
	g, err := n.group(number)
	if err != nil {
		return Status{NodeID: n.id, ClusterID: n.ClusterID(), Addr: n.addr, Contact: -1}
	}
	s := Status{
		NodeID:        n.id,
		ClusterID:     n.ClusterID(),
		Addr:          n.addr,
		Role:          roleName(g.state.Raft().State()),
		Replica:       g.options.Replica,
		Joining:       g.dir.Identity().Joining,
		Moving:        g.members.IsNewcomer(),
		Removed:       g.members.WasRemoved(),
		Term:          g.state.Raft().CurrentTerm(),
		LeaderChanges: g.reporter.LeaderChanges(),
		Commit:        g.state.Raft().CommitIndex(),
		Applied:       g.progress.Index(),
		QueueBytes:    g.proposer.QueuedBytes(),
	}
	s.SinceEntries, s.SinceBytes = g.snapshotter.SinceLast()
	s.Last, s.LastTerm = g.stores.LastEntry(g.state.Raft())
	s.LeaderAddr, s.LeaderID = g.state.Leader()
	s.First, _ = g.stores.Log.FirstIndex()
	g.fillSnapshotStatus(&s)
	if l := g.state.Leadership(); l != nil {
		s.Ready = l.Term() == s.Term && g.state.Raft().State() == raft.Leader
	}
	s.Contact = g.state.SinceLeaderContact()
	g.fillPeerStatus(&s)
	if g.clockMonitor != nil {
		s.Clocks = Clocks(g.clockMonitor.LastResult())
	}
	return s
}

// Removed reports whether this node was removed from a group. It is very cheap.
func (n *Node) Removed(number int) bool {
	g, err := n.group(number)
	return err == nil && g.members.WasRemoved()
}

// AskMembers updates Status.Peers on a node that is not the leader. The leader updates them every second anyway. Members whose status is
// less than a second old are not asked. AskMembers returns when all the others have answered, or ctx ends.
func (n *Node) AskMembers(ctx context.Context, number int) {
	if g, err := n.group(number); err == nil && g.state.Leadership() == nil {
		g.peers.Ask(ctx)
	}
}

// AskForEntry updates Status.Peers for the members that are not known to have the entry at index, except those whose last request failed.
// It does not wait for their answers, and may be called often: at most one such request to each member is in flight.
func (n *Node) AskForEntry(number int, index uint64) {
	if g, err := n.group(number); err == nil {
		g.peers.AskForEntry(index)
	}
}

// fillSnapshotStatus sets the fields about snapshots.
func (g *group) fillSnapshotStatus(s *Status) {
	last := g.stores.Snapshots.Newest()
	s.Snapshot = last.Index
	s.SnapshotBytes = last.Size
	s.SnapshotAt = last.Completed
	s.SnapshotTook = -1
	attempts := g.snapshotter.Attempts()
	if attempts.Running > 0 {
		s.SnapshotBegan = attempts.Began
	}
	if attempts.Tried {
		s.SnapshotFailed = attempts.Failed
		s.SnapshotTook = attempts.Took
	}
	s.Snapshots = attempts.Count
	s.SnapshotFailures = attempts.Failures
}

// LogBytes returns the size of the files of a group's log. It may be more than the log holds, because some log stores create
// their files in advance.
func (n *Node) LogBytes(number int) int64 {
	g, err := n.group(number)
	if err != nil {
		return 0
	}
	return g.stores.Log.Size()
}

// fillPeerStatus sets the fields about the members.
func (g *group) fillPeerStatus(s *Status) {
	if s.LeaderID == s.NodeID {
		s.LeaderClient = g.options.ClientAddr
	}
	for _, server := range g.members.All() {
		voter := server.Suffrage == raft.Voter
		if string(server.ID) == s.NodeID {
			s.Voter = voter
			continue
		}
		p := Peer{ID: string(server.ID), Addr: string(server.Address), Voter: voter}
		p.Silent = g.isSilent(server.ID)
		p.Down = p.Silent || (g.peers.Failure(p.ID) != nil && !g.peers.Follows(server.ID))
		if last, ok := g.peers.Last(p.ID); ok {
			p.Known = true
			p.Age = time.Since(last.RequestedAt)
			p.Client = last.ClientAddr
			p.Last = last.LastIndex
			p.Applied = last.Applied
			p.SentinelPort = int(last.SentinelPort)
			p.Replica = last.IsReplica
			p.Ahead = last.AheadAfter(p.Age, s.Applied)
			if p.ID == s.LeaderID {
				s.LeaderClient = p.Client
			}
		}
		s.Peers = append(s.Peers, p)
	}
}

// isSilent computes Peer.Silent.
func (g *group) isSilent(id raft.ServerID) bool {
	l := g.state.Leadership()
	if l == nil {
		return false
	}
	last := g.transport.LastAnswer(id)
	if last.Before(l.ElectedAt()) {
		last = l.ElectedAt()
	}
	return time.Since(last) > g.options.HeartbeatTimeout
}

func roleName(s raft.RaftState) string {
	switch s {
	case raft.Leader:
		return "leader"
	case raft.Candidate:
		return "candidate"
	case raft.Follower:
		return "follower"
	default:
		return "shutdown"
	}
}

// ReplicationBytes returns the bytes of entries, snapshots, heartbeats and votes that this node has received and sent since its start.
func (n *Node) ReplicationBytes() (received, sent int64) { return n.link.StreamBytes() }

// Connections returns the connections for calls between this node and the others, oldest first.
func (n *Node) Connections() []link.Connection { return n.link.Connections() }

// Clocks says which clocks differ, as of this node's last comparison.
type Clocks struct {
	// Offset is how much this node's wall clock is ahead of the median of the other members' clocks; negative if it is behind.
	Offset time.Duration
	// LogOffset is how much the timestamps of entries are ahead of the time on which the members agree. It is the largest difference
	// among the groups that this node leads.
	LogOffset time.Duration
	// Wrong is a comma-separated list of the client addresses of the members whose clocks are more than a second from the median of the
	// others.
	Wrong string
}
