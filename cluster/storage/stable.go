package storage

import (
	"encoding/binary"
	"fmt"
	"path/filepath"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/fileutil"
	"github.com/redraftdb/redraft/cluster/waitlock"
)

// raft uses the first three keys for its current term and its last vote. A Stable stores both parts of that vote under keyVote.
const (
	keyTerm          = "CurrentTerm"
	keyVoteTerm      = "LastVoteTerm"
	keyVoteCandidate = "LastVoteCand"
	keyVote          = "redraft-vote" // 8 bytes of term, big-endian, then the candidate
)

// Stable keeps a group's term and vote in a bolt file. It implements raft.StableStore.
//
// raft writes a vote as two settings, the term and then the candidate. A crash in between would leave the old candidate under the new term,
// which is a vote that was never cast. So the term is held back until the candidate arrives, and both are written as one value. Until then,
// reads return the old values. A write that fails stops the node; see failStop.
type Stable struct {
	settings *settings
	guard    *failStop

	mu       waitlock.Mutex
	voteTerm []byte // the term of a vote whose candidate has not arrived yet, or nil
}

var _ raft.StableStore = (*Stable)(nil)

// OpenStableOn opens or creates the term and vote of the group in dir. fatal is called with the error if a write fails.
func OpenStableOn(disk fileutil.Disk, dir string, fatal func(error)) (*Stable, error) {
	path := filepath.Join(dir, stableFile)
	settings, err := openSettings(disk, path)
	if err != nil {
		return nil, fmt.Errorf("opening %s: %w", path, err)
	}
	return &Stable{settings: settings, guard: newFailStop(fatal)}, nil
}

// Set writes a setting.
func (s *Stable) Set(key, value []byte) error {
	if string(key) != keyVoteCandidate {
		return s.write(key, value)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.voteTerm == nil {
		return s.guard.fail(fmt.Errorf("a vote for %q without a term", value))
	}
	vote := append(s.voteTerm, value...)
	s.voteTerm = nil
	return s.write([]byte(keyVote), vote)
}

// SetUint64 writes a number, or holds it back if it is the term of a vote.
func (s *Stable) SetUint64(key []byte, value uint64) error {
	b := binary.BigEndian.AppendUint64(nil, value)
	if string(key) != keyVoteTerm {
		return s.write(key, b)
	}
	s.mu.Lock()
	s.voteTerm = b
	s.mu.Unlock()
	return nil
}

func (s *Stable) write(key, value []byte) error {
	if err := s.guard.write(func() error { return s.settings.Set(key, value) }); err != nil {
		return s.guard.fail(fmt.Errorf("writing %s: %w", key, err))
	}
	return nil
}

// Get reads a setting. If there is none, it returns the "not found" error that raft expects.
func (s *Stable) Get(key []byte) ([]byte, error) {
	if string(key) != keyVoteCandidate {
		return s.settings.Get(key)
	}
	_, candidate, err := s.vote()
	return candidate, err
}

// GetUint64 reads a number.
func (s *Stable) GetUint64(key []byte) (uint64, error) {
	if string(key) != keyVoteTerm {
		return s.settings.GetUint64(key)
	}
	term, _, err := s.vote()
	return term, err
}

// vote returns the last vote that was written.
func (s *Stable) vote() (term uint64, candidate []byte, err error) {
	b, err := s.settings.Get([]byte(keyVote))
	if err != nil {
		return 0, nil, err
	}
	if len(b) < 8 {
		return 0, nil, fmt.Errorf("damaged vote %x", b)
	}
	return binary.BigEndian.Uint64(b), b[8:], nil
}

// setVote writes the current term, and a vote in that term for candidate, which is an address. raft must not have used the store yet.
func (s *Stable) setVote(term uint64, candidate string) error {
	if err := s.write([]byte(keyVote), append(binary.BigEndian.AppendUint64(nil, term), candidate...)); err != nil {
		return err
	}
	return s.SetTerm(term)
}

// SetTerm writes the current term.
func (s *Stable) SetTerm(term uint64) error { return s.SetUint64([]byte(keyTerm), term) }

// Hanging returns how long the oldest write under way has taken, 0 if there is none.
func (s *Stable) Hanging() time.Duration { return s.guard.hanging() }

// Close closes the file.
func (s *Stable) Close() error { return s.settings.Close() }
