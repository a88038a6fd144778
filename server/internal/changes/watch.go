package changes

import (
	"context"
	"time"

	"github.com/redraftdb/redraft/fsm/changefeed"
)

// watched is the head of a group that another node leads. One goroutine keeps it current for all consumers. The service's lock guards it.
type watched struct {
	head   changefeed.Head
	usedAt time.Time
}

const (
	watchFor   = 5 * time.Second       // how long to keep watching after a consumer last looked at the head
	retryPause = 50 * time.Millisecond // after a failed request
)

// watchedHead returns the last known head of a group that another node leads, and starts watching the group if necessary. At first the head
// is the zero value.
func (s *Service) watchedHead(group int) changefeed.Head {
	s.mu.Lock()
	defer s.mu.Unlock()
	w := s.remote[group]
	if w == nil {
		w = new(watched)
		s.remote[group] = w
		s.node.Go(func() { s.watch(group, w) })
	}
	w.usedAt = time.Now()
	return w.head
}

func (s *Service) watch(group int, w *watched) {
	for ctx := s.node.Ctx; ctx.Err() == nil; {
		own, _ := s.localHead(group)
		p, err := s.askMembers(ctx, askHead, group, max(own.End, w.head.End)) // only this goroutine changes w.head
		s.catchUp(group, p.End)
		if !s.updateWatched(group, w, p.Head) {
			return
		} else if err != nil {
			pause(ctx)
		}
	}
}

// catchUp lets this node's copy of a group apply what another member has applied, if it has a copy. On its own, a follower learns of the
// last commit only after commit-timeout.
func (s *Service) catchUp(group int, end uint64) {
	if own, ok := s.localHead(group); ok && own.End < end {
		ctx, cancel := context.WithTimeout(s.node.Ctx, peerTimeout)
		defer cancel()
		_ = s.node.Cluster().WaitLinearizable(ctx, group, false) // consumers notice a failure themselves, when they confirm the head
	}
}

// updateWatched stores h in w, unless w already has a later head. It reports whether consumers still need the group.
func (s *Service) updateWatched(group int, w *watched, h changefeed.Head) (needed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if h.End >= w.head.End && h != w.head {
		w.head = h
		if s.groups.Serving(group) == nil {
			s.signal()
		}
	}
	needed = time.Since(w.usedAt) < watchFor
	if !needed {
		delete(s.remote, group)
	}
	return needed
}

// pause waits for retryPause and returns true. It returns false if ctx ends first.
func pause(ctx context.Context) bool {
	select {
	case <-time.After(retryPause):
		return true
	case <-ctx.Done():
		return false
	}
}
