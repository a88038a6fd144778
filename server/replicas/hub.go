package replicas

import (
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/cluster/panics"
)

// Settings are the parameters of a Hub that may change.
type Settings struct {
	BacklogBytes int64         // repl-backlog-size
	Timeout      time.Duration // repl-timeout
	Limit        Limit         // client-output-buffer-limit for the replica class
	Delay        time.Duration // repl-diskless-sync-delay
	MaxWaiting   int           // repl-diskless-sync-max-replicas: the delay ends when this many replicas wait; 0 for no limit
}

// Limit limits the stream bytes that are pending for a replica. The replica is disconnected above Hard bytes, or if it stays at Soft bytes
// or more for longer than SoftFor. 0 bytes means no limit. A hard limit below the size of the backlog counts as that size.
type Limit struct {
	Hard, Soft int64
	SoftFor    time.Duration
}

// Why replicas are disconnected.
var (
	errLimit     = errors.New("the stream that waits for it exceeds client-output-buffer-limit")
	errTimeout   = errors.New("it was silent, or did not read, for longer than repl-timeout")
	errRestarted = errors.New("the stream does not continue on this node: it has a new id, or the node was sent a snapshot")
)

// Hub holds the backlog and the replicas of a node. Its methods may be called from any goroutine. It never calls its Node with its
// mutex locked, so Append may be called under a lock that the Node needs.
type Hub struct {
	// Fatal receives the panics of goroutines that the Hub has started. If it is nil, the panic propagates. Set it before the first use.
	Fatal func(error)

	node Node
	dir  string
	log  *slog.Logger
	wake chan struct{}  // tells Run that a replica is waiting
	done sync.WaitGroup // the goroutines of the replicas
	sent atomic.Int64   // see SentBytes

	mu       sync.Mutex // also guards the state of all replicas and exports
	settings Settings
	backlog  backlog
	replicas []*Replica // oldest first
	writing  *export    // the export that is being written, or nil
	counters Counters
}

// NewHub returns a Hub whose stream is off. Its temporary files are in the directory dir. Call Configure before any other method.
func NewHub(node Node, dir string, log *slog.Logger) *Hub {
	return &Hub{node: node, dir: dir, log: log, wake: make(chan struct{}, 1)}
}

// Configure applies settings.
func (h *Hub) Configure(s Settings) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.settings = s
	h.backlog.size = s.BacklogBytes
	h.backlog.trim()
	signal(h.wake)
}

// Append copies the bytes that the entry at index added to the stream. start is the position at which they begin. Append does not wait for
// replicas.
//
// If start is not the end of the backlog, the backlog restarts at that position, and the replicas that were reading it are disconnected. So
// a call without data announces a new position. An empty start.ID switches the backlog off.
func (h *Hub) Append(index uint64, start Position, data []byte) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if start != h.backlog.position() {
		h.dropIf(errRestarted, func(r *Replica) bool { return r.cursor.valid() })
		h.backlog.restart(start)
	}
	if !h.backlog.on() || len(data) == 0 {
		return
	}
	h.backlog.append(index, data)
	if hard := h.settings.Limit.Hard; hard > 0 {
		h.dropIf(errLimit, func(r *Replica) bool { return r.pending() > max(hard, h.backlog.size) })
	}
	for _, r := range h.replicas {
		if r.state == Online {
			signal(r.wake)
		}
	}
}

// Attach makes a client a replica, and starts the goroutine that writes to it. Nobody else may write to conn afterwards. The caller must
// call Replica.Close when the connection ends. If the request is for the stream, the stream must be on.
func (h *Hub) Attach(conn Conn, q Request) *Replica {
	now := time.Now()
	r := &Replica{hub: h, conn: conn, request: q, wake: make(chan struct{}, 1), gone: make(chan struct{}), asked: now, heard: now}
	publicID := h.node.IDMapper()
	h.mu.Lock()
	defer h.mu.Unlock()
	r.cursor = h.find(q, publicID)
	h.replicas = append(h.replicas, r)
	if r.cursor.valid() {
		r.state = Online
		h.counters.Partial++
		id := publicID(h.backlog.id)
		h.done.Go(panics.Guard(h.Fatal, func() { r.end(r.resume(id)) }))
		return r
	}
	h.counters.Full++
	if q.PSYNC && q.From.ID != "?" {
		h.counters.PartialRefused++
	}
	h.joinExport(r)
	h.done.Go(panics.Guard(h.Fatal, func() { r.end(r.synchronize(publicID)) }))
	return r
}

// CanContinue reports whether the backlog has what a request asks for, so that it needs no snapshot.
func (h *Hub) CanContinue(q Request) bool {
	publicID := h.node.IDMapper()
	h.mu.Lock()
	defer h.mu.Unlock()
	c := h.find(q, publicID)
	return c.valid()
}

// find returns the place in the backlog at which a request continues. The cursor is invalid if there is no such place. The caller holds the
// mutex.
func (h *Hub) find(q Request, publicID func(id string) string) cursor {
	if !q.PSYNC || q.OnlySnapshot || !strings.EqualFold(q.From.ID, publicID(h.backlog.id)) {
		return cursor{}
	}
	return h.backlog.find(q.From.Offset)
}

// Check disconnects the replicas that exceed the soft limit or the timeout. It should be called several times a second.
func (h *Hub) Check(now time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.dropIf(errLimit, func(r *Replica) bool { return r.exceedsSoft(h.settings.Limit, now) })
	h.dropIf(errTimeout, func(r *Replica) bool { return r.silence(now) > h.settings.Timeout })
}

// Disconnect disconnects all replicas that want the stream, and logs reason as the cause.
func (h *Hub) Disconnect(reason error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.dropIf(reason, (*Replica).wantsStream)
}

// HasStreamReplicas reports whether there is a replica that wants the stream.
func (h *Hub) HasStreamReplicas() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.ContainsFunc(h.replicas, (*Replica).wantsStream)
}

// Wait waits until the goroutines of the replicas have ended. All replicas must have been closed.
func (h *Hub) Wait() { h.done.Wait() }

// dropIf removes the replicas that meet a condition, and disconnects them. reason is the error to log, or nil if nothing went wrong. The
// caller holds the mutex.
func (h *Hub) dropIf(reason error, condition func(r *Replica) bool) {
	h.replicas = slices.DeleteFunc(h.replicas, func(r *Replica) bool {
		if !condition(r) {
			return false
		}
		r.why = reason
		r.cursor = cursor{}
		close(r.gone)
		r.conn.Disconnect()
		return true
	})
}

// signal sends a value to a channel of capacity 1, unless the channel is already full.
func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
