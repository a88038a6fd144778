package cluster

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/cluster/internal/timekeeping"
	"github.com/redraftdb/redraft/cluster/join"
	"github.com/redraftdb/redraft/cluster/proposal"
)

// hostedGroups holds the groups that run on a node. It allows only one OpenGroup or DropGroup at a time for each group number.
type hostedGroups struct {
	running atomic.Pointer[runningGroups] // replaced under mu, never changed

	mu       sync.Mutex
	changes  map[int]*groupChange
	stopped  map[int]time.Time // when a data group was last dropped; this node may have voted in it until then
	silenced bool              // the node has hit a fatal error, or is aborted
	closed   bool              // the node is stopping
}

// runningGroups lists the groups that run. Both slices have the same order.
type runningGroups struct {
	groups []*group
	clocks []*timekeeping.Group
}

// groupChange is an OpenGroup or a DropGroup that is under way.
type groupChange struct {
	cancel context.CancelCauseFunc
	done   chan struct{}
	joiner atomic.Pointer[join.Client] // set only by OpenGroup
}

var errGroupDropped = errors.New("the group is being dropped")

func (h *hostedGroups) init() {
	h.changes = map[int]*groupChange{}
	h.stopped = map[int]time.Time{}
}

// all returns the groups that run. It takes no lock.
func (h *hostedGroups) all() []*group {
	if p := h.running.Load(); p != nil {
		return p.groups
	}
	return nil
}

// clockGroups is like all, for package timekeeping.
func (h *hostedGroups) clockGroups() []*timekeeping.Group {
	if p := h.running.Load(); p != nil {
		return p.clocks
	}
	return nil
}

// publish replaces the list of running groups. The caller holds mu.
func (h *hostedGroups) publish(groups []*group) {
	r := &runningGroups{groups: groups}
	for _, g := range groups {
		r.clocks = append(r.clocks, g.clock)
	}
	h.running.Store(r)
}

// add publishes a group whose Raft has started.
func (h *hostedGroups) add(g *group) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.silenced {
		g.transport.Silence()
	}
	groups := append(slices.Clone(h.all()), g)
	h.publish(groups)
}

// remove undoes add.
func (h *hostedGroups) remove(g *group) {
	h.mu.Lock()
	defer h.mu.Unlock()
	groups := slices.DeleteFunc(slices.Clone(h.all()), func(other *group) bool { return other == g })
	h.publish(groups)
}

// silence makes all groups stop sending, including those that are added later.
func (h *hostedGroups) silence() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.silenced = true
	for _, g := range h.all() {
		g.transport.Silence()
	}
}

// isSilenced reports whether silence was called.
func (h *hostedGroups) isSilenced() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.silenced
}

// noteStop records that the Raft of a group has stopped now.
func (h *hostedGroups) noteStop(number int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.stopped[number] = time.Now()
}

// lastVote returns the last time at which this node may have voted in a group that does not run. started is when the node was started.
func (h *hostedGroups) lastVote(number int, started time.Time) time.Time {
	h.mu.Lock()
	defer h.mu.Unlock()
	if at, ok := h.stopped[number]; ok {
		return at
	}
	return started
}

// begin waits until no other change of a group is under way, and begins one. If cause is not nil, it cancels the other change with that
// cause before waiting for it. The returned context ends when this change is cancelled. The caller must call end.
func (h *hostedGroups) begin(ctx context.Context, number int, cause error) (context.Context, *groupChange, error) {
	for {
		h.mu.Lock()
		closed, other := h.closed, h.changes[number]
		if !closed && other == nil {
			ctx, cancel := context.WithCancelCause(ctx)
			c := &groupChange{cancel: cancel, done: make(chan struct{})}
			h.changes[number] = c
			h.mu.Unlock()
			return ctx, c, nil
		}
		h.mu.Unlock()
		if closed {
			return nil, nil, proposal.ErrStopping
		}
		if cause != nil {
			other.cancel(cause)
		}
		select {
		case <-other.done:
		case <-ctx.Done():
			return nil, nil, context.Cause(ctx)
		}
	}
}

// end completes the change that begin started.
func (h *hostedGroups) end(number int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	c := h.changes[number]
	delete(h.changes, number)
	c.cancel(nil)
	close(c.done)
}

// joiner returns the joiner of a group that is being opened, or nil.
func (h *hostedGroups) joiner(number int) *join.Client {
	h.mu.Lock()
	defer h.mu.Unlock()
	if c := h.changes[number]; c != nil {
		return c.joiner.Load()
	}
	return nil
}

// close cancels the changes that are under way, and waits for them. No other change begins afterwards.
func (h *hostedGroups) close() {
	h.mu.Lock()
	h.closed = true
	var pending []chan struct{}
	for _, c := range h.changes {
		c.cancel(proposal.ErrStopping)
		pending = append(pending, c.done)
	}
	h.mu.Unlock()
	for _, done := range pending {
		<-done
	}
}
