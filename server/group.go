package server

import (
	"context"
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/server/forward"
	"github.com/redraftdb/redraft/server/maxmemory"
)

// rootGroup is the number of group 0. Every node is a member of it. It has the state of the whole cluster, such as users and the cluster
// map, and unless the cluster is spread, all keys.
const rootGroup = 0

// A group is this node's copy of a Raft group, with the server's state about it. Its methods may be called from any goroutine.
type group struct {
	srv     *Server
	number  int
	machine *fsm.Machine
	ctx     context.Context // ends when the node gives up its copy, or the server closes
	cancel  context.CancelFunc

	eviction      *maxmemory.Evictor
	acknowledged  acknowledged
	takenAt       atomic.Uint64 // the last clustermap.Group.TakenAt that was added to acknowledged
	replicas      replicaCount
	tallied       machineCounters                 // what the tally has of the machine's counters
	groupMessages                                 // messages.go
	use           copyUse                         // leaving.go
	leaderChange  atomic.Pointer[<-chan struct{}] // see nextLeaderChange
	keptIn        atomic.Uint64                   // the last term whose leader has said that it keeps the group; see leaderMayChange

	// For commands that wait in the replicated state (waiters.go).
	abandoned  abandonedCommands
	dropping   atomic.Bool // dropWaiting, markSilentNodes or closeClients is proposing an item
	returning  atomic.Bool // announceReturn is proposing an item
	leaderless int         // for how many seconds this node has known no leader; only tick uses it
}

// groups holds the groups in which sessions may run commands.
type groups struct {
	root *group
	list atomic.Pointer[[]*group] // ordered by number; replaced and never changed
	// copies has the data groups of list, and those that are still catching up. It is replaced under mu, and never changed.
	copies atomic.Pointer[[]*group]
	// formerSources has the *messageSource of each group that was removed, by number. Its messages may still be on their way.
	formerSources sync.Map

	mu      sync.Mutex    // held while list or copies is replaced; guards changed and Server.relayedUpTo
	changed chan struct{} // see mapChanged; nil while nobody waits
}

// newGroup connects a machine to the server. It must be called before the machine applies anything. Sessions use the group only after
// addGroup.
func (s *Server) newGroup(number int, m *fsm.Machine) *group {
	g := &group{srv: s, number: number, machine: m}
	g.ctx, g.cancel = context.WithCancel(s.ctx)
	g.eviction = g.newEvictor()
	g.connectMessages()
	m.SetCommandTable(s.commands.table)
	s.serveScripts(g)
	m.Time(func() int64 { return int64(time.Since(s.stats.started)) },
		func(event string, ns int64) { s.Took(event, time.Duration(ns)) })
	m.OnAway(g.announceReturn)
	m.OnUnawaited(g.endIfOwn)
	m.OnOwnership(g.ownershipChanged)
	m.OnLeftOut(warnLeftOut(s.log))
	if number != rootGroup {
		s.groups.mu.Lock()
		defer s.groups.mu.Unlock()
		s.copies.Store(new(append(slices.Clone(s.dataCopies()), g)))
	}
	return g
}

// addGroup lets sessions run commands in a group. A data group must have caught up with its leader.
func (s *Server) addGroup(g *group) {
	if g.number != rootGroup {
		applied, _ := g.machine.Applied()
		g.tellAfter(applied)
		g.observeEvents()
		g.beginTally()
		s.done.Go(g.passMessagesOn)
	}
	s.groups.mu.Lock()
	defer s.groups.mu.Unlock()
	g.acknowledged.add(s.relayedUpTo[g.number])
	list := append(slices.Clone(s.hostedGroups()), g)
	slices.SortFunc(list, func(a, b *group) int { return a.number - b.number })
	s.list.Store(&list)
	s.signalMapChanged()
	s.done.Go(func() {
		if g.eviction.Run(g.ctx); s.ctx.Err() == nil {
			g.stats() // the tally keeps what the copy has counted
		}
	})
}

// removeGroup ends the use of a group, whether it was added or not. Commands that are running in it fail, or are repeated elsewhere.
func (s *Server) removeGroup(g *group) {
	g.use.closed.Store(true)
	if s.hosted(g.number) == g {
		s.formerSources.Store(g.number, g.source)
	}
	s.groups.mu.Lock()
	list := slices.DeleteFunc(slices.Clone(s.hostedGroups()), func(other *group) bool { return other == g })
	s.list.Store(&list)
	s.copies.Store(new(slices.DeleteFunc(slices.Clone(s.dataCopies()), func(other *group) bool { return other == g })))
	s.signalMapChanged()
	s.groups.mu.Unlock()
	g.cancel()
	g.disconnectMessages()
	g.endWaiting(endLost)
	g.machine.RefuseTails()
}

// hostedGroups returns the groups that were added, ordered by number. The caller must not change the slice.
func (l *groups) hostedGroups() []*group {
	if p := l.list.Load(); p != nil {
		return *p
	}
	return nil
}

