package storage

import (
	"errors"
	"sync"
	"time"
)

var errWriteFailed = errors.New("a write to this disk has failed before")

// failStop guards the writes of a store. After a write has failed it refuses all others, and reports the failure, which stops the node.
// That may take a moment. Until then the library, which tries again, must not be told that an entry after a lost one is on disk.
//
// It also knows for how long a write has been hanging. Housekeeping asks for that, and stops the node if it is too long.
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

// write calls do, unless an earlier write has failed. It does not report do's error: the caller passes that to fail, with a description.
func (s *failStop) write(do func() error) error {
	number, err := s.begin()
	if err != nil {
		return err
	}
	defer s.end(number)
	return do()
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
