package push

import (
	"math"
	"sync/atomic"
)

// Budget limits the time that it takes to notify the clients of this node while one entry is applied. All other clients wait for that
// entry, and on the leader so do the writes of the whole cluster. Pub/sub, client-side caching and MONITOR share one Budget per group.
//
// When the budget is used up, messages must not be dropped silently. Subscribers and monitors are disconnected, and clients that cache are
// told that any key may have changed.
//
// Costs are in units of about 10 ns. The methods are called with the machine's lock held, possibly by several concurrent reads.
type Budget struct {
	// Limit is the budget of an entry, in units.
	Limit int

	applying func() uint64
	entry    atomic.Uint64 // the entry whose costs are counted in spent; 0 for none
	spent    atomic.Int64
}

// DefaultLimit is a limit of about two seconds. Sending 500 messages to 10,000 subscribers uses all of it.
const DefaultLimit = 200_000_000

// The costs of notifying clients.
const (
	ClientCost    = 40 // per client
	BytesEncoded  = 8  // bytes encoded or copied per unit
	BytesCompared = 64 // bytes compared per unit
)

// Share is the percentage of the budget at which one kind of notification stops. The spending of all kinds counts toward it. Shares keep
// one client's patterns from making other clients miss the messages of their channels.
type Share int

// The shares.
const (
	CountShare    Share = 25 // for counting the subscribers on other nodes
	MonitorShare  Share = 50
	PatternShare  Share = 75
	TrackingShare Share = 75
	ChannelShare  Share = 100
)

// NewBudget returns a budget of DefaultLimit. applying returns the index of the entry that is being applied, or 0 if none is.
func NewBudget(applying func() uint64) *Budget {
	return &Budget{Limit: DefaultLimit, applying: applying}
}

// Entry returns the index of the entry that is being applied, or 0 if none is.
func (b *Budget) Entry() uint64 { return b.applying() }

// Left returns the units that a share has left for the current entry. Outside an entry there is no limit, since nobody waits.
func (b *Budget) Left(share Share) int {
	entry := b.applying()
	if b.entry.Load() != entry {
		b.entry.Store(entry)
		b.spent.Store(0)
	}
	if entry == 0 {
		return math.MaxInt
	}
	return b.Limit*int(share)/100 - int(b.spent.Load())
}

// Spend subtracts units from the budget. The caller must have called Left first.
func (b *Budget) Spend(units int) { b.spent.Add(int64(units)) }

// Allow spends units and returns true if the share has enough left.
func (b *Budget) Allow(share Share, units int) bool {
	if units > b.Left(share) {
		return false
	}
	b.Spend(units)
	return true
}

// SendCost returns the cost of encoding a message of size bytes and sending it to clients.
func SendCost(clients, size int) int { return clients*ClientCost + (clients+1)*(size/BytesEncoded) }
