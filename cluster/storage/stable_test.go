package storage

import (
	"testing"
	"time"
)

func TestTermWithoutCandidateIsNoVote(t *testing.T) {
	dir := t.TempDir()
	var f fatals
	open := func() *Stable {
		s, err := OpenStable(dir, f.add)
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	vote := func(s *Stable, term uint64, candidate string) {
		t.Helper()
		if err := s.SetUint64([]byte(keyVoteTerm), term); err != nil {
			t.Fatal(err)
		}
		if candidate == "" {
			return
		}
		if err := s.Set([]byte(keyVoteCandidate), []byte(candidate)); err != nil {
			t.Fatal(err)
		}
	}
	check := func(s *Stable, term uint64, candidate string) {
		t.Helper()
		gotTerm, err := s.GetUint64([]byte(keyVoteTerm))
		if err != nil || gotTerm != term {
			t.Errorf("the term of the vote is %d, %v, want %d", gotTerm, err, term)
		}
		got, err := s.Get([]byte(keyVoteCandidate))
		if err != nil || string(got) != candidate {
			t.Errorf("the vote is for %q, %v, want %q", got, err, candidate)
		}
	}
	s := open()
	if _, err := s.GetUint64([]byte(keyVoteTerm)); err == nil || err.Error() != "not found" {
		t.Errorf("reading the vote of a new store: %v, want the error not found", err)
	}
	vote(s, 3, "a")
	check(s, 3, "a")
	vote(s, 4, "")
	check(s, 3, "a") // a term without a candidate is not a vote
	if err := s.SetUint64([]byte("CurrentTerm"), 4); err != nil {
		t.Fatal(err)
	}
	_ = s.Close() // like a crash before the candidate was written
	s = open()
	check(s, 3, "a")
	vote(s, 5, "b")
	_ = s.Close()
	s = open()
	check(s, 5, "b")
	_ = s.Close()
	if len(f.errs) != 0 {
		t.Error(f.errs)
	}
	if err := s.SetUint64([]byte("CurrentTerm"), 6); err == nil || len(f.errs) != 1 {
		t.Errorf("writing to a closed store: %v; fatal errors: %v, want one", err, f.errs)
	}
}

// TestStuckVoteIsNoticed: while a write of the term or vote hangs, Hanging must return for how long.
func TestStuckVoteIsNoticed(t *testing.T) {
	var f fatals
	s, err := OpenStable(t.TempDir(), f.add)
	if err != nil {
		t.Fatal(err)
	}
	if s.Hanging() != 0 {
		t.Error("Hanging is not 0 although there is no write")
	}
	hold, began, done := make(chan struct{}), make(chan struct{}), make(chan error)
	go func() { done <- s.guard.write(func() error { close(began); <-hold; return s.write([]byte("k"), nil) }) }()
	<-began
	for s.Hanging() <= 10*time.Millisecond {
		time.Sleep(time.Millisecond)
	}
	close(hold)
	if err := <-done; err != nil || s.Hanging() != 0 || len(f.errs) != 0 {
		t.Errorf("after the write: error %v, Hanging %v, fatal errors %v", err, s.Hanging(), f.errs)
	}
	if err := s.Close(); err != nil {
		t.Error(err)
	}
}
