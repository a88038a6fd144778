package cluster

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/redraftdb/redraft/cluster/event"
	"github.com/redraftdb/redraft/cluster/internal/undo"
	"github.com/redraftdb/redraft/cluster/proposal"
	"github.com/redraftdb/redraft/cluster/storage"
)

// This file connects a node to package undo, which keeps what is needed to go back to just before a flush.

type (
	// UndoLimits say for how long a node keeps what undoes a flush, and in which share of the disk.
	UndoLimits = undo.Limits
	// UndoStatus says how many flushes a node can undo, and how much space that takes.
	UndoStatus = undo.Status
)

// A FlushReporter is a Machine with items that destroy so much that an operator may want to undo them. Such an item is called a flush.
type FlushReporter interface {
	// LastFlush is called after each Apply. It returns the position of the entry's first flush, and a description for the log, which is
	// also stored as JSON. That is nil if the entry had no flush.
	LastFlush() (item int, flush fmt.Stringer)
}

// UndoStatus says what this node keeps to undo flushes. It does not wait.
func (n *Node) UndoStatus() UndoStatus { return n.undo.Status() }

// openUndo opens the node's files for undo. It removes them if the stores may need their space to open.
func openUndo(n *Node) *undo.Store {
	o := undo.Options{Disk: n.options.Disk, DataDir: n.dir.Path(), Limits: n.options.UndoLimits, Now: n.options.WallClock, Log: n.log}
	if o.Limits == nil {
		o.Limits = func() UndoLimits { return UndoLimits{} }
	}
	store := undo.Open(o)
	store.Release(func() bool {
		free, total, err := n.options.Disk.Space(n.dir.Path())
		return err == nil && total > 0 && free < 2*n.firstSegment()
	})
	return store
}

// groupUndo records the flushes of a group, and tells other processes which of its entries are applied.
type groupUndo struct {
	*undo.Recorder
	group     *group
	reporter  FlushReporter // nil if the Machine is none
	publisher undo.Publisher
	lastTick  time.Time
}

func newGroupUndo(g *group) *groupUndo {
	u := &groupUndo{group: g, publisher: undo.Publisher{Disk: g.options.Disk, Dir: g.dir.Stores()}}
	u.reporter, _ = g.machine.(FlushReporter)
	u.Recorder = g.node.undo.NewRecorder(undo.Group{
		Cluster: g.dir.Identity().ClusterID,
		Number:  g.number,
		Stores:  g.dir.Stores(),
		Skipped: g.machine.Skipped,
		Preserve: func(dir string, first, last uint64) error {
			return g.stores.Log.Preserve(dir, first, last, u.checkSpace)
		},
	})
	return u
}

// checkSpace returns an error if the disk has no space for copies of entries.
func (u *groupUndo) checkSpace() error {
	if u.group.space.isShortNow() {
		return errors.New("the disk is short of space")
	}
	return nil
}

// applied is called by the applier after each entry with items.
func (u *groupUndo) applied(index uint64, timestamp int64) {
	if u.reporter == nil {
		return
	}
	item, flush := u.reporter.LastFlush()
	if flush == nil {
		return
	}
	details, _ := json.Marshal(flush) // the flush can be undone without them
	u.Add(undo.Flush{Index: index, Item: item, Time: timestamp, Details: details})
	if g := u.group; index > g.reporter.startIndex {
		at := time.UnixMilli(timestamp).UTC().Format("2006-01-02T15:04:05.000Z")
		g.log.Info(fmt.Sprintf("%v was applied in entry %d%s, at %s", flush, index, event.Of(g.number), at), event.Flush.Attr())
	}
}

// snapshotCompleted is called before older snapshots and entries are removed. It waits until they are linked. It does not wait for copies,
// which would hold up the truncation of the log.
func (u *groupUndo) snapshotCompleted() {
	if u.group.dir.Identity().LogStore != storage.BoltDB {
		u.Sync()
	}
}

// tick is called by the spaceMonitor, at least once in spaceInterval. disk is the size of the disk.
func (u *groupUndo) tick(now time.Time, disk int64) {
	if now.Sub(u.lastTick) < spaceInterval/4 {
		return
	}
	u.lastTick = now
	u.publish()
	if u.group.number == 0 {
		u.group.node.undo.Trim(disk)
	}
}

func (u *groupUndo) publish() {
	g := u.group
	current := u.currentAt() // first, so that last is no older
	first, last := appliedLog{g}.Range()
	u.publisher.Publish(undo.Applied{Cluster: g.dir.Identity().ClusterID, Group: g.number, First: first, Last: last,
		Skipped: g.machine.Skipped()}, current)
}

// currentAt returns a time in the log at which the leader had applied no more than this node has now. It returns zero if this node lags.
func (u *groupUndo) currentAt() time.Time {
	g := u.group
	if l := g.state.Leadership(); l != nil && l.Term() != 0 {
		return u.confirmedAt(l)
	}
	if p := g.leaderTime.LastPosition(); p != nil && p.Applied <= g.progress.Index() {
		return time.UnixMilli(p.Timestamp)
	}
	return time.Time{}
}

// confirmedAt returns the last time in the log at which a majority of the voters was in the term of l, or zero. A leader that was paused or
// cut off may not know of its successor.
func (u *groupUndo) confirmedAt(l *proposal.Leadership) time.Time {
	g := u.group
	voters, now := g.members.voters(), time.UnixMilli(l.Now())
	var ages []time.Duration
	for _, v := range voters {
		if v.ID == g.node.raftID() {
			ages = append(ages, 0)
		} else if s, ok := g.peers.last(string(v.ID)); ok && s.Term == l.Term() {
			ages = append(ages, time.Since(s.requestedAt))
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
	if !u.group.transport.Silenced() { // otherwise the disk may hang
		u.Sync()
		u.publish()
	}
}
