package node

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/cluster"
	"github.com/redraftdb/redraft/cluster/link"
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server"
	"github.com/redraftdb/redraft/server/controller"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/node/internal/joining"
	"github.com/redraftdb/redraft/server/topology"
)

// member adapts cluster.Node to server.Cluster. Most methods have the right form already.
type member struct {
	*cluster.Node
	incarnation uint64
	caughtUp    atomic.Bool
	wait        *joining.Wait
}

var (
	_ server.Cluster    = (*member)(nil)
	_ server.Poller     = (*member)(nil)
	_ core.SlowAsker    = (*member)(nil)
	_ core.DataLimiter  = (*member)(nil)
	_ core.MoveReporter = (*member)(nil)

	_ cluster.FlushReporter = (*fsm.Machine)(nil)
)

func newMember(n *cluster.Node, wait *joining.Wait) *member {
	var b [8]byte
	_, _ = rand.Read(b[:]) // never fails
	return &member{Node: n, incarnation: binary.BigEndian.Uint64(b[:]), wait: wait}
}

// Moving implements core.MoveReporter.
func (m *member) Moving(group int) bool { return m.Node.Status(group).Moving }

// randomHex returns n random bytes in hexadecimal.
func randomHex(n int) string {
	b := make([]byte, n)
	_, _ = rand.Read(b) // never fails
	return hex.EncodeToString(b)
}

const (
	catchUpPause   = 10 * time.Millisecond // between two attempts of catchUp
	catchUpTimeout = 10 * time.Second      // of an attempt; also the least time between two log messages
	catchUpWarning = time.Minute           // between two warnings that there is no leader
)

// catchUp waits until this node has applied everything that the cluster had acknowledged before the call. It needs a leader, so
// it may have to wait for other nodes to start. It returns an error only if ctx ends.
func (m *member) catchUp(ctx context.Context, log *slog.Logger) error {
	nextLine := time.Now().Add(catchUpTimeout)
	for {
		attempt, cancel := context.WithTimeout(ctx, catchUpTimeout)
		err := m.WaitLinearizable(attempt, 0, false)
		cancel()
		if err == nil {
			return nil
		}
		if time.Now().After(nextLine) && ctx.Err() == nil {
			nextLine = time.Now().Add(m.logCatchUp(log, err))
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(catchUpPause):
		}
	}
}

// logCatchUp logs why the node has not caught up yet, and returns the time until the next such line.
func (m *member) logCatchUp(log *slog.Logger, err error) time.Duration {
	const text = "still catching up with the cluster; until then clients only get stale reads"
	if s := m.Node.Status(0); s.LeaderID != "" {
		if !errors.Is(err, context.DeadlineExceeded) { // a timeout explains nothing
			log = log.With("reason", err)
		}
		log.Info(text, "applied", s.Applied, "last_entry", s.Last)
		return catchUpTimeout
	}
	log.Warn(text+". There is no leader: check that a majority of the voters runs and can reach this node", "error", err)
	return catchUpWarning
}

// OpenGroup implements server.Cluster.
func (m *member) OpenGroup(ctx context.Context, o controller.GroupOptions) error {
	return m.Node.OpenGroup(ctx, cluster.GroupOptions{Number: o.Number, Create: o.Create, Members: o.Members, Admit: o.Admit,
		Machine: o.Machine, DataBytes: o.Machine.Used, NeedsSpace: o.Machine.NeedsSpace, InitialItems: o.InitialItems})
}

// ReadKeptCopy implements server.Cluster.
func (m *member) ReadKeptCopy(ctx context.Context, group int, into *fsm.Machine) (server.KeptCopy, error) {
	var machine cluster.Machine
	if into != nil {
		machine = into
	}
	kept, err := m.Node.ReadKeptCopy(ctx, group, machine)
	return server.KeptCopy(kept), err
}

// Ask implements server.Cluster.
func (m *member) Ask(ctx context.Context, group int, id string, request []byte) ([]byte, error) {
	answer, err := m.Node.Ask(ctx, group, id, request)
	if errors.Is(err, link.ErrRemote) {
		err = refusedError{err}
	}
	return answer, err
}

// A refusedError is an error with which another node has answered.
type refusedError struct{ error }

func (e refusedError) Unwrap() error { return e.error }
func (refusedError) Refused() bool   { return true }

// Disk implements server.Cluster.
func (m *member) Disk(group int) server.DiskStatus {
	d := m.Node.Disk(group)
	return server.DiskStatus{Free: d.Free, Reserved: d.Reserved, MaxLog: d.MaxLog, Short: d.Short}
}

// Links implements server.Cluster.
func (m *member) Links() (links []topology.Link) {
	for _, c := range m.Connections() {
		links = append(links, topology.Link(c))
	}
	return links
}

// Status implements server.Cluster.
func (m *member) Status(group int) server.Status {
	s := m.Node.Status(group)
	return server.Status{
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

// Members implements server.Cluster. It combines the members of a group with their last status reports.
func (m *member) Members(group int) []server.Member {
	s := m.Node.Status(group)
	reports := map[string]cluster.Peer{}
	for _, p := range s.Peers {
		reports[p.ID] = p
	}
	var list []server.Member
	for _, one := range m.Node.Members(group) {
		p := reports[one.ID]
		entry := server.Member{ID: one.ID, Addr: one.Addr, Voter: one.Voter, Leader: one.ID == s.LeaderID,
			Known: p.Known, Applied: p.Applied, Last: p.Last, Contact: p.Age, Silent: p.Silent, Down: p.Down,
			SentinelPort: p.SentinelPort, Ahead: p.Ahead}
		if one.ID == s.NodeID {
			entry.Known, entry.Applied, entry.Last = true, s.Applied, s.Last
		}
		list = append(list, entry)
	}
	return list
}

// NewSubmission implements core.Submitter.
func (m *member) NewSubmission(ready func()) core.Submission { return m.Node.NewSubmission(ready) }
