package cluster

import "github.com/redraftdb/redraft/cluster/internal/undo"

// trailingDefault is how many bytes of the log stay behind a snapshot, for followers that lag, unless KeepLog sets another
// number.
const trailingDefault = 64 << 20

// KeepLog sets about how many bytes of each group's log stay behind a snapshot, for nodes that come back. If twice the size of
// the snapshot is more, that much stays. LimitLog and a disk that is filling up may leave less.
func (n *Node) KeepLog(bytes int64) { n.trailing.Store(bytes) }

// DiskStatus says how much space a group has on this node's disk, in bytes.
type DiskStatus struct {
	// Free is the free space of the file system, and Reserved how much of that is reserved for the next snapshot and the log.
	Free, Reserved int64
	// Total is the size of the file system, or 0 if that is unknown.
	Total int64
	// MaxLog is about how large the log may get.
	MaxLog int64
	// Refuses says that this node leads and refuses writes that need space. Short lists the ids of the voters that have none to
	// spare: on a leader all that it knows of, on another node only itself.
	Refuses bool
	Short   []string
}

// Disk returns how much space a group had on this node's disk when that was last measured.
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

// LimitLog limits the logs on this node's disk to about so many bytes together. 0 removes the limit: then KeepLog and
// Options.SnapshotBytes decide how large each log gets.
func (n *Node) LimitLog(bytes int64) {
	n.maxLog.Store(bytes)
	for _, g := range n.groups() {
		g.space.Notify()
	}
}

// UndoStatus says what this node keeps to undo flushes. It does not wait.
func (n *Node) UndoStatus() UndoStatus { return n.undo.Status() }

// openUndo opens the node's files for undo. It removes them if the stores may need their space to open.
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

// groupsBeside returns how many groups run beside the one with the given number, and how much disk space they need together.
func (n *Node) groupsBeside(number int) (count, need int64) {
	for _, other := range n.groups() {
		if other.number != number {
			count++
			need += other.space.LastUsage().Need()
		}
	}
	return count, need
}
