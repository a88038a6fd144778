// Package maxmemory keeps the memory of the leader within maxmemory by evicting keys.
//
//  1. A session that is about to write calls MakeRoom, which chooses victims until enough memory would be free, or until the write
//     has waited as long as maxmemory-eviction-tenacity allows.
//  2. The Run goroutine spares the victims that are in use on other nodes, and proposes the deletion of the rest.
//  3. Victims whose deletion has not been applied yet count as deleted. Otherwise concurrent writers would choose too many victims.
//
// Package fsm/eviction decides which keys are the victims. Nodes other than the leader never evict on their own.
//
// In a sharded cluster each group has an Evictor, which keeps the group within its Share.
package maxmemory

import (
	"context"
	"math"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/redraftdb/redraft/fsm"
)

// Machine is the part of fsm.Machine that an Evictor needs.
type Machine interface {
	// MaxMemory returns how many bytes the leader may use; 0 for no limit.
	MaxMemory() int64
	// Tenacity returns maxmemory-eviction-tenacity, from 0 to 100.
	Tenacity() int
	// Choose returns victims that free at least need bytes, or as many as one call may return. It returns none if no key may be
	// evicted.
	Choose(ev *fsm.Eviction, elapsed int64, seed uint64, need int64) []fsm.Victim
}

// Config connects an Evictor to its server. Any goroutine may call the functions.
type Config struct {
	Machine Machine
	Used    func() int64 // used memory, in bytes; in a sharded cluster, maxmemory plus the group's size minus its Share
	Leads   func() bool  // reports whether this node leads
	// Overdraft is fsm.Machine.Overdraft. It may be nil.
	Overdraft func() int64
	// MayEvictLater is fsm.Machine.MayEvictLater. It may be nil.
	MayEvictLater func(need int64) bool
	// ClockLag returns how many ms the machine's clock is behind the present time in the log. Leave it nil if the machine measures that
	// itself (fsm.Machine.SetClockLag).
	ClockLag func() int64
	// SortInUse, if not nil, finds the victims that other nodes have read, moves them to the front with the most used key first, and returns
	// their number. When ctx ends, it stops waiting for those nodes.
	SortInUse func(ctx context.Context, victims []fsm.Victim) (inUse int)
	// Propose proposes items as one entry of the log, and waits until it has been applied.
	Propose func(ctx context.Context, items [][]byte) error
}

// Evictor evicts keys of the leader. Its methods may be called from any goroutine.
type Evictor struct {
	c    Config
	wake chan struct{} // has a capacity of 1

	// Only the Run goroutine uses these.
	commitTime time.Duration // how long the last deletion took
	fruitless  int           // the number of batches in a row of which spare would have left too little

	mu        sync.Mutex
	chosen    fsm.Eviction
	queue     []fsm.Victim  // victims whose deletion has not been proposed yet
	bytes     int64         // size of all victims that have not been deleted yet
	repaid    int64         // the part of Config.Overdraft for which victims have been chosen, or are not needed
	progress  chan struct{} // closed and replaced when deletions are done, or have failed
	overSince time.Time     // when memory went over the limit; zero if it is not over the limit
	overTotal time.Duration // total length of the earlier periods over the limit
}

// New returns an Evictor. It evicts nothing before Run is called.
func New(c Config) *Evictor {
	return &Evictor{c: c, wake: make(chan struct{}, 1), progress: make(chan struct{})}
}

// maxPendingBytes returns how many bytes of victims may wait for their deletion before writers have to wait too. That is roughly the amount
// by which memory may exceed its limit, and enough for several log entries.
func (ev *Evictor) maxPendingBytes() int64 { return max(256<<10, ev.c.Machine.MaxMemory()>>8) }

// chooseForWrite calls choose with the time limit of a write. It also returns the resulting values of ev.bytes and ev.progress.
func (ev *Evictor) chooseForWrite(started time.Time) (enough bool, bytes int64, progress <-chan struct{}) {
	ev.mu.Lock()
	defer ev.mu.Unlock()
	enough = ev.choose(started, ev.timeLimit())
	return enough, ev.bytes, ev.progress
}

// MakeRoom chooses victims until memory is within its limit again. It returns false if evicting keys cannot achieve that. If choosing takes
// longer than a write may wait, MakeRoom returns true, and the Run goroutine chooses the remaining victims.
func (ev *Evictor) MakeRoom(ctx context.Context) bool {
	for started := time.Now(); ; {
		enough, bytes, progress := ev.chooseForWrite(started)
		switch {
		case enough && bytes <= ev.maxPendingBytes():
			return true
		case bytes == 0:
			return false
		case !ev.c.Leads(): // the deletions would keep failing; the write will fail too, and is then sent to the leader
			return true
		}
		select { // pending deletions may be enough
		case <-progress:
		case <-ctx.Done():
			return enough
		}
	}
}

