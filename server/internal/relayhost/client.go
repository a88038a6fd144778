package relayhost

import (
	"context"
	"slices"
	"sync/atomic"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/internal/router"
	"github.com/redraftdb/redraft/server/push"
	"github.com/redraftdb/redraft/server/relay"
	"github.com/redraftdb/redraft/server/tracking"
)

// This file sets up the stream's router.Client to act as the client that a request's header describes.

// adoptUser adopts the user of a request, once this node's users are as up to date as the origin's. It returns false if that takes too
// long, or if the user has been deleted since.
func (s *stream) adoptUser(h *relay.Header) bool {
	c := s.client
	if s.node.Access().Index < h.ACLIndex {
		err := s.node.Cluster().WaitApplied(c.Deadline.Begin(core.StateTimeout), core.RootGroup, h.ACLIndex)
		c.Deadline.End()
		if err != nil {
			return false
		}
	}
	c.Rights = router.Rights{User: h.User, Generation: h.Generation}
	c.Rights.Update(s.node.Access())
	return c.Rights.Rules != nil
}

// adopt applies the rest of the header. It arranges for the stream to end when this node drops the copy g, because that is how the origin
// learns that the client's keys are no longer watched or tracked.
func (s *stream) adopt(g *groups.Copy, h *relay.Header) {
	c := s.client
	if !h.Watching {
		c.Unwatch()
	}
	if g != s.copy {
		s.release()
		c.Untrack()
		s.copy = g
		s.release = context.AfterFunc(g.Ctx, func() { s.node.Go(s.endSoon) })
	}
	s.confirms = h.Confirms
	s.reportsProgress = h.Progress
	s.result = relay.Result{Times: s.result.Times[:0]}
	c.Addr = h.Addr
	c.Options = router.Options{Level: h.Level, NoTouch: h.NoTouch, Imports: h.Imports, MarksScriptErrors: h.MarksScriptErrors}
	c.SetWroteAt(g.Number, h.WroteAt)
	c.Out.SetProtocol(h.Protocol)
	s.adoptTracking(h)
}

func (s *stream) adoptTracking(h *relay.Header) {
	c := s.client
	if t := c.Tracks; t != nil {
		dropped := func(prefix string) bool { _, found := slices.BinarySearch(h.Prefixes, prefix); return !found }
		if !h.Tracks || t.Bcast != h.Broadcast || slices.ContainsFunc(t.Prefixes, dropped) {
			c.Untrack()
		}
	}
	if !h.Tracks {
		return
	}
	o := tracking.Options{Bcast: h.Broadcast, NoLoop: h.NoLoop}
	if c.Tracks == nil || c.Tracks.Options != o || len(c.Tracks.Prefixes) != len(h.Prefixes) {
		c.Outbox.Enable()
		c.Tracks = s.node.Tracking.Enable(&tracker{client: c, copy: s.copy, broadcast: o.Bcast}, o, h.Prefixes)
	}
}

// A tracker passes the invalidations of one group on to the origin.
type tracker struct {
	client    *router.Client
	copy      *groups.Copy
	broadcast bool
	usersAt   atomic.Uint64 // the last change of the users that the origin has been told of
}

// ID implements tracking.Session.
func (t *tracker) ID() uint64 { return t.client.ID }

// Invalidate implements tracking.Session. The origin distinguishes the message from replies by its RESP3 type.
//
// With BCAST the message names keys that the client has never read. The origin checks them against the client's rights, so it must first
// know of the group's users.
func (t *tracker) Invalidate(m *push.Message, _ bool) {
	if usersAt := t.copy.UsersChangedAt(); t.broadcast && usersAt > t.usersAt.Load() {
		t.client.Outbox.PushBytes(relay.AppendUsers(nil, usersAt))
		t.usersAt.Store(usersAt)
	}
	t.client.Outbox.PushBytes(m.Bytes(true))
}

// Wants implements tracking.Filter. It accepts only the keys of this group: the client gets the invalidations of other groups from their
// members.
func (t *tracker) Wants(key []byte) bool { return t.copy.Owns(int(command.Slot(key))) }
