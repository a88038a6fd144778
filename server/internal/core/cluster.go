package core

import (
	"context"
	"io"
	"net"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server/controller"
	"github.com/redraftdb/redraft/server/topology"
)

// Cluster is the part of the replicated log that the server needs. Groups are numbered from 0. An error's methods tell what happened to the
// request:
//
//   - NotLeader() (addr string): this node does not lead the group and nothing was proposed; addr is the leader's cluster address, or
//     empty if no leader is known
//   - QueueFull() bool: nothing was proposed, because the queue is full or leadership is being transferred
//   - DisksFull() bool: nothing was proposed, because the disks of the nodes have no space for it
//   - TooLarge() bool: nothing was proposed, because an item is longer than an entry may be
//   - Unknown() bool: the items may have been applied, or may be applied later
//
// If an error from Propose or Forward has none of these methods, the outcome counts as unknown.
type Cluster interface {
	// Leads reports whether this node leads the group, as far as it knows. It is called with every batch of commands and must be cheap. A
	// wrong result only causes a detour.
	Leads(group int) bool
	// Removed reports whether this node was removed from the group, as far as it knows.
	Removed(group int) bool
	// Propose proposes items as part of one log entry, and returns when this node has applied them, in order. sinks[i], if not nil, is the
	// reply.Sink for the reply to item i; sinks may be shorter than items. An entry is written even if there are no items, which sets the
	// machine's clock to the leader's. If the outcome is unknown, the entry keeps items and sinks permanently; otherwise the caller may
	// reuse them.
	Propose(ctx context.Context, group int, items [][]byte, sinks []any) (index uint64, err error)
	// WaitLinearizable returns when a read of this node's machine is linearizable. If strict is set, the guarantee does not depend on
	// clocks. While there is no leader, it waits for one.
	WaitLinearizable(ctx context.Context, group int, strict bool) error
	// WaitApplied returns when this node has applied the entry at index.
	WaitApplied(ctx context.Context, group int, index uint64) error
	// WaitFresh returns when the state of this node is at most d old.
	WaitFresh(ctx context.Context, group int, d time.Duration) error
	// Forward sends a frame with itemCount items to Server.HandleForward on the leader, and returns the answer. sinks is empty, or has a
	// sink for each item. A nil answer without an error means that this node has applied the items and written the replies to sinks.
	// index then identifies the entry with the last item. No sink is used after Forward has returned.
	Forward(ctx context.Context, group int, frame []byte, itemCount int, sinks []any) (answer []byte, index uint64, err error)
	// ForwardTo is like Forward, but sends the frame to the node with the given id. This node need not have a copy of the group.
	ForwardTo(ctx context.Context, group int, id string, frame []byte) (answer []byte, err error)
	// DialSession opens a connection to Server.HandleSession on the node with the given id. ctx limits only the dial.
	DialSession(ctx context.Context, id string) (net.Conn, error)
	// AwaitRetry returns when a refused request is worth retrying. It is for requests that were refused because there was no leader, or
	// because the leader was temporarily not accepting any. attempts is how many times the request has been refused before. AwaitRetry
	// returns an error if ctx ends first.
	AwaitRetry(ctx context.Context, group, attempts int) error
	// LeaderChanged returns a channel that is closed when this node next learns of a new leader, or that there is none.
	LeaderChanged(group int) <-chan struct{}
	// RequestTransfer asks the leader of a term, which may be another node, to transfer the leadership to the voter with the given id.
	RequestTransfer(ctx context.Context, group int, term uint64, id string) error
	// Ask sends a request to Server.HandleAsk on the member with the given id, and returns its answer. If that node answered with an
	// error, the error has a method Refused() bool.
	Ask(ctx context.Context, group int, id string, request []byte) ([]byte, error)
	// ClockLag returns how many ms the machine's clock is behind the present time in the log.
	// It is called under the machine's lock, and must not wait.
	ClockLag(group int) int64
	// ReplicationBytes returns the bytes of entries, snapshots and heartbeats that this node has received and sent. It is cheap.
	ReplicationBytes() (received, sent int64)
	// KeepLog sets roughly how many bytes of the log are kept after a snapshot, for nodes that come back.
	KeepLog(bytes int64)
	// LimitLog sets the approximate maximum size of the log on this node's disk, in bytes; 0 means no separate limit.
	LimitLog(bytes int64)
	// DisksFull reports whether this node leads the group and the disks are too full for writes that need space. It is called for every
	// such write and must be cheap.
	DisksFull(group int) bool
	// Disk returns how much space the group has on this node's disk.
	Disk(group int) DiskStatus
	// LogBytes returns the size of the group's log on this node's disk.
	LogBytes(group int) int64
	// Status returns what this node knows of itself and the group. Members returns the nodes of the group.
	Status(group int) Status
	Members(group int) []Member
	// AskMembers updates what a follower knows of the other nodes. It returns when all have answered, or ctx ends. The leader asks them all
	// the time, so on the leader it does nothing.
	AskMembers(ctx context.Context, group int)
	// Links returns the connections for requests between this node and the others, oldest first.
	Links() []topology.Link
	// BetweenSnapshots calls f while no snapshot is being taken or installed, so that f can take a view of the machine. Snapshots
	// wait for f. paced wraps a writer, so that it pauses while clients write.
	BetweenSnapshots(ctx context.Context, group int, f func(paced func(io.Writer) io.Writer) error) error
	// OpenSnapshot opens a snapshot with everything that this node applied before the call, and returns its size in bytes.
	OpenSnapshot(ctx context.Context, group int) (io.ReadCloser, int64, error)
	// The following methods administer a group. Except for TakeSnapshot, they work only on its leader.
	AddMember(ctx context.Context, group int, id, addr string) error
	RemoveMember(ctx context.Context, group int, id string) error
	Promote(ctx context.Context, group int, id string) error
	Demote(ctx context.Context, group int, id string) error
	TransferLeadership(ctx context.Context, group int, id string) error
	TakeSnapshot(ctx context.Context, group int) error
	// OpenGroup starts this node's copy of a data group, and returns once its Raft is running. It resumes from the group's directory,
	// creates the group, or joins it. DropGroup stops a copy if it is open, and deletes its directory. StoredGroups returns the data groups
	// that have a directory.
	OpenGroup(ctx context.Context, o controller.GroupOptions) error
	DropGroup(group int) error
	StoredGroups() []int
	// SetGroupAside is like DropGroup, but keeps the directory under another name. ReadKeptCopy describes such a directory. Unless m is
	// nil, it also applies everything that can be read from the directory to m.
	SetGroupAside(group int) error
	ReadKeptCopy(ctx context.Context, group int, m *fsm.Machine) (KeptCopy, error)
}

