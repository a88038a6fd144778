package changes

import (
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/server/internal/changes/reader"
	"github.com/redraftdb/redraft/server/internal/procmem"
)

// A budget keeps the replies to all consumers within the memory limit of the node's container. Without it, a consumer that fails over would
// make one node after another run out of memory, at the same large change.
//
//  1. A reply reserves memory before it grows.
//  2. A reply ends early once it uses a small share of the remaining room. So each additional stalled consumer holds less memory.
//  3. The reservation lasts until the server's next tick. By then the reply has been sent, or counts as the memory of its client.
//  4. If a change does not fit, the error is TRYAGAIN if garbage or other replies took up the room, and otherwise OOM; see explain.
type budget struct {
	monitor  monitor
	reserved atomic.Int64 // bytes
	finished atomic.Int64 // the share of reserved that belongs to complete replies

	mu          sync.Mutex // held during a garbage collection; guards the fields below
	collectedAt time.Time
	cleanRoom   int64 // the ceiling after that collection
}

// monitor is what a budget needs from a procmem.Monitor.
type monitor interface {
	LastRoom() int64
	Usage() (limit, needed int64)
	Release()
}

const (
	copiesInReply = 3         // a change is joined from its frames, encoded, and moved to the client's output
	reserveStep   = 256 << 10 // bytes; every reply may take one step without a reservation
	sharesOfRoom  = 16

	collectEvery = 5 * time.Second // minimum time between garbage collections for changes that do not fit
)

// memoryFor returns how many bytes a reply needs for a change or a page whose frames total the given number of bytes.
func memoryFor(bytes int64) int64 { return bytes + (copiesInReply-1)*min(bytes, reader.MovedFrom) }

// tick ends the reservations of complete replies.
func (b *budget) tick() { b.reserved.Add(-b.finished.Swap(0)) }

// A reservation is the reader.Memory of one reply or page. Its sizes are in bytes.
type reservation struct {
	budget         *budget
	share          int64 // the size at which the reply ends early; see step 2 at budget
	ceiling        int64 // limit on the total reservations of all replies; see measure
	measured       bool
	used, reserved int64
}

// begin returns an empty reservation. The caller must call its end method.
func (b *budget) begin() *reservation {
	return &reservation{budget: b, share: max(reserveStep/2, (b.monitor.LastRoom()-b.reserved.Load())/sharesOfRoom)}
}

// ceiling returns how much all replies together may take. That includes half of the margin between the point at which writes are rejected
// and the container's limit, so that consumers can continue while memory is full.
func (b *budget) ceiling() int64 {
	room := b.monitor.LastRoom()
	if room > procmem.Unlimited/2 {
		return room
	}
	limit, needed := b.monitor.Usage()
	return (b.monitor.LastRoom() + limit - needed) / 2 // Usage took a new measurement, so room is out of date
}

// roomWithoutGarbage is the ceiling after a recent garbage collection. Until a collection has run, the monitor counts the buffers of
// earlier replies as memory in use.
func (b *budget) roomWithoutGarbage() int64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	if time.Since(b.collectedAt) < collectEvery {
		return max(b.cleanRoom, b.ceiling())
	}
	b.monitor.Release()
	b.cleanRoom = b.ceiling()
	b.collectedAt = time.Now()
	return b.cleanRoom
}

// measure sets the ceiling, unless it is already set. That must happen before the reply becomes large, or its memory would count twice.
func (r *reservation) measure() {
	if !r.measured {
		r.ceiling = r.budget.ceiling()
		r.measured = true
	}
}

// explain converts err into the error for a consumer. A reader.NoRoom becomes TRYAGAIN if the change would fit on its own, and otherwise
// OOM, so that the consumer does not retry forever. Other errors stay as they are.
func (r *reservation) explain(err error) error {
	change, ok := errors.AsType[*reader.NoRoom](err)
	if !ok {
		return err
	}
	needed := memoryFor(change.Bytes) + change.Extra
	room := r.budget.roomWithoutGarbage()
	others := r.budget.reserved.Load() - r.reserved
	if needed <= room+others {
		return reader.ErrMemory
	}
	return change.Lasting(needed, room)
}

// Reserve implements reader.Memory.
func (r *reservation) Reserve(bytes int64) error { return r.ReserveMoved(copiesInReply * bytes) }

// ReserveMoved implements reader.Memory.
func (r *reservation) ReserveMoved(bytes int64) error {
	if missing := r.used + bytes - r.reserved - reserveStep; missing > 0 {
		r.measure()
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

// end ends the reservation at the next tick.
func (r *reservation) end() { r.budget.finished.Add(r.reserved) }

// cancel immediately ends the reservation of a failed reply. Otherwise a quick retry would mistake it for another consumer's reservation.
func (r *reservation) cancel() {
	r.budget.reserved.Add(-r.reserved)
	r.used, r.reserved = 0, 0
}
