package replicas

import (
	"context"
	"errors"
	"io"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"
)

// failurePause is the time between a failed export and the next one. Replicas ask again every second, and each attempt may fill the disk
// until only Node.ReservedBytes are free.
const failurePause = 5 * time.Second

// errAbandoned ends an export that nobody waits for anymore.
var errAbandoned = errors.New("all its replicas have left")

// Content says what a snapshot contains.
type Content byte

// The contents that REPLCONF rdb-filter-only can ask for.
const (
	Everything Content = iota
	OnlyFunctions
	Nothing
)

// OwnShard is the Content for a master in a sharded cluster: the functions, and the keys in the master's slots. No stream follows it.
const OwnShard = Nothing + 1

// Node is what a Hub needs from its node: the data, and the ids that replicas see.
type Node interface {
	// Export waits until the data can be frozen, or ctx ends. Then it calls beforeFreeze, freezes the data, calls useSnapshot, and releases
	// the data. It returns the error from useSnapshot, or the error that kept it from calling useSnapshot.
	Export(ctx context.Context, content Content, beforeFreeze func(), useSnapshot func(Snapshot) error) error
	// IDMapper returns a function that turns the id of a stream into the 40 hexadecimal digits that replicas see. The Hub may call
	// that function with its mutex locked.
	IDMapper() func(id string) string
	// ReservedBytes returns how much space an export has to leave free on the disk.
	ReservedBytes() int64
}

// Snapshot is the frozen data of a Node.
type Snapshot struct {
	Position Position                // in the stream; Hub.Append has been called for all bytes before it
	DB       int                     // the database selected at Position; negative if the stream will send a SELECT first
	Write    func(w io.Writer) error // writes the data as an RDB file
}

// An export is a snapshot in a temporary file. Replicas that asked at the same time share one export.
type export struct {
	content Content
	users   atomic.Int32 // counts the replicas that use the export, plus Run while it writes. The last user closes the file

	frozen   chan struct{} // closed when the next three fields are final
	taken    bool          // the data has been frozen
	position Position
	db       int

	written chan struct{} // closed when the next three fields are final
	file    *os.File
	size    int64
	err     error
}

// release ends one use of the export.
func (e *export) release() {
	if e.users.Add(-1) == 0 && e.file != nil {
		_ = e.file.Close() // closing deletes the file
	}
}

// Run writes the exports that replicas wait for, one after the other, until ctx ends.
func (h *Hub) Run(ctx context.Context) {
	for ctx.Err() == nil {
		content, wait, found := h.nextExport(time.Now())
		wake := h.wake
		if found && wait <= 0 {
			err := h.export(ctx, content)
			if err == nil || errors.Is(err, errAbandoned) || ctx.Err() != nil {
				continue
			}
			h.log.Warn("no snapshot could be written for replicas", "error", err)
			wait, wake = failurePause, nil
		}
		var due <-chan time.Time
		if found {
			due = time.After(wait)
		}
		select {
		case <-wake:
		case <-due:
		case <-ctx.Done():
		}
	}
}

// needsExport reports whether the replica waits for an export that has not begun. The caller holds the mutex.
func (r *Replica) needsExport() bool { return r.state == Waiting && r.export == nil }

// nextExport returns what the next export contains, and how long to wait before starting it. found is false if no replica needs an export.
//
// Only replicas that sent PSYNC wait for more replicas to share their export. A client that sends SYNC is a tool, and usually comes alone.
func (h *Hub) nextExport(now time.Time) (content Content, wait time.Duration, found bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	count := 0
	for _, r := range h.replicas {
		if !r.needsExport() {
			continue
		}
		count++
		left := h.settings.Delay - now.Sub(r.asked)
		if !r.request.PSYNC || r.request.Urgent || left <= 0 || count == h.settings.MaxWaiting {
			return r.request.Content, 0, true
		}
		if !found {
			content = r.request.Content
			wait = left
			found = true
		}
	}
	return content, wait, found
}

// joinExport lets a new replica share the export that is being written, or otherwise wakes Run. The caller holds the mutex.
//
// That export holds data from before the request, so a replica can share it only if the replica has sent PSYNC and catches up with the
// stream afterwards. The new replica copies the cursor of another replica that uses the export.
func (h *Hub) joinExport(r *Replica) {
	e := h.writing
	i := slices.IndexFunc(h.replicas, func(other *Replica) bool { return e != nil && other.export == e && other.cursor.valid() })
	if i < 0 || !r.request.PSYNC || !r.wantsStream() || r.request.Content != e.content {
		signal(h.wake)
		return
	}
	r.cursor = h.replicas[i].cursor
	r.use(e)
}

// use gives the replica its export. The caller holds the mutex.
func (r *Replica) use(e *export) {
	r.export = e
	e.users.Add(1)
	signal(r.wake)
}

// export writes one export, for all replicas that wait for this content when the data is frozen.
func (h *Hub) export(ctx context.Context, content Content) error {
	e := &export{content: content, frozen: make(chan struct{}), written: make(chan struct{})}
	e.users.Store(1)
	defer e.release()
	e.err = h.node.Export(ctx, content, func() { h.assignExport(e) }, func(s Snapshot) error {
		h.begin(e, s)
		return h.writeFile(ctx, e, s)
	})
	if !e.taken {
		h.assignExport(e) // so that the replicas get the error
		close(e.frozen)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.writing = nil
	if e.err == nil {
		h.counters.Exports++
	}
	close(e.written)
	return e.err
}

// assignExport gives an export to the replicas that wait for its content, just before the data is frozen. Their cursors keep the stream
// from here on, however small the backlog is.
func (h *Hub) assignExport(e *export) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, r := range h.replicas {
		if r.needsExport() && r.request.Content == e.content {
			r.use(e)
			if r.wantsStream() && h.backlog.on() {
				r.cursor = cursor{h.backlog.last, h.backlog.last.end()}
			}
		}
	}
}

// begin moves the cursors of an export's replicas to the position at which the data was frozen, and disconnects the replicas that cannot
// continue the stream from there.
func (h *Hub) begin(e *export, s Snapshot) {
	h.mu.Lock()
	defer h.mu.Unlock()
	end := h.backlog.position()
	h.dropIf(errRestarted, func(r *Replica) bool {
		if r.export != e || !r.wantsStream() {
			return false
		}
		inBacklog := s.Position.ID == end.ID && s.Position.Offset <= end.Offset
		return !r.cursor.valid() || !inBacklog || s.Position.Offset < r.cursor.offset
	})
	for _, r := range h.replicas {
		if r.export == e && r.wantsStream() {
			r.cursor.moveTo(s.Position.Offset)
		}
	}
	e.taken = true
	e.position = s.Position
	e.db = s.DB
	h.writing = e
	close(e.frozen)
}

// errorReply returns the reply to a replica whose export has failed. After NOMASTERLINK a Redis server tries again later.
func errorReply(err error) string {
	return "-NOMASTERLINK no snapshot could be written: " + strings.Join(strings.Fields(err.Error()), " ") + "\r\n"
}