// longestRepayment is well below the second after which a delivery between groups is given up.
const longestRepayment = 500 * time.Millisecond

// AwaitRepayment waits until there are victims for the copies that have exceeded maxmemory. A write that may copy more must call it before
// MakeRoom, because a copy takes far less time than evicting short keys for it. It gives up after longestRepayment, so that a huge value
// does not make other writes fail.
func (ev *Evictor) AwaitRepayment(ctx context.Context) {
	if !ev.isOverdrawn() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, longestRepayment)
	defer cancel()
	for ev.c.Leads() {
		_, bytes, progress := ev.chooseForWrite(time.Now())
		if bytes == 0 || !ev.isOverdrawn() {
			return
		}
		select {
		case <-progress:
		case <-ctx.Done():
			return
		}
	}
}

func (ev *Evictor) isOverdrawn() bool {
	ev.mu.Lock()
	defer ev.mu.Unlock()
	return ev.repaid < ev.overdraft()
}

func (ev *Evictor) overdraft() int64 {
	if ev.c.Overdraft == nil {
		return 0
	}
	return ev.c.Overdraft()
}

// WaitEvicted calls MakeRoom, and then waits until the victims have been deleted.
func (ev *Evictor) WaitEvicted(ctx context.Context) {
	ev.MakeRoom(ctx)
	for {
		ev.mu.Lock()
		bytes, progress := ev.bytes, ev.progress
		ev.mu.Unlock()
		if bytes == 0 {
			return
		}
		select {
		case <-progress:
		case <-ctx.Done():
			return
		}
	}
}

// timeLimit returns how long a write may look for keys to evict. It grows with maxmemory-eviction-tenacity as in Redis.
func (ev *Evictor) timeLimit() time.Duration {
	t := ev.c.Machine.Tenacity()
	switch {
	case t <= 10:
		return time.Duration(t) * 50 * time.Microsecond
	case t < 100:
		return time.Duration(500 * math.Pow(1.15, float64(t-10)) * float64(time.Microsecond))
	}
	return math.MaxInt64
}

// excess returns how many bytes must be evicted in addition to the current victims. The caller holds ev.mu.
func (ev *Evictor) excess() int64 {
	limit := ev.c.Machine.MaxMemory()
	if limit == 0 {
		return 0
	}
	return ev.c.Used() - ev.bytes - limit
}

// choose chooses victims until there are enough, or until limit has passed since started. It returns false if it runs out of keys to evict
// first. The caller holds ev.mu.
//
// Keys that transactions hold count as victims that will be chosen later. A writer must not wait for them: it may be bringing the part or the
// message that those transactions need.
func (ev *Evictor) choose(started time.Time, limit time.Duration) bool {
	for {
		need := ev.excess()
		if need <= 0 {
			ev.repaid = ev.overdraft()
			return true
		}
		var elapsed int64
		if ev.c.ClockLag != nil {
			elapsed = ev.c.ClockLag()
		}
		victims := ev.c.Machine.Choose(&ev.chosen, elapsed, rand.Uint64(), need)
		if len(victims) == 0 {
			return ev.c.MayEvictLater != nil && ev.c.MayEvictLater(need)
		}
		for _, v := range victims {
			ev.bytes += v.Bytes
			ev.repaid += v.Bytes
		}
		ev.repaid = min(ev.repaid, ev.overdraft())
		ev.queue = append(ev.queue, victims...)
		ev.wakeUp()
		if time.Since(started) >= limit {
			return true
		}
	}
}

// wakeUp wakes the Run goroutine.
func (ev *Evictor) wakeUp() {
	select {
	case ev.wake <- struct{}{}:
	default:
	}
}

// Run deletes victims, and chooses more as long as memory is over its limit. It returns when ctx ends.
func (ev *Evictor) Run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-ev.wake:
		}
		for ctx.Err() == nil {
			victims := ev.take()
			if len(victims) == 0 {
				break
			}
			victims = ev.spare(ctx, victims)
			if len(victims) == 0 {
				continue
			}
			began := time.Now()
			err := ev.c.Propose(ctx, deletions(victims))
			ev.commitTime = time.Since(began)
			ev.deletionDone(victims)
			if err != nil {
				break
			}
		}
	}
}

