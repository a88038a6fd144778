package server

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/internal/commands"
)

// untrack ends client-side caching for the session.
func (s *session) untrack() {
	s.client.Untrack()
	s.caching = false
}

// remembers reports whether the keys that a command reads now are remembered, so that the client gets invalidations.
func (s *session) remembers() bool {
	return s.client.Tracks != nil && s.client.Tracks.Remembers(s.caching)
}

// endCaching ends the effect of CLIENT CACHING after a command. It lasts for the next command that is not a CLIENT
// command, or for a whole transaction.
func (s *session) endCaching(e *commands.Info) {
	if !s.multi.open && (e == nil || !e.Spec.Is(command.KeepCaching)) {
		s.caching = false
	}
}

// remembered reports for each command of a transaction whether the keys that it reads are remembered. CLIENT CACHING applies to
// the commands after it. So should CLIENT TRACKING, but it runs after all data have been read. Keys that are read by commands
// after it are therefore not remembered, and invalidateUntracked invalidates them. Without tracking the result is nil.
func (s *session) remembered(t *transaction) []bool {
	if s.client.Tracks == nil {
		return nil
	}
	marks := make([]bool, len(t.queue))
	caching := s.caching
	for i, q := range t.queue {
		switch {
		case s.srv.rules[q.Index].hooks.switchesTracking:
			return marks
		case s.srv.rules[q.Index].hooks.caches != nil:
			caching = caching || q.refused == "" && s.srv.rules[q.Index].hooks.caches(s.client.Tracks, q.args)
		case q.MayRead():
			marks[i] = s.client.Tracks.Remembers(caching)
		}
	}
	return marks
}

// invalidateUntracked invalidates the keys that a transaction has read in commands after CLIENT TRACKING.
func (s *session) invalidateUntracked(t *transaction) {
	if s.client.Tracks == nil {
		return
	}
	behind := false
	for _, q := range t.queue {
		behind = behind || s.srv.rules[q.Index].hooks.switchesTracking
		if !behind || !q.MayRead() {
			continue
		}
		if keys, err := q.Spec.AppendKeys(nil, q.args); err == nil && len(keys) > 0 {
			s.srv.node.Tracking.InvalidateKeys(s.client.Tracks, keys)
		}
	}
}
