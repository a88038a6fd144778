// Package changes serves the change feed: RAFT CHANGES.
//
// The machines write their feeds (package changefeed) to files (package store). Package reader builds a consumer's replies from them. This
// package connects the two, and lets the nodes help each other:
//
//	cmd_changes.go   the command, including the wait for BLOCK
//	sieve.go         wakes a waiting consumer only for the changes that pass its filter
//	batch.go         encodes the reply
//	memory.go        limits the memory of all replies
//	source.go        finds a head, frames or a page, on this node or on another
//	peers.go         the requests between nodes
//	confirm.go       finds where a feed ends, and remembers the groups that are down
//	watch.go         waits for changes in groups that other nodes lead
//	upkeep.go        deletes what is too old, and fills gaps
//
// A node keeps nothing for a consumer between two commands, so a slow consumer costs only the reply that it has yet to read.
package changes

import (
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/redraftdb/redraft/cluster/fileutil"
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/changefeed"
	"github.com/redraftdb/redraft/server/internal/changes/store"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/groups"
)

// Service holds the change feeds of a node. Any goroutine may use it after Connect.
type Service struct {
	node    *core.Node
	groups  *groups.Set
	dir     atomic.Pointer[store.Dir] // nil until Open
	cluster string                    // the cluster's ID; set before dir
	upkeep  upkeep
	budget  budget
	sieve   sieve
	batches sync.Pool // of *batch
	paging  sync.Map  // maps each *router.Client that is reading a page to its *pageMemory
	down    sync.Map  // the numbers of the groups that count as down; see confirmedHead

	mu      sync.Mutex
	sinks   map[int]*sink    // the sinks of this node's copies of groups, by group number
	remote  map[int]*watched // the heads of other groups that consumers are waiting for
	changed chan struct{}    // see nextChange; nil while nobody waits
}

// Connect makes the service record the feed of every group that this node has a copy of, including copies that are created later.
func (s *Service) Connect(node *core.Node, set *groups.Set) {
	s.node = node
	s.groups = set
	s.sinks = map[int]*sink{}
	s.remote = map[int]*watched{}
	s.sieve.service = s
	s.sieve.due = make(chan struct{}, 1)
	s.budget.monitor = node.Memory
	s.addSink(set.Root)
	set.OnCopy = s.addSink
}

// Open lets the service use the data directory. Until Open is called, the service stores no changes.
func (s *Service) Open(disk fileutil.Disk, dataDir, clusterID string) {
	s.cluster = clusterID
	s.dir.Store(store.OpenDir(disk, filepath.Join(dataDir, "changes"), clusterID, s.node.Log))
}

// addSink starts recording the feed of a copy, and returns a function to call when the copy is removed. It is used as groups.Set.OnCopy.
func (s *Service) addSink(g *groups.Copy) (removed func()) {
	k := &sink{service: s, group: g.Number}
	fsm.ChangeFeedOf(g.Machine).SetSink(k)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sinks[g.Number] = k
	return func() {
		k.Sync() // the log, from which a restart would rebuild the feed, may be deleted next
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.sinks[g.Number] == k {
			delete(s.sinks, g.Number)
		}
		s.signal()
	}
}

// localHead returns the head of this node's copy of a group, if it has one.
func (s *Service) localHead(group int) (h changefeed.Head, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if k := s.sinks[group]; k != nil {
		return k.head, true
	}
	return h, false
}

// storeOf returns the store of a group, or nil if there is none.
func (s *Service) storeOf(group int) *store.Store {
	if d := s.dir.Load(); d != nil {
		return d.Find(group)
	}
	return nil
}

// readApplied is like store.Store.Read, but reads only as far as this node has applied the group's entries. Frames beyond that point may
// belong to a history that was undone when the disks were rolled back. The caller has checked that mayStillGet is false.
func (s *Service) readApplied(st *store.Store, group int, offset uint64, buf []byte) ([]byte, error) {
	if h, ok := s.localHead(group); ok {
		buf = buf[:min(uint64(len(buf)), max(h.End, offset)-offset)]
	}
	return st.Read(offset, buf)
}

// nextChange returns a channel that is closed when a head changes. To avoid missing a change, call it before looking at the heads.
func (s *Service) nextChange() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.changed == nil {
		s.changed = make(chan struct{})
	}
	return s.changed
}

// signal wakes the goroutines that are waiting on nextChange. The caller holds mu.
func (s *Service) signal() {
	if s.changed != nil {
		close(s.changed)
		s.changed = nil
	}
}

// A sink is the changefeed.Sink of one copy of a group.
type sink struct {
	service *Service
	group   int
	head    changefeed.Head // guarded by the service's lock
	// checked is set once the files are known to match the machine's history up to its head. It is guarded by the machine's lock.
	checked bool
}

// Append implements changefeed.Sink.
func (k *sink) Append(segment, offset uint64, frames []byte) {
	// If the files were not checked yet, the machine has no earlier record. From here on, the store compares every frame with its files.
	k.checked = true
	if d := k.service.dir.Load(); d != nil {
		d.Of(k.group).Append(segment, offset, frames)
	}
}

// Publish implements changefeed.Sink.
func (k *sink) Publish(h changefeed.Head) {
	if d := k.service.dir.Load(); d != nil && h.On {
		k.checkFiles(d.Of(k.group), h) // Of also creates the store, which upkeep needs if the head comes from a snapshot
	}
	k.service.mu.Lock()
	defer k.service.mu.Unlock()
	k.head = h
	k.service.signal()
}

// checkFiles discards the files unless they lead to the head of the snapshot with which the machine started. Without this check:
//
//  1. All disks are rolled back, but this node keeps files of the lost history.
//  2. It stores the leader's snapshot, and crashes before SkipFrom.
//  3. It starts with that snapshot, so it never applies the entries that would contradict the files.
//
// The files are synced before a node completes a snapshot of its own, so they usually lead to the head. If they end before the head, their
// history cannot be verified, so they too are discarded and fetched again from other nodes.
func (k *sink) checkFiles(st *store.Store, h changefeed.Head) {
	if k.checked || h.Start == h.End {
		return
	}
	k.checked = true
	if size, _ := st.Usage(); size == 0 || h.History == 0 || st.LeadsTo(h) {
		return
	}
	k.service.node.Log.Info("the files of the change feed do not match the snapshot, so this node gets them again from other nodes", "group", k.group)
	st.DropFrom(0)
}

// SkipFrom is called before the machine loads the leader's snapshot, with the offset at which the feed of the applied entries ends. Frames
// beyond that offset may belong to a history that was undone when the disks were rolled back, and no Append will reveal the mismatch. So
// SkipFrom drops them, and they are fetched again from other nodes.
func (k *sink) SkipFrom(offset uint64) {
	if st := k.service.storeOf(k.group); st != nil {
		st.DropFrom(offset)
	}
	k.checked = true
}

// Sync implements changefeed.Sink. The store logs a failure.
func (k *sink) Sync() { _ = k.TrySync() }

// TrySync is like Sync, but reports a failure; see changefeed.Sink.
func (k *sink) TrySync() error {
	if st := k.service.storeOf(k.group); st != nil {
		return st.Sync()
	}
	return nil
}
