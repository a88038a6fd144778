package storage

import (
	"errors"
	"sync"
	"time"
)

var errWriteFailed = errors.New("a write to this disk has failed before")

// failStop guards the writes of a store. After a write has failed it refuses all others, and reports the failure, which stops the node.
// That may take a moment. Meanwhile hashicorp/raft keeps writing, and must not be told that an entry is on disk when an earlier entry was
// lost.
//
// failStop also tracks how long each write has been running. Housekeeping checks that, and stops the node if a write hangs for too long.
type failStop struct {
	fatal func(error)

	mu     sync.Mutex
	failed bool
	writes map[uint64]time.Time // when each write under way began, by its number
	number uint64               // of the last write that began
}

func newFailStop(fatal func(error)) *failStop {
	return &failStop{fatal: fatal, writes: map[uint64]time.Time{}}
}

// write calls op, unless an earlier write has failed. It returns op's error without stopping the node: the caller adds a description, and
// passes the error to fail.
func (s *failStop) write(op func() error) error {
	number, err := s.begin()
	if err != nil {
		return err
	}
	defer s.end(number)
	return op()
}

func (s *failStop) begin() (uint64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.failed {
		return 0, errWriteFailed
	}
	s.number++
	s.writes[s.number] = time.Now()
	return s.number, nil
}

func (s *failStop) end(number uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.writes, number)
}

// fail calls abort, and returns err.
func (s *failStop) fail(err error) error {
	s.abort(err)
	return err
}

// abort refuses all writes from now on, and reports err.
func (s *failStop) abort(err error) {
	s.mu.Lock()
	s.failed = true
	s.mu.Unlock()
	s.fatal(err)
}

func (s *failStop) hasFailed() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.failed
}

// hanging returns how long the oldest write under way has taken, 0 if there is none.
func (s *failStop) hanging() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	var longest time.Duration
	for _, since := range s.writes {
		longest = max(longest, time.Since(since))
	}
	return longest
}