// hosted returns the group with a number, or nil if it was not added.
func (l *groups) hosted(number int) *group {
	for _, g := range l.hostedGroups() {
		if g.number == number {
			return g
		}
	}
	return nil
}

// dataCopies returns this node's copies of data groups, also those that were not added yet. The caller must not change the slice.
func (l *groups) dataCopies() []*group {
	if p := l.copies.Load(); p != nil {
		return *p
	}
	return nil
}

// copyOf is hosted, but also finds a copy that was not added yet.
func (l *groups) copyOf(number int) *group {
	if number == rootGroup {
		return l.root
	}
	for _, g := range l.dataCopies() {
		if g.number == number {
			return g
		}
	}
	return nil
}

// clusterMap returns the cluster map as this node knows it.
func (s *Server) clusterMap() *clustermap.Map { return s.machine.ClusterMap() }

// mapChanged returns a channel that is closed when the cluster map changes, or a group is added or removed. To miss no change, call it
// before clusterMap.
func (s *Server) mapChanged() <-chan struct{} {
	s.groups.mu.Lock()
	defer s.groups.mu.Unlock()
	if s.changed == nil {
		s.changed = make(chan struct{})
	}
	return s.changed
}

// mapApplied is called by the machine of group 0 with each new cluster map.
func (s *Server) mapApplied(m *clustermap.Map) {
	s.wakeController()
	s.endMovedShardChannels(m)
	s.groups.mu.Lock()
	defer s.groups.mu.Unlock()
	s.signalMapChanged()
}

// signalMapChanged wakes those who wait for mapChanged. The caller holds mu.
func (l *groups) signalMapChanged() {
	if l.changed != nil {
		close(l.changed)
		l.changed = nil
	}
}

// leads reports whether this node leads the group, as far as it knows.
func (g *group) leads() bool {
	c := g.srv.cluster()
	return c != nil && c.Leads(g.number)
}

// owns reports whether this node's copy owns a slot.
func (g *group) owns(slot int) bool { return g.machine.Ownership().Owned.Has(slot) }

// clockLag returns how many ms have passed on this node since the machine's clock last changed.
func (g *group) clockLag() int64 {
	if c := g.srv.cluster(); c != nil {
		return c.ClockLag(g.number)
	}
	return 0
}

// propose proposes the items of a frame on this node, which leads, except those that need what the cluster is short of. The replies are
// written to out, and *local is reused for the sinks. If the outcome is unknown, both belong to the entry.
func (g *group) propose(ctx context.Context, f *forward.Frame, out *output, local *[]any) forward.Answer {
	a := forward.Answer{Request: f.Request}
	if changed := g.usersChangedAt(); changed > f.ACLIndex {
		a.Outcome, a.Index = forward.StaleACL, changed
		return a
	}
	items, refused := g.admitItems(ctx, f.Items)
	if len(items) > 0 && refused != nil && g.machine.HasLevel(fsm.LevelFailover) {
		items, refused = withRefusalItems(items, refused), nil
	}
	for range items {
		*local = append(*local, out)
	}
	allRefused := len(items) == 0 && len(f.Items) > 0 // a frame without items asks for an empty entry
	switch {
	case g.tooFewReplicas() && g.srv.asksReplicas(f.Items):
		a.Outcome = forward.RefusedReplicas
	case allRefused && refused.first() == errDisksFull:
		a.Outcome = forward.RefusedDisks
	case allRefused:
		a.Outcome = forward.RefusedMemory
	default:
		index, err := g.srv.cluster().Propose(ctx, g.number, items, *local)
		a.Index, a.Outcome = index, outcomeOf(err)
	}
	if a.Outcome == forward.Applied && !out.overflowed {
		a.Times, a.Replies = out.times, withRefusals(out.Buf, refused)
	}
	return a
}

// forward sends a frame to the leader, once. The replies are written to out if this node applies the items before the answer comes. If
// out overflows then, the outcome counts as unknown.
func (g *group) forward(ctx context.Context, f *forward.Frame, out *output) (a forward.Answer) {
	size, local := 128, make([]any, len(f.Items))
	for i, item := range f.Items {
		size, local[i] = size+len(item)+8, out
	}
	answer, index, err := g.srv.cluster().Forward(ctx, g.number, f.Append(make([]byte, 0, size)), len(f.Items), local)
	switch {
	case err != nil:
		return forward.Answer{Outcome: outcomeOf(err)}
	case answer == nil && !out.overflowed:
		return forward.Answer{Outcome: forward.Applied, Index: index, Times: out.times, Replies: out.Buf}
	case a.Decode(answer) != nil || a.Request != f.Request:
		return forward.Answer{Outcome: forward.Uncertain}
	}
	return a
}

