// Package relayhost runs the commands that other nodes relay to this node, because they have no copy of the commands' group.
//
// Each request names a group and describes its client. Its commands become a router.Request for this node's copy. Commands that the copy
// rejects are returned to the origin (the node that the client is connected to), which finds the right group.
//
// An origin sends its requests over a relay stream. The origin counts the commands, shows them to its monitors, and enforces the limits for
// its client. So a stream is not a client of this node: CLIENT commands, pauses, maxclients and the idle timeout do not apply to it. A
// stream runs on its own goroutine, not in the event loop.
package relayhost

import (
	"context"
	"io"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/redraftdb/redraft/cluster/panics"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/internal/leaders"
	"github.com/redraftdb/redraft/server/internal/router"
	"github.com/redraftdb/redraft/server/relay"
)

// Config holds what a Host needs.
type Config struct {
	Node    *core.Node
	Groups  *groups.Set
	Leaders *leaders.View
	Router  *router.Router
	// NewID returns an ID that no client of this node has had.
	NewID func() uint64
	// Patience is how long an origin waits to hear from this node before it gives up.
	Patience time.Duration
}

// A Host serves the streams of all origins. Any goroutine may use it.
type Host struct {
	cfg     Config
	relays  relay.Host
	running sync.WaitGroup

	mu      sync.Mutex
	streams map[*stream]struct{}
}

// NewHost returns a Host without streams.
func NewHost(cfg Config) *Host {
	h := &Host{cfg: cfg, streams: map[*stream]struct{}{}}
	h.relays.Patience = cfg.Patience
	h.relays.Fatal = cfg.Node.Fatal
	h.relays.Snapshots = func(group int) (io.ReadCloser, int64, error) { return cfg.Groups.OpenOwnSnapshot(cfg.Node.Ctx, group) }
	return h
}

// Serve serves a connection from the node with the given ID, until it ends.
func (h *Host) Serve(from string, conn net.Conn) {
	defer panics.Catch(h.cfg.Node.Fatal, nil)
	h.relays.Serve(from, conn, func(conn *relay.Conn) relay.Session {
		id := h.cfg.NewID()
		h.mu.Lock()
		defer h.mu.Unlock()
		if !h.takesRequests() { // under the lock, so that Disconnect finds the stream
			return nil
		}
		s := newStream(h, id, conn)
		h.streams[s] = struct{}{}
		h.running.Add(1)
		return s
	})
}

func (h *Host) takesRequests() bool { return h.cfg.Node.ServesClients() && !h.cfg.Node.Removed.Load() }

func (h *Host) remove(s *stream) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.streams, s)
	h.running.Done()
}

func (h *Host) all() []*stream {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Collect(maps.Keys(h.streams))
}

// Len returns the number of streams.
func (h *Host) Len() int { return len(h.all()) }

// EndIdle ends the streams that are not running a request, or whose command is blocked locally and not in the replicated state. It returns
// the number of streams that remain.
func (h *Host) EndIdle() (left int) {
	for _, s := range h.all() {
		if b := s.client.Blocked.Load(); b != nil && b.Origin == nil { // the command has no ID in the replicated state
			s.Kill()
		} else if !s.killIfIdle() { // an idle stream has now ended; a busy stream remains
			left++
		}
	}
	return left
}

// Drain waits until the origins have noticed that their streams have ended; see relay.Host.Drain.
func (h *Host) Drain(ctx context.Context) { h.relays.Drain(ctx) }

// Disconnect ends all streams immediately.
func (h *Host) Disconnect() {
	for _, s := range h.all() {
		s.Kill()
	}
}

// Wait waits until all streams have ended. The node must be stopping.
func (h *Host) Wait() { h.running.Wait() }
