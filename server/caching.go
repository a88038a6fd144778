package server

import (
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/server/internal/commands"
	"github.com/redraftdb/redraft/server/tracking"
)

// cachingState is the state of client-side caching.
type cachingState struct {
	tracks  *tracking.Client // nil unless CLIENT TRACKING is on
	caching bool             // CLIENT CACHING applies to the next command or transaction
}

// untrack ends client-side caching for the session.
func (s *session) untrack() {
	if s.tracks != nil {
		s.untrackRelayed()
		s.srv.node.Tracking.Disable(s.tracks)
		s.tracks, s.caching = nil, false
	}
}

// remembers reports whether the keys that a command reads now are remembered, so that the client gets invalidations.
func (c *cachingState) remembers() bool { return c.tracks != nil && c.tracks.Remembers(c.caching) }

// endCaching ends the effect of CLIENT CACHING after a command. It lasts for the next command that is not a CLIENT
// command, or for a whole transaction.
func (s *session) endCaching(e *commands.Info) {
	if !s.multi.open && (e == nil || !e.Spec.Is(command.KeepCaching)) {
		if s.usesMap() { // a routed batch asks only once, when it runs, whether its keys are remembered
			s.flushPending()
		}
		s.caching = false
	}
}

// afterRead returns the function that the machine calls under its lock after a read (fsm.Call.Then). It returns nil if the
// session gets no pushed messages.
func (s *session) afterRead(remember bool) func(c *fsm.Call) {
	switch {
	case !s.outbox.Active():
		return nil
	case remember:
		return s.trackRead
	}
	return s.insertPushes
}

// trackRead is insertPushes for a command whose keys are to be remembered.
func (s *session) trackRead(c *fsm.Call) {
	s.insertPushes(c)
	s.rememberRead(c)
}

// rememberRead remembers the keys of a read. It is called under the machine's lock.
func (s *session) rememberRead(c *fsm.Call) {
	if c.Reads {
		s.srv.node.Tracking.Remember(s.tracks, c.Spec, c.Args)
	}
}

// appendItem appends the log item of a command. The item names the session as its author if client-side caching depends on that.
// remembered says whether the keys that it reads are to be remembered.
func (s *session) appendItem(dst []byte, e *commands.Info, remembered bool, db int, args [][]byte) []byte {
	remembered = remembered && e.MayRead()
	partial := s.scriptSeesShard(e) || s.pinned && e.Spec.Is(command.WholeDatabase) // only flushGroups relays such a command
	return logitem.Header{DB: db, Author: s.author(remembered), Tracked: remembered, Partial: partial}.Append(dst, args)
}

// author returns the session's identity for a log item, or nil if client-side caching does not depend on it.
func (s *session) author(remembered bool) *logitem.Origin {
	if s.tracks != nil && (remembered || s.tracks.NoLoop) {
		author := s.srv.node.Origin(s.id, 0)
		return &author
	}
	return nil
}

// remembered reports for each command of a transaction whether the keys that it reads are remembered. CLIENT CACHING applies to
// the commands after it. So should CLIENT TRACKING, but it runs after all data have been read. Keys that are read by commands
// after it are therefore not remembered, and invalidateUntracked invalidates them.
func (c *cachingState) remembered(t *transaction, rules []commandRules) []bool {
	marks := make([]bool, len(t.queue))
	if c.tracks == nil {
		return marks
	}
	caching := c.caching
	for i, q := range t.queue {
		switch {
		case rules[q.Index].hooks.switchesTracking:
			return marks
		case rules[q.Index].hooks.caches != nil:
			caching = caching || q.refused == "" && rules[q.Index].hooks.caches(c.tracks, q.args)
		case q.MayRead():
			marks[i] = c.tracks.Remembers(caching)
		}
	}
	return marks
}

// invalidateUntracked invalidates the keys that a transaction has read in commands after CLIENT TRACKING.
func (s *session) invalidateUntracked(t *transaction) {
	if s.tracks == nil {
		return
	}
	behind := false
	for _, q := range t.queue {
		behind = behind || s.srv.rules[q.Index].hooks.switchesTracking
		if !behind || !q.MayRead() {
			continue
		}
		if keys, err := q.Spec.AppendKeys(nil, q.args); err == nil && len(keys) > 0 {
			s.srv.node.Tracking.InvalidateKeys(s.tracks, keys)
		}
	}
}