// The limits of spare.
const (
	longestCheck  = 250 * time.Millisecond // how long it waits for other nodes
	hurriedCheck  = 25 * time.Millisecond  // the same while writers wait, unless a commit takes longer
	maxFruitless  = 16                     // batches
	smallestYield = 8                      // after that many, one in this number of victims is deleted even if it is in use
)

// spare forgets the victims that are in use on other nodes, and returns the others. If nearly all keys are in use, the least used ones must
// go, or writers would wait for ever.
func (ev *Evictor) spare(ctx context.Context, victims []fsm.Victim) []fsm.Victim {
	if ev.c.SortInUse == nil {
		return victims
	}
	ctx, cancel := context.WithTimeout(ctx, ev.checkTime())
	defer cancel()
	spared := ev.c.SortInUse(ctx, victims)
	limit := len(victims) - len(victims)/smallestYield
	if spared < limit {
		ev.fruitless = 0
	} else {
		ev.fruitless++
	}
	if ev.fruitless > maxFruitless {
		spared = limit
	}
	if spared > 0 {
		ev.deletionDone(victims[:spared])
	}
	return victims[spared:]
}

// checkTime returns how long spare may wait for other nodes. A distant node must not limit the rate of writes.
func (ev *Evictor) checkTime() time.Duration {
	ev.mu.Lock()
	defer ev.mu.Unlock()
	if ev.bytes > ev.maxPendingBytes() {
		return max(hurriedCheck, 2*ev.commitTime)
	}
	return max(longestCheck, 2*ev.commitTime)
}

// take returns the victims to delete next. If the queue is empty, it chooses more victims. If this node is not the leader, it discards the
// queue and returns nil.
func (ev *Evictor) take() []fsm.Victim {
	ev.mu.Lock()
	defer ev.mu.Unlock()
	if !ev.c.Leads() {
		victims := ev.queue
		ev.queue = nil
		ev.forget(victims)
		return nil
	}
	if len(ev.queue) == 0 {
		ev.choose(time.Now(), 0)
	}
	n := min(len(ev.queue), evictionsPerProposal)
	victims := ev.queue[:n:n]
	ev.queue = ev.queue[n:]
	if len(ev.queue) == 0 {
		ev.queue = nil
	}
	return victims
}

// evictionsPerProposal is the maximum number of keys that one proposal deletes, so that its log entry does not delay other writes.
const evictionsPerProposal = 512

// deletions returns the items that delete victims: one for each database.
func deletions(victims []fsm.Victim) [][]byte {
	byDB := map[int][][]byte{}
	var order []int
	for _, v := range victims {
		if byDB[v.DB] == nil {
			order = append(order, v.DB)
		}
		byDB[v.DB] = append(byDB[v.DB], v.Key)
	}
	items := make([][]byte, 0, len(order))
	for _, db := range order {
		items = append(items, fsm.Evict(db, byDB[db]))
	}
	return items
}

// deletionDone records that victims have been deleted, or that they will not be.
func (ev *Evictor) deletionDone(victims []fsm.Victim) {
	ev.mu.Lock()
	defer ev.mu.Unlock()
	ev.forget(victims)
}

// forget is like deletionDone, but the caller holds ev.mu.
func (ev *Evictor) forget(victims []fsm.Victim) {
	for _, v := range victims {
		ev.bytes -= v.Bytes
	}
	ev.chosen.Done(victims)
	close(ev.progress)
	ev.progress = make(chan struct{})
}

// Check wakes the Run goroutine if memory is over its limit, because that can happen without a write, as after CONFIG SET. It also measures
// how long memory stays over the limit. It should be called several times a second.
func (ev *Evictor) Check(now time.Time) {
	ev.mu.Lock()
	defer ev.mu.Unlock()
	limit := ev.c.Machine.MaxMemory()
	over := limit > 0 && ev.c.Used() > limit
	switch {
	case over && ev.overSince.IsZero():
		ev.overSince = now
	case !over && !ev.overSince.IsZero():
		ev.overTotal += now.Sub(ev.overSince)
		ev.overSince = time.Time{}
	}
	if !ev.overSince.IsZero() {
		ev.wakeUp()
	}
}

// Exceeded returns how long memory has been over its limit in total, and how long the current period over the limit has lasted.
func (ev *Evictor) Exceeded(now time.Time) (total, current time.Duration) {
	ev.mu.Lock()
	defer ev.mu.Unlock()
	if !ev.overSince.IsZero() {
		current = now.Sub(ev.overSince)
	}
	return ev.overTotal + current, current
}
