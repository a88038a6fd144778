package access

import "sync"

// A Holdback delays what happens outside the log, such as a command for MONITOR, until the node may show it to its clients.
//
// Without it, a client would see too much if its node lags:
//
//  1. The leader acknowledges ACL DELUSER.
//  2. Somebody sends a command with a secret.
//  3. The client's node hears of that command before it has applied the deletion.
//
// Deliveries keep their order, and all that are waiting share one call of Confirm. The exported fields must be set before the first use. Any
// goroutine may call the methods, even with a machine's lock held: they do not block.
type Holdback struct {
	// Confirm returns once the node has disconnected the clients whose rights were taken away before the call. It returns false if the node
	// stops first.
	Confirm func() bool
	Go      func(func())
	// Take reports whether a long backlog may allocate some bytes.
	Take func(bytes int64) bool

	mu      sync.Mutex
	waiting []func()
	size    int  // of waiting, in bytes
	running bool // run has not finished the earlier deliveries
}

const (
	shortBacklog = 256 << 10 // bytes that may wait without asking Take
	deliverySize = 128       // bytes that a delivery needs in addition to its content
)

// Add calls deliver after a confirmation that begins later. deliver keeps size bytes alive. If there is no memory for them, Add drops the
// delivery and returns false.
func (h *Holdback) Add(size int, deliver func()) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	size += deliverySize
	if h.size+size > shortBacklog && !h.Take(int64(size)) {
		return false
	}
	h.waiting = append(h.waiting, deliver)
	h.size += size
	h.start()
	return true
}

// Begin makes the Holdback busy until a confirmation that begins later has succeeded.
func (h *Holdback) Begin() {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.waiting) == 0 {
		h.waiting = append(h.waiting, func() {})
		h.start()
	}
}

// IsBusy reports whether an earlier call of Add or Begin is unfinished.
func (h *Holdback) IsBusy() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.running
}

// start starts run, unless it is running. The caller holds the mutex.
func (h *Holdback) start() {
	if !h.running {
		h.running = true
		h.Go(h.run)
	}
}

func (h *Holdback) run() {
	for batch := h.next(); batch != nil; batch = h.next() {
		if !h.Confirm() {
			continue
		}
		for _, deliver := range batch {
			deliver()
		}
	}
}

// next removes and returns the waiting deliveries. If there are none, run must end.
func (h *Holdback) next() (batch []func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	batch = h.waiting
	h.waiting = nil
	h.size = 0
	h.running = batch != nil
	return batch
}
