package changes

import (
	"sync/atomic"

	"github.com/redraftdb/redraft/server/internal/changes/reader"
	"github.com/redraftdb/redraft/server/internal/procmem"
)

// A budget keeps the replies to all consumers within the memory limit of the node's container. Without it, a consumer that fails over
// would make one node after the other run out of memory, at the same large change.
//
//  1. A reply reserves memory before it grows.
//  2. It ends early once it has a small share of the room that is left. So each further consumer that stalls holds less.
//  3. The reservation lasts until the server's next tick. By then the reply has been sent, or counts as the memory of its client.
type budget struct {
	monitor  monitor
	reserved atomic.Int64 // bytes
	finished atomic.Int64 // the part of them whose replies are complete
}

// monitor is what a budget needs of a procmem.Monitor.
type monitor interface {
	LastRoom() int64
	Usage() (limit, needed int64)
}

const (
	copiesInReply = 3         // a change is joined from its frames, encoded, and moved to the client's output
	reserveStep   = 256 << 10 // bytes; every reply may take one step without a reservation
	sharesOfRoom  = 16
)

// tick ends the reservations of complete replies.
func (b *budget) tick() { b.reserved.Add(-b.finished.Swap(0)) }

// A reservation is the reader.Memory of one reply or page. Its sizes are in bytes.
type reservation struct {
	budget         *budget
	share          int64 // see step 2
	ceiling        int64 // for the reservations of all replies; measured before this one becomes large
	used, reserved int64
}

// begin returns an empty reservation. The caller calls its method end.
func (b *budget) begin() *reservation {
	return &reservation{budget: b, share: max(reserveStep/2, (b.monitor.LastRoom()-b.reserved.Load())/sharesOfRoom)}
}

// ceiling returns how much all replies together may take. That includes half of the margin between the point at which writes are rejected and
// the container's limit, so that consumers can go on while memory is full.
func (b *budget) ceiling() int64 {
	room := b.monitor.LastRoom()
	if room > procmem.Unlimited/2 {
		return room
	}
	limit, needed := b.monitor.Usage()
	return (b.monitor.LastRoom() + limit - needed) / 2 // Usage has measured again
}

// Reserve implements reader.Memory.
func (r *reservation) Reserve(bytes int64) error { return r.ReserveOnce(copiesInReply * bytes) }

// ReserveOnce implements reader.Memory.
func (r *reservation) ReserveOnce(bytes int64) error {
	if missing := r.used + bytes - r.reserved - reserveStep; missing > 0 {
		if r.reserved == 0 {
			r.ceiling = r.budget.ceiling()
		}
		step := max(missing, reserveStep)
		all := r.budget.reserved.Add(step)
		if all > r.ceiling {
			r.budget.reserved.Add(-step)
			return reader.ErrMemory
		}
		r.reserved += step
	}
	r.used += bytes
	return nil
}

// Scarce implements reader.Memory.
func (r *reservation) Scarce() bool { return r.used >= r.share }

func (r *reservation) end() { r.budget.finished.Add(r.reserved) }
