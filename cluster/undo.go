package cluster

import (
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/redraftdb/redraft/cluster/datadir"
	"github.com/redraftdb/redraft/cluster/event"
	"github.com/redraftdb/redraft/cluster/internal/compaction"
	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/internal/raftstate"
	"github.com/redraftdb/redraft/cluster/internal/reporting"
	"github.com/redraftdb/redraft/cluster/internal/roster"
	"github.com/redraftdb/redraft/cluster/internal/undo"
	"github.com/redraftdb/redraft/cluster/proposal"
	"github.com/redraftdb/redraft/cluster/storage"
)

// This file connects a node to package undo, which keeps what is needed to go back to just before a flush.

type (
	// UndoLimits say how long a node keeps the files needed to undo a flush, and what share of the disk they may take.
	UndoLimits = undo.Limits
	// UndoStatus says how many flushes a node can undo, and how much space that takes.
	UndoStatus = undo.Status
)

// A FlushReporter is a Machine in which some items destroy so much data that an operator may want to undo them. Such an item is called a
// flush.
type FlushReporter interface {
	// LastFlush is called after each Apply. It returns the position of the entry's first flush, and a description for the log, which is
	// also stored as JSON. The description is nil if the entry had no flush.
	LastFlush() (item int, flush fmt.Stringer)
}

// groupUndo records the flushes of a group, and tells other processes which of its entries are applied.
type groupUndo struct {
	*undo.Recorder
	store     *undo.Store // of the node
	publisher undo.Publisher
	flushes   FlushReporter // nil if the Machine does not report flushes

	self       protocol.Self
	state      *raftstate.State
	members    *roster.Members
	peers      *roster.Peers
	progress   *raftstate.Progress
	leaderTime *raftstate.LeaderTime
	dir        *datadir.Dir
	reporter   *reporting.Reporter
	space      *compaction.SpaceMonitor
	log        *slog.Logger
	appliedLog *appliedLog

	lastTick time.Time
}

// checkSpace returns an error if the disk has no space for copies of entries.
func (u *groupUndo) checkSpace() error {
	if u.space.IsShortNow() {
		return errors.New("the disk is short of space")
	}
	return nil
}

// applied is called by the applier after each entry with items.
func (u *groupUndo) applied(index uint64, timestamp int64) {
	if u.flushes == nil {
		return
	}
	item, flush := u.flushes.LastFlush()
	if flush == nil {
		return
	}
	details, _ := json.Marshal(flush) // ignore the error: the flush can be undone without the details
	u.Add(undo.Flush{Index: index, Item: item, Time: timestamp, Details: details})
	if !u.reporter.IsReplayed(index) {
		at := time.UnixMilli(timestamp).UTC().Format("2006-01-02T15:04:05.000Z")
		u.log.Info(fmt.Sprintf("%v was applied in entry %d%s, at %s", flush, index, event.Of(u.self.Group), at), event.Flush.Attr())
	}
}

// snapshotCompleted is called before older snapshots and entries are removed. It waits until the files needed to undo a flush have been
// hard-linked. With BoltDB it does not wait, because the entries have to be copied, which would hold up the truncation of the log.
func (u *groupUndo) snapshotCompleted() {
	if u.dir.Identity().LogStore != storage.BoltDB {
		u.Sync()
	}
}

// tick is called by the compaction.SpaceMonitor, at least once per compaction.SpaceInterval.
func (u *groupUndo) tick(now time.Time, diskSize int64) {
	if now.Sub(u.lastTick) < compaction.SpaceInterval/4 {
		return
	}
	u.lastTick = now
	u.publish()
	if u.self.Group == 0 {
		u.store.Trim(diskSize)
	}
}

func (u *groupUndo) publish() {
	current := u.currentAt() // read before Range, so that last covers everything applied by then
	first, last := u.appliedLog.Range()
	u.publisher.Publish(undo.Applied{Cluster: u.dir.Identity().ClusterID, Group: u.self.Group, First: first, Last: last,
		Skipped: u.appliedLog.Skipped()}, current)
}

// currentAt returns a log time as of which this node is up to date: it has applied everything that the leader had applied by then. It
// returns zero if this node lags.
func (u *groupUndo) currentAt() time.Time {
	if l := u.state.Leadership(); l != nil && l.Term() != 0 {
		return u.confirmedAt(l)
	}
	if p := u.leaderTime.LastPosition(); p != nil && p.Applied <= u.progress.Index() {
		return time.UnixMilli(p.Timestamp)
	}
	return time.Time{}
}

// confirmedAt returns the latest log time at which a majority of the voters was still in l's term, or zero. The check is needed because a
// leader that was paused or cut off may not know that it has a successor.
func (u *groupUndo) confirmedAt(l *proposal.Leadership) time.Time {
	voters := u.members.Voters()
	now := time.UnixMilli(l.Now())
	var ages []time.Duration
	for _, v := range voters {
		if v.ID == u.self.RaftID() {
			ages = append(ages, 0)
		} else if s, ok := u.peers.Last(string(v.ID)); ok && s.Term == l.Term() {
			ages = append(ages, time.Since(s.RequestedAt))
		}
	}
	slices.Sort(ages)
	if len(ages) > len(voters)/2 {
		return now.Add(-ages[len(voters)/2])
	}
	return time.Time{}
}

// close is called when the group's goroutines have ended, before its stores are closed.
func (u *groupUndo) close() {
	u.Sync()
	u.publish()
}