// submit proposes the items of a frame once, here or on the leader. If out overflows, the outcome counts as unknown. No sink is used
// after submit has returned.
func (g *group) submit(ctx context.Context, f *forward.Frame, out *output) forward.Answer {
	if !g.leads() {
		return g.forward(ctx, f, out)
	}
	a := g.propose(ctx, f, out, new([]any))
	if a.Outcome == forward.Applied && out.overflowed {
		a.Outcome = forward.Uncertain
	}
	return a
}

// ownFrame returns a frame for items of the node itself, which need no ACL check.
func (s *Server) ownFrame(number int, items [][]byte) *forward.Frame {
	return &forward.Frame{Group: number, Node: s.nodeID, Incarnation: s.incarnation, User: acl.Default, ACLIndex: math.MaxUint64,
		Protocol: 2, Items: items}
}

// tryItem proposes an item of the node itself once, here or on the leader, and reports whether it was applied.
func (g *group) tryItem(item []byte) bool {
	return g.proposeOnce(g.srv.settings.requestTimeout(), item)
}

// proposeOnce is tryItem for several items, which are proposed together, and with a time-out.
func (g *group) proposeOnce(timeout time.Duration, items ...[]byte) bool {
	ctx, cancel := context.WithTimeout(g.srv.shutdown.grace, timeout)
	defer cancel()
	if g.leads() {
		_, err := g.srv.cluster().Propose(ctx, g.number, items, nil)
		return err == nil
	}
	return g.forward(ctx, g.srv.ownFrame(g.number, items), newOutput(2, nil)).Outcome == forward.Applied
}

// A proposalError is the outcome of a proposal that was not applied, or is not known to be.
type proposalError struct {
	group   int
	outcome forward.Outcome
}

func (e *proposalError) Error() string {
	return fmt.Sprintf("group %d: %s", e.group, outcomeText(e.outcome))
}

// Unknown reports whether the items may have been applied.
func (e *proposalError) Unknown() bool { return e.outcome == forward.Uncertain }

// OutOfSpace reports whether the leader has refused the items because its memory or the disks are full.
func (e *proposalError) OutOfSpace() bool {
	return e.outcome == forward.RefusedMemory || e.outcome == forward.RefusedDisks
}

// proposeTo proposes items of the node itself to any group, whether this node has a copy of it or not. It returns their replies in RESP2,
// concatenated, and the index of the entry. While the items are certainly not applied because no leader takes them, it repeats the
// proposal until ctx ends. An error is a *proposalError, or clustermap.ErrNoGroup.
func (s *Server) proposeTo(ctx context.Context, number int, items ...[]byte) (replies []byte, index uint64, err error) {
	for attempt := 0; ; attempt++ {
		changed := s.mapChanged()
		a, err := s.proposeToOnce(ctx, s.ownFrame(number, items), attempt)
		switch {
		case err != nil:
			return nil, 0, err
		case a.Outcome == forward.Applied:
			return a.Replies, a.Index, nil
		case !repeatable(a.Outcome) || !awaitRoute(ctx, changed, attempt):
			return nil, 0, &proposalError{number, a.Outcome}
		}
	}
}

// proposeToOnce is one attempt of proposeTo. A node without a copy of the group first asks the leader that the map names, and then the
// members in turn.
func (s *Server) proposeToOnce(ctx context.Context, f *forward.Frame, attempt int) (a forward.Answer, err error) {
	if g := s.hosted(f.Group); g != nil && (!g.use.closed.Load() || g.leads()) {
		return g.submit(ctx, f, newOutput(2, nil)), nil
	}
	g := s.clusterMap().Group(f.Group)
	if g == nil {
		return a, clustermap.ErrNoGroup
	}
	id := g.Status.Leader
	if members := slices.Concat(g.Members, g.Leaving); id == "" || attempt%2 == 1 {
		id = members[attempt/2%len(members)]
	}
	if id == s.nodeID {
		return forward.Answer{Outcome: forward.NotApplied}, nil
	}
	answer, failure := s.cluster().ForwardTo(ctx, f.Group, id, f.Append(nil))
	switch {
	case failure != nil:
		a.Outcome = outcomeOf(failure)
	case a.Decode(answer) != nil:
		a.Outcome = forward.Uncertain
	}
	return a, nil
}

// The pauses of awaitRoute.
const (
	shortestRoutePause = 2 * time.Millisecond
	longestRoutePause  = 50 * time.Millisecond
)

// awaitRoute waits until it makes sense to repeat a request that a group has not taken: until changed, a result of mapChanged, is closed,
// or for a time that grows with the number of attempts. It returns false if ctx ends first.
func awaitRoute(ctx context.Context, changed <-chan struct{}, attempts int) bool {
	timer := time.NewTimer(min(shortestRoutePause<<min(attempts, 10), longestRoutePause))
	defer timer.Stop()
	select {
	case <-changed:
	case <-timer.C:
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}
