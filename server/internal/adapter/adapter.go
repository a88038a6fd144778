// Package adapter lets a server use a cluster.Node as its core.Cluster.
//
// The packages cluster and server do not import each other, so each has its own types for a status, a member and so on. Member converts
// them. Package node uses Member to connect a server to its cluster, and so do the tests of package server.
package adapter

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"encoding/json"
	"errors"
	"slices"
	"sync/atomic"

	"github.com/redraftdb/redraft/cluster"
	"github.com/redraftdb/redraft/cluster/link"
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server/controller"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/topology"
)

// Member adapts cluster.Node to core.Cluster. Most methods already have the right signature.
type Member struct {
	*cluster.Node
	incarnation uint64
	caughtUp    atomic.Bool
}

var (
	_ core.Cluster      = (*Member)(nil)
	_ core.Timekeeper   = (*Member)(nil)
	_ core.Poller       = (*Member)(nil)
	_ core.SlowAsker    = (*Member)(nil)
	_ core.DataLimiter  = (*Member)(nil)
	_ core.MoveReporter = (*Member)(nil)
	_ core.FlushKeeper  = (*Member)(nil)

	_ core.CommitAnnouncer = (*Member)(nil)

	_ cluster.FlushReporter = (*fsm.Machine)(nil)
)

// New returns the Member for a node, with a new incarnation. The node has not caught up yet.
func New(n *cluster.Node) *Member {
	var b [8]byte
	_, _ = rand.Read(b[:]) // never fails
	return &Member{Node: n, incarnation: binary.BigEndian.Uint64(b[:])}
}

// SetCaughtUp records that the node has applied everything that the cluster had acknowledged when the node started. From then on, Status
// reports that it has joined.
func (m *Member) SetCaughtUp() { m.caughtUp.Store(true) }

// Moving implements core.MoveReporter.
func (m *Member) Moving(group int) bool { return m.Node.Status(group).Moving }

// OpenGroup implements core.Cluster.
func (m *Member) OpenGroup(ctx context.Context, o controller.GroupOptions) error {
	return m.Node.OpenGroup(ctx, cluster.GroupOptions{Number: o.Number, Create: o.Create, Members: o.Members, Admit: o.Admit,
		Machine: o.Machine, DataBytes: o.Machine.SnapshotBytes, NeedsSpace: o.Machine.NeedsSpace, InitialItems: o.InitialItems})
}

// ReadKeptCopy implements core.Cluster.
func (m *Member) ReadKeptCopy(ctx context.Context, group int, into *fsm.Machine) (core.KeptCopy, error) {
	var machine cluster.Machine
	if into != nil {
		machine = into
	}
	kept, err := m.Node.ReadKeptCopy(ctx, group, machine)
	return core.KeptCopy(kept), err
}

// Ask implements core.Cluster.
func (m *Member) Ask(ctx context.Context, group int, id string, request []byte) ([]byte, error) {
	answer, err := m.Node.Ask(ctx, group, id, request)
	if errors.Is(err, link.ErrRemote) {
		err = refusedError{err}
	}
	return answer, err
}

// A refusedError is an error that another node sent as its answer.
type refusedError struct{ error }

func (e refusedError) Unwrap() error { return e.error }
func (refusedError) Refused() bool   { return true }

// Disk implements core.Cluster.
func (m *Member) Disk(group int) core.DiskStatus {
	d := m.Node.Disk(group)
	return core.DiskStatus{Free: d.Free, Reserved: d.Reserved, MaxLog: d.MaxLog, Short: d.Short}
}

// KeptFlushes implements core.FlushKeeper. It leaves out the files of an earlier cluster that used the same directory.
func (m *Member) KeptFlushes() (kept []core.KeptFlush) {
	const enough = 1000
	for _, h := range slices.Backward(m.UndoHistories()) {
		if h.Cluster != m.ClusterID() || len(kept) >= enough {
			continue
		}
		for _, f := range h.Flushes {
			k := core.KeptFlush{Group: h.Group, Index: f.Index, Time: f.Time}
			if json.Unmarshal(f.Details, &k.Flush) == nil {
				kept = append(kept, k)
			}
		}
	}
	return kept
}

// Links implements core.Cluster.
func (m *Member) Links() (links []topology.Link) {
	for _, c := range m.Connections() {
		links = append(links, topology.Link(c))
	}
	return links
}

// Status implements core.Cluster.
func (m *Member) Status(group int) core.Status {
	s := m.Node.Status(group)
	return core.Status{
		NodeID:           s.NodeID,
		ClusterID:        s.ClusterID,
		Incarnation:      m.incarnation,
		Joined:           m.caughtUp.Load() && !s.Removed,
		Voter:            s.Voter,
		Demoted:          m.caughtUp.Load() && !s.Voter && !s.Joining && !s.Replica && !s.Removed,
		State:            s.Role,
		LeaderID:         s.LeaderID,
		Term:             s.Term,
		FirstIndex:       s.First,
		LastIndex:        s.Last,
		LastTerm:         s.LastTerm,
		Commit:           s.Commit,
		Applied:          s.Applied,
		Contact:          s.Contact,
		SnapshotIndex:    s.Snapshot,
		SnapshotBytes:    s.SnapshotBytes,
		LastSnapshot:     s.SnapshotAt,
		SnapshotBegan:    s.SnapshotBegan,
		SnapshotFailed:   s.SnapshotFailed,
		SnapshotFailures: s.SnapshotFailures,
		SnapshotTook:     s.SnapshotTook,
		Snapshots:        s.Snapshots,
		SinceEntries:     s.SinceEntries,
		SinceBytes:       s.SinceBytes,
		ClockOffset:      s.Clocks.Offset,
		LogClockOffset:   s.Clocks.LogOffset,
		WrongClocks:      s.Clocks.Wrong,
	}
}

// Members implements core.Cluster. It combines the members of a group with their last status reports.
func (m *Member) Members(group int) []core.Member {
	s := m.Node.Status(group)
	reports := map[string]cluster.Peer{}
	for _, p := range s.Peers {
		reports[p.ID] = p
	}
	var list []core.Member
	for _, member := range m.Node.Members(group) {
		p := reports[member.ID]
		merged := core.Member{ID: member.ID, Addr: member.Addr, Voter: member.Voter, Leader: member.ID == s.LeaderID,
			Known: p.Known, Applied: p.Applied, Last: p.Last, Contact: p.Age, Silent: p.Silent, Down: p.Down,
			SentinelPort: p.SentinelPort, Ahead: p.Ahead}
		if member.ID == s.NodeID {
			merged.Known = true
			merged.Applied = s.Applied
			merged.Last = s.Last
		}
		list = append(list, merged)
	}
	return list
}

// NewSubmission implements core.Submitter.
func (m *Member) NewSubmission(ready func()) core.Submission { return m.Node.NewSubmission(ready) }
