package replicas

import "time"

// State says how far a replica has progressed.
type State byte

// The states of a replica, in their order.
const (
	Waiting  State = iota // waiting for an export to be written
	Fetching              // the export is being sent
	Online                // the stream is being sent
)

// String returns the name of the state in INFO.
func (s State) String() string { return [...]string{"wait_bgsave", "send_bulk", "online"}[s] }

// Counters count what has happened since the start, or since ResetCounters.
type Counters struct {
	Full           int64 // requests that needed a snapshot
	Partial        int64 // requests that were served from the backlog
	PartialRefused int64 // requests that asked to continue at an offset, but needed a snapshot
	Exports        int64 // snapshots that were written for replicas
}

// Status describes a Hub at one moment.
type Status struct {
	Counters
	End      Position // the end of the stream, with the ID that replicas see
	Backlog  int64    // bytes before End from which a replica can continue
	Memory   int64    // bytes of the stream in memory: the backlog, and older bytes that replicas still need
	Replicas []Info   // oldest first
}

// Info describes a replica.
type Info struct {
	Host, Port string // where the replica says it listens
	State      State
	Offset     int64         // the highest offset that it has acknowledged
	Lag        time.Duration // time since the replica was last heard from; 0 unless it is online
}

// Status returns the current state.
func (h *Hub) Status(now time.Time) Status {
	publicID := h.node.IDMapper()
	h.mu.Lock()
	defer h.mu.Unlock()
	st := Status{Counters: h.counters, End: h.backlog.position()}
	if h.backlog.on() {
		st.End.ID = publicID(st.End.ID)
		st.Backlog = st.End.Offset - h.backlog.start()
	}
	st.Memory = st.Backlog
	for _, r := range h.replicas {
		info := Info{Host: r.request.Host, Port: r.request.Port, State: r.state, Offset: r.acknowledged}
		if r.state == Online {
			info.Lag = max(0, now.Sub(r.lastHeard()))
		}
		st.Replicas = append(st.Replicas, info)
		st.Memory = max(st.Memory, r.pending())
	}
	return st
}

// OffsetAfter returns the replication offset of a node that has applied the entry at index, or 0 while the stream is off. If later entries
// have added bytes, the result is rounded down to a block of 32 KiB, and is not lower than the start of the oldest block.
func (h *Hub) OffsetAfter(index uint64) int64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.backlog.on() {
		return 0
	}
	return h.backlog.offsetAfter(index)
}

// SentBytes returns the bytes that were sent to replicas since the start or the last ResetCounters. It takes no lock.
func (h *Hub) SentBytes() int64 { return h.sent.Load() }

// ResetCounters sets the Counters to 0.
func (h *Hub) ResetCounters() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.counters = Counters{}
	h.sent.Store(0)
}
