package router

import (
	"context"
	"time"

	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/relay"
)

// This file gets invalidations from members, for a client that tracks keys in groups of which this node has no copy.

// broadcastCheck is the interval at which followBroadcast replaces streams that have broken.
const broadcastCheck = 250 * time.Millisecond

// relayState is the state that a client keeps on other nodes.
type relayState struct {
	streams       *relay.Client // nil until it is needed
	tracks        bool          // streams.Track has been called, so invalidations reach the client
	stopBroadcast func()        // stops the followBroadcast goroutine, and waits for it; nil if there is none
}

// streamsOf returns the streams of the client.
func (s *relayState) streamsOf(c *Client) *relay.Client {
	if s.streams == nil {
		s.streams = c.router.pool.NewClient()
	}
	if c.Tracks != nil && !s.tracks {
		s.track(c, false, nil)
	}
	return s.streams
}

// track passes the invalidations that members send on to the client. broadcast and sendPrefixes are as in relay.Client.Track.
func (s *relayState) track(c *Client, broadcast bool, sendPrefixes func()) {
	table, tracks := c.node.Tracking, c.Tracks
	s.tracks = true
	s.streams.Track(func(keys [][]byte) { table.InvalidateKeys(tracks, keys) }, broadcast, sendPrefixes)
}

func (s *relayState) endBroadcast() {
	if s.stopBroadcast != nil {
		s.stopBroadcast()
		s.stopBroadcast = nil
	}
}

// untrack ends tracking on all other nodes.
func (s *relayState) untrack() {
	s.endBroadcast()
	if s.tracks {
		s.streams.Untrack()
		s.tracks = false
	}
}

// RelayBroadcast is called after CLIENT TRACKING ON. With BCAST, it registers the client's prefixes with a member of each group of which
// this node has no copy. It also starts followBroadcast, which registers them again when a stream breaks or the cluster map changes.
func (c *Client) RelayBroadcast() {
	if !c.Tracks.Bcast {
		return
	}
	c.relays.endBroadcast()
	streams := c.relays.streamsOf(c)
	c.relays.track(c, true, func() {
		for _, route := range c.router.foreignRoutes() {
			x := c.openExchange(route.Group)
			x.send(c.relayHeader(route.Group), nil)
			x.take(true)
			x.close()
		}
	})
	h := c.relayHeader(core.RootGroup)
	h.WroteAt = 0
	ctx, cancel := context.WithCancel(c.node.Ctx)
	done := make(chan struct{})
	c.relays.stopBroadcast = func() {
		cancel()
		<-done
	}
	c.node.Go(func() {
		defer close(done)
		c.router.followBroadcast(ctx, streams, h)
	})
}

// followBroadcast keeps a client with BCAST subscribed to the groups of foreignRoutes until ctx ends.
func (r *Router) followBroadcast(ctx context.Context, streams *relay.Client, h relay.Header) {
	for ctx.Err() == nil {
		changed := r.groups.MapChanged()
		routes := r.foreignRoutes()
		streams.Retain(routes)
		var recheck <-chan time.Time
		for _, route := range routes {
			streams.Subscribe(ctx, route, h)
			recheck = time.After(broadcastCheck)
		}
		select {
		case <-changed:
		case <-recheck:
		case <-ctx.Done():
		}
	}
}

// foreignRoutes returns the routes to the groups that have slots or are about to get some, and of which this node has no copy.
func (r *Router) foreignRoutes() (routes []relay.Route) {
	m := r.node.ClusterMap()
	for i := range m.Groups {
		if g := &m.Groups[i]; r.groups.Hosted(g.Number) == nil && !(g.Slots.IsEmpty() && g.Incoming.IsEmpty()) {
			routes = append(routes, r.relayRoute(g))
		}
	}
	return routes
}
