package server

import (
	"context"
	"sync/atomic"
	"time"
)

// acknowledged knows the newest write that this node has forwarded to the leader, and acknowledged to its client. Reads at the level
// session wait until this node has applied it, whichever client it was.
type acknowledged struct {
	index atomic.Uint64 // of the write's entry; 0 if this node has applied it
}

// add records a write. It must be called before the client gets the reply.
func (a *acknowledged) add(index uint64) {
	for old := a.index.Load(); index > old && !a.index.CompareAndSwap(old, index); old = a.index.Load() {
	}
}

// applied reports whether this node is known to have applied all these writes.
func (a *acknowledged) applied() bool { return a.index.Load() == 0 }

// wait waits until this node has applied all these writes.
func (a *acknowledged) wait(ctx context.Context, c Cluster, number int) error {
	index := a.index.Load()
	if index == 0 {
		return nil
	}
	if err := c.WaitApplied(ctx, number, index); err != nil {
		return err
	}
	a.index.CompareAndSwap(index, 0) // otherwise there is a newer write
	return nil
}

// stateTimeout is how long awaitState waits at most.
const stateTimeout = 500 * time.Millisecond

// awaitState waits until the state of this node is as new as the session's reads require. It is for commands about the node or the
// connection whose replies depend on replicated state, such as CONFIG GET and AUTH. They also work without a leader, so after
// stateTimeout they use the state that the node has.
func (s *session) awaitState() {
	c := s.srv.cluster()
	if c == nil || !s.srv.ready.Load() || c.Status(rootGroup).LeaderID == "" {
		return
	}
	s.untimed(func() string {
		ctx := s.deadline.Begin(min(stateTimeout, s.srv.settings.requestTimeout()))
		defer s.deadline.End()
		_ = s.waitFor(ctx, s.srv.root, s.readLevel(c.Leads(rootGroup)))
		return ""
	})
}
