// Package changes serves the change feed: RAFT CHANGES.
//
// The machines write their feeds (package changefeed) to files (package store). Package reader makes a consumer's replies from them. This
// package connects the two, and lets the nodes help each other:
//
//	cmd_changes.go   the command, and its waiting
//	batch.go         encodes the reply
//	memory.go        limits the memory of all replies
//	source.go        finds a head, frames or a page, on this node or on another
//	peers.go         the requests between nodes
//	confirm.go       finds where a feed ends, and remembers the groups that are down
//	watch.go         waits for changes in groups that other nodes lead
//	upkeep.go        deletes what is too old, and fills gaps
//
// A node keeps nothing for a consumer between two commands, so a slow one costs only the reply that it has yet to read.
package changes

import (
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/changefeed"
	"github.com/redraftdb/redraft/server/internal/changes/store"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/groups"
)

// Service has the change feeds of a node. Any goroutine may use it after Connect.
type Service struct {
	node    *core.Node
	groups  *groups.Set
	dir     atomic.Pointer[store.Dir] // nil until Open
	cluster string                    // its ID; set before dir
	upkeep  upkeep
	budget  budget
	batches sync.Pool // of *batch
	paging  sync.Map  // for each *router.Client that is reading a page, its *pageMemory
	down    sync.Map  // the numbers of the groups that are being probed

	mu      sync.Mutex
	sinks   map[int]*sink    // of this node's copies, by group
	remote  map[int]*watched // the heads of other groups for which consumers wait
	changed chan struct{}    // see nextChange; nil while nobody waits
}

// Connect makes the service the sink of all copies of groups, present and future.
func (s *Service) Connect(node *core.Node, set *groups.Set) {
	s.node, s.groups, s.sinks, s.remote = node, set, map[int]*sink{}, map[int]*watched{}
	s.budget.monitor = node.Memory
	s.addSink(set.Root)
	set.OnCopy = s.addSink
}

// Open lets the service use the data directory. Until then it keeps nothing.
func (s *Service) Open(dataDir, clusterID string) {
	s.cluster = clusterID
	s.dir.Store(store.OpenDir(filepath.Join(dataDir, "changes"), clusterID, s.node.Log))
}

// addSink implements groups.Set.OnCopy.
func (s *Service) addSink(g *groups.Copy) (removed func()) {
	k := &sink{service: s, group: g.Number}
	fsm.ChangeFeedOf(g.Machine).SetSink(k)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sinks[g.Number] = k
	return func() {
		k.Sync() // the log, from which a restart would make the feed again, may be deleted next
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

// nextChange returns a channel that is closed when a head changes. To miss nothing, call it before looking at the heads.
func (s *Service) nextChange() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.changed == nil {
		s.changed = make(chan struct{})
	}
	return s.changed
}

// signal wakes those who wait for nextChange. The caller holds mu.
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
}

// Append implements changefeed.Sink.
func (k *sink) Append(segment, offset uint64, frames []byte) {
	if d := k.service.dir.Load(); d != nil {
		d.Of(k.group).Append(segment, offset, frames)
	}
}

// Publish implements changefeed.Sink.
func (k *sink) Publish(h changefeed.Head) {
	if d := k.service.dir.Load(); d != nil && h.On {
		d.Of(k.group) // for upkeep, if the head comes from a snapshot
	}
	k.service.mu.Lock()
	defer k.service.mu.Unlock()
	k.head = h
	k.service.signal()
}

// SkipFrom is called before the machine loads the leader's snapshot, with the end of what it has applied. What the files have beyond that
// may be from a history that a rollback of the disks has undone, and no Append will reveal that. So it is fetched again from other nodes.
func (k *sink) SkipFrom(offset uint64) {
	if st := k.service.storeOf(k.group); st != nil {
		st.DropFrom(offset)
	}
}

// Sync implements changefeed.Sink.
func (k *sink) Sync() {
	if st := k.service.storeOf(k.group); st != nil {
		st.Sync()
	}
}
