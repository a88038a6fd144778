package server

import (
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/cluster/waitlock"
)

const (
	queryIdle        = 1000    // ms after which an idle client has no query buffer
	minReplyBuffer   = 1 << 10 // bytes
	replyIdleDefault = 5000    // ms after which an idle client gets a reply buffer of that size
)

// turnLock is a lock on the fields of a session that only one goroutine may use: the worker that serves its turn, or tick or closeClients
// in between.
type turnLock struct {
	mu     waitlock.Mutex
	served atomic.Bool // a worker has the lock, or suspended is set
	// suspended is set between the turns of a session whose request is in flight. Only workers may have the lock then.
	suspended bool
}

func (l *turnLock) lock() {
	l.mu.Lock()
	l.served.Store(true)
}

func (l *turnLock) unlock() {
	l.served.Store(l.suspended)
	l.mu.Unlock()
}

// tryLocked calls do for tick or closeClients, unless a worker has the lock.
func (l *turnLock) tryLocked(do func()) {
	if l.mu.TryLock() {
		defer l.mu.Unlock()
		if !l.suspended {
			do()
		}
	}
}

// busy reports whether a worker has the lock.
func (l *turnLock) busy() bool { return l.served.Load() }

// fitReplies records the size of the reply buffer at the end of a batch.
func (s *session) fitReplies() {
	if cap(s.out.Buf) < minReplyBuffer {
		s.out.Buf = make([]byte, 0, minReplyBuffer)
	}
	if room := int64(cap(s.out.Buf)); room != s.replyRoom.Load() {
		if room > s.replyRoom.Swap(room) {
			s.srv.node.Stats.Expanded.Add(1)
		}
	}
}

// trimBuffers frees the query buffer of an idle session, and makes its reply buffer small.
func (s *session) trimBuffers(now time.Time) {
	idle, replyIdle := now.UnixMilli()-s.active.Load(), s.srv.replyIdle.Load()
	if _, spare := s.conn.QueryBuffer(); spare > 0 && idle >= queryIdle {
		s.turnLock.tryLocked(func() {
			s.conn.Tidy()
			s.request.Shrink()
		})
	}
	if replyIdle < 0 || s.replyRoom.Load() <= minReplyBuffer || idle < replyIdle {
		return
	}
	s.turnLock.tryLocked(func() {
		s.out.Buf = make([]byte, 0, minReplyBuffer)
		s.replyRoom.Store(minReplyBuffer)
		s.replyPeak.Store(0)
		s.srv.node.Stats.Shrunk.Add(1)
	})
}