// A KeptCopy is the directory of a data group that was set aside.
type KeptCopy struct {
	Path       string // empty if there is none
	Term, Last uint64 // term and index of the last readable entry
}

// Status is a node's view of one group.
type Status struct {
	NodeID      string
	ClusterID   string
	Incarnation uint64 // a number that is new at each start of the node
	Joined      bool   // the node is a member, and has caught up since its start; see Server.Ready
	Voter       bool
	Demoted     bool   // the node was demoted, and does not ask to become a voter again
	State       string // leader, follower, candidate, or shutdown
	LeaderID    string // empty if none is known
	Term        uint64
	FirstIndex  uint64 // first index in the log
	LastIndex   uint64
	LastTerm    uint64 // term of the entry at LastIndex
	Commit      uint64
	Applied     uint64
	Contact     time.Duration // time since the last message from the leader; negative if there was none

	// The newest snapshot on disk; zero if there is none.
	SnapshotIndex uint64
	SnapshotBytes int64
	LastSnapshot  time.Time

	// The snapshots that this node has taken since it started, on request or automatically.
	SnapshotBegan    time.Time     // start of the snapshot in progress; zero if there is none
	SnapshotFailed   bool          // the last attempt failed
	SnapshotFailures uint64        // attempts that have failed since the last one that succeeded
	SnapshotTook     time.Duration // duration of the last attempt; negative if there was none
	Snapshots        uint64

	// What has been applied since the last snapshot. The bytes are the size of the entries in the log.
	SinceEntries uint64
	SinceBytes   int64
	// ClockOffset is how far this node's wall clock is ahead of the other members' clocks. LogClockOffset is how far the timestamps of
	// entries are ahead of the time on which the members agree, in the groups that this node leads. WrongClocks names the members whose
	// clocks are far from the others. These fields are set only for group 0.
	ClockOffset, LogClockOffset time.Duration
	WrongClocks                 string
}

