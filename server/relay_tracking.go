package server

import (
	"context"
	"time"

	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/relay"
)

// This file gets invalidations from members, for a client that tracks keys in groups of which this node has no copy.

// broadcastCheck is the interval at which followBroadcast replaces streams that have broken.
const broadcastCheck = 250 * time.Millisecond

// relayClient returns the streams of the session.
func (s *session) relayClient() *relay.Client {
	if s.relays == nil {
		s.relays = s.srv.relayPool.NewClient()
	}
	if s.tracks != nil && !s.relaysTrack {
		s.trackRelayed(false, nil)
	}
	return s.relays
}

// trackRelayed calls relay.Client.Track.
func (s *session) trackRelayed(broadcast bool, first func()) {
	table, client := s.srv.node.Tracking, s.tracks
	s.relaysTrack = true
	s.relays.Track(func(keys [][]byte) { table.InvalidateKeys(client, keys) }, broadcast, first)
}

// relayBroadcast is called after CLIENT TRACKING ON. With BCAST, it gives the client's prefixes to a member of each group of which this
// node has no copy, and sees to it that there always is such a member.
func (s *session) relayBroadcast() {
	if !s.tracks.Bcast {
		return
	}
	s.endBroadcast()
	client := s.relayClient()
	s.trackRelayed(true, func() {
		for _, route := range s.srv.foreignRoutes() {
			r := s.acquire(route.Group)
			r.send(s.relayHeader(route.Group), nil)
			r.take(true)
			r.close()
		}
	})
	h := s.relayHeader(core.RootGroup)
	h.WroteAt = 0
	ctx, cancel := context.WithCancel(s.srv.node.Ctx)
	done := make(chan struct{})
	s.stopBroadcast = func() { cancel(); <-done }
	s.srv.node.Go(func() {
		defer close(done)
		s.srv.followBroadcast(ctx, client, h)
	})
}

// followBroadcast keeps a client with BCAST subscribed to the groups of foreignRoutes until ctx ends.
func (s *Server) followBroadcast(ctx context.Context, client *relay.Client, h relay.Header) {
	for ctx.Err() == nil {
		changed := s.groups.MapChanged()
		routes := s.foreignRoutes()
		client.Retain(routes)
		var again <-chan time.Time
		for _, route := range routes {
			client.Subscribe(ctx, route, h)
			again = time.After(broadcastCheck)
		}
		select {
		case <-changed:
		case <-again:
		case <-ctx.Done():
		}
	}
}

// foreignRoutes returns the routes to the groups that have slots or are to get some, and of which this node has no copy.
func (s *Server) foreignRoutes() (routes []relay.Route) {
	m := s.node.ClusterMap()
	for i := range m.Groups {
		if g := &m.Groups[i]; s.groups.Hosted(g.Number) == nil && !(g.Slots.IsEmpty() && g.Incoming.IsEmpty()) {
			routes = append(routes, s.relayRoute(g))
		}
	}
	return routes
}

func (r *relayState) endBroadcast() {
	if r.stopBroadcast != nil {
		r.stopBroadcast()
		r.stopBroadcast = nil
	}
}

// untrackRelayed ends tracking at all members.
func (r *relayState) untrackRelayed() {
	if r.endBroadcast(); r.relaysTrack {
		r.relays.Untrack()
		r.relaysTrack = false
	}
}
