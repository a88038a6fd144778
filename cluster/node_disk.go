package cluster

import "github.com/redraftdb/redraft/cluster/internal/undo"

// defaultTrailingBytes is how many bytes of the log are kept before a snapshot's index, for followers that lag. KeepLog changes it.
const defaultTrailingBytes = 64 << 20

// KeepLog sets roughly how many bytes of each group's log are kept after a snapshot has covered them, so that returning nodes can catch up
// from the log. At least twice the size of the snapshot is kept. Less may be kept because of LimitLog, or if the disk is filling up.
func (n *Node) KeepLog(bytes int64) { n.trailing.Store(bytes) }

// DiskStatus says how much space a group has on this node's disk, in bytes.
type DiskStatus struct {
	// Free is the free space of the file system, and Reserved how much of that is reserved for the next snapshot and the log.
	Free, Reserved int64
	// Total is the size of the file system, or 0 if that is unknown.
	Total int64
	// MaxLog is about how large the log may get.
	MaxLog int64
	// Refuses reports whether this node is the leader and rejects writes that need space. Short lists the IDs of the voters that have no
	// space to spare. A leader lists all such voters that it knows of; any other node can list only itself.
	Refuses bool
	Short   []string
}

// Disk returns how much space a group had on this node's disk at the last measurement.
func (n *Node) Disk(number int) DiskStatus {
	g, err := n.group(number)
	if err != nil {
		return DiskStatus{}
	}
	u := g.space.LastUsage()
	status := DiskStatus{Free: u.Free, Reserved: u.Reserved(), Total: u.Total, MaxLog: g.snapshotter.MaxLog(),
		Refuses: g.admission.Refuses()}
	if l := g.admission.Limits(); l != nil {
		status.Short = l.Short
	} else if u.Spare() <= 0 {
		status.Short = []string{n.id}
	}
	return status
}

// DisksFull reports whether this node leads and refuses writes that need space. It is very cheap.
func (n *Node) DisksFull(number int) bool {
	g, err := n.group(number)
	return err == nil && g.admission.Refuses()
}

// LimitLog limits the logs on this node's disk to roughly the given total size. 0 removes the limit: then KeepLog and Options.SnapshotBytes
// decide how large each log gets.
func (n *Node) LimitLog(bytes int64) {
	n.maxLog.Store(bytes)
	for _, g := range n.groups() {
		g.space.Notify()
	}
}

// UndoStatus says what this node keeps to undo flushes. It does not wait.
func (n *Node) UndoStatus() UndoStatus { return n.undo.Status() }

// UndoHistories describes the files that this node keeps to undo flushes, the oldest first. A History with very many flushes lists only
// the newest. The caller must not change the result. UndoHistories does not wait.
func (n *Node) UndoHistories() []History { return n.undo.Histories() }

// openUndo opens the node's files for undo. It removes the oldest of them for as long as the disk is so full that the stores might not open
// otherwise.
func (n *Node) openUndo() *undo.Store {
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

// groupsBeside returns how many groups run in addition to the group with the given number, and how much disk space they need together.
func (n *Node) groupsBeside(number int) (count, need int64) {
	for _, other := range n.groups() {
		if other.number != number {
			count++
			need += other.space.LastUsage().Need()
		}
	}
	return count, need
}