// DiskStatus is how much space a group has on this node's disk, in bytes.
type DiskStatus struct {
	Free     int64    // in the file system
	Reserved int64    // the share of Free that is reserved for the next snapshot and the log
	MaxLog   int64    // approximate size that the log may reach
	Short    []string // IDs of the nodes that have no space for writes, as far as this one knows
}

// A Member is a node of a group's configuration.
type Member struct {
	ID      string
	Addr    string // address for connections from other nodes
	Voter   bool
	Leader  bool
	Known   bool          // this node knows the member's status, so the following fields are set
	Applied uint64        // last entry that it has reported as applied
	Last    uint64        // last entry that it has reported as on disk
	Contact time.Duration // time since its last response
	Ahead   int64         // how many entries it was ahead of this node in applying, as of that response; negative if behind
	// SentinelPort is the sentinel-port of another member; 0 if it has none, or has not reported it yet.
	SentinelPort int
	// Silent is set if this node leads, and the member has not answered for the heartbeat timeout.
	Silent bool
	// Down is set whenever Silent is set. On a follower, and just after an election, it is set if the last request for the member's status
	// has failed.
	Down bool
}

// An EntryAsker is a Cluster that can find out which members have an entry without waiting for the once-per-second poll.
type EntryAsker interface {
	// AskForEntry updates Member.Last of the members that are not known to have the entry at index. It does not block.
	AskForEntry(group int, index uint64)
}

// A CommitAnnouncer is a Cluster whose leaders can tell their followers of commits without the usual delay.
type CommitAnnouncer interface {
	// AnnounceCommits does that in a group that this node leads. It does not block.
	AnnounceCommits(group int)
}

// A Poller is a Cluster that can ask the members of any group about their state, even if this node has no copy of the group. In both
// methods, ids are the nodes to ask, beginning with the likely leader.
type Poller interface {
	// FindLeader returns the ID and the term of a node that claims to lead a group. id is empty if no node does.
	FindLeader(ctx context.Context, group int, ids []string) (id string, term uint64)
	// CheckWithout returns nil as soon as a majority of a group's voters, not counting the node with the given id, proves to be up and
	// caught up. Otherwise it returns the reason when ctx ends. If the error has a method Summary() string, the summary does not name any
	// node.
	CheckWithout(ctx context.Context, group int, ids []string, id string) error
}

// A DataLimiter is a Cluster whose members tell the leader how much memory they have for the data.
type DataLimiter interface {
	// DataLimit returns the smallest memory limit among the other members of a group that this node leads, and the member with it. It
	// returns 0 if there is no limit.
	DataLimit(group int) (bytes int64, member string)
}

// A MoveReporter is a Cluster whose nodes can move to other addresses.
type MoveReporter interface {
	// Moving reports whether this node has a new address, which no leader of a group has confirmed yet.
	Moving(group int) bool
}

// A SlowAsker is a Cluster that can send requests whose answers may be large or slow.
type SlowAsker interface {
	// AskSlow is like Cluster.Ask in group 0.
	AskSlow(ctx context.Context, id string, request []byte) ([]byte, error)
}
