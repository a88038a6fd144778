package lease

import (
	"context"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/cluster/panics"
)

// releaseTimeout bounds the wait for voters to confirm a release. A voter that is not reached votes a little later.
const releaseTimeout = 50 * time.Millisecond

// Group is what a Holder needs from its Raft group.
type Group interface {
	// Leadership returns a comparable value that identifies this node's current leadership, and its term. The term is 0 if this node does not
	// lead or has not applied an entry of its term yet.
	Leadership() (id any, term uint64)
	// Leads reports whether Raft considers this node the leader in the given term.
	Leads(term uint64) bool
	// Failed reports whether this node has hit an unrecoverable error. Such a node neither requests nor holds a lease.
	Failed() bool
	// Voters returns all voters. The slice belongs to the caller.
	Voters() []Peer
	// Grant and Release pass a request to the Voter of this node.
	Grant(Request) bool
	Release(Request)
	// Send sends an encoded request to another voter, and reports whether that voter has granted the lease.
	Send(ctx context.Context, voter Peer, request []byte) bool
}

// Peer is a voter of the group.
type Peer struct {
	ID, Addr string
}

// held is a lease that this node holds. Until it expires, on the clock Holder.Now, no other node can have been elected.
type held struct {
	leadership any
	term       uint64
	expires    time.Duration
	generation uint64
}

// Holder requests leases while this node leads, and knows whether one is valid. The package comment has the rules.
type Holder struct {
	// IgnoreExpiry makes a lease valid forever. Only a build with a deliberate bug sets it.
	IgnoreExpiry bool
	// Now is the clock, which must keep running while the machine sleeps. NewHolder sets it to BootTime. It must not be changed once the
	// Holder is in use.
	Now func() time.Duration
	// Fatal receives any panic in a goroutine that the Holder has started. If it is nil, the panic is not recovered.
	Fatal func(error)

	group    Group
	id       string // of this node
	duration time.Duration
	sequence atomic.Uint64 // the Sequence of the newest request or release
	requests sync.WaitGroup

	wake    chan struct{} // wakes Run; buffered for one value
	asleep  atomic.Bool   // Run is waiting on the channel wake
	used    atomic.Bool   // a lease was needed since the last renewal
	lastUse time.Duration // when needsRenewal last saw that a read had needed the lease; only Run accesses it

	current    atomic.Pointer[held]
	generation atomic.Uint64 // grows with each Pause and Resume; a lease is valid only in the generation in which it was requested

	mu     sync.Mutex // guards paused, and changes of current and generation
	paused int        // how many Pauses have not been resumed
}

// NewHolder returns a Holder for the node with the given ID, which requests leases of the given duration.
func NewHolder(group Group, id string, duration time.Duration) *Holder {
	return &Holder{group: group, id: id, duration: duration, Now: BootTime, wake: make(chan struct{}, 1)}
}

// idleAfter is how long Run goes on renewing a lease that no read uses. The next read asks the voters, and makes Run request a new lease.
const idleAfter = 5 * time.Second

// Run requests and renews the lease whenever this node leads and answers reads, until ctx ends.
func (h *Holder) Run(ctx context.Context) {
	defer h.requests.Wait()
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-timer.C:
		case <-h.wake:
		case <-ctx.Done():
			return
		}
		began := time.Now()
		h.renew(ctx)
		h.asleep.Store(true) // set first, so that either needsRenewal sees a concurrent use, or Wake sees that Run is asleep
		if h.needsRenewal() {
			h.asleep.Store(false)
			timer.Reset(h.duration/4 - time.Since(began))
		}
	}
}

// Wake tells Run that a lease is needed, for example because this node has begun to lead. It costs next to nothing while Run is awake.
func (h *Holder) Wake() {
	if !h.used.Load() {
		h.used.Store(true)
	}
	if h.asleep.Load() && h.asleep.CompareAndSwap(true, false) {
		select {
		case h.wake <- struct{}{}:
		default: // Run has not received the previous wake-up yet
		}
	}
}

// needsRenewal reports whether a lease has to be requested soon. Only Run calls it.
func (h *Holder) needsRenewal() bool {
	leadership, _ := h.group.Leadership()
	if leadership == nil {
		return false
	}
	if l := h.current.Load(); l != nil && l.expires == forever && h.isValid(l, leadership) {
		return false
	}
	now := h.Now()
	if h.used.Swap(false) {
		h.lastUse = now
	}
	return now-h.lastUse < idleAfter
}

// forever is the expiry time of a sole voter's lease. As long as there is no other voter, nobody else can be elected. The lease is dropped
// before another voter is added.
const forever time.Duration = math.MaxInt64

// renew requests a lease from all voters, and holds it if a majority grants it.
func (h *Holder) renew(ctx context.Context) {
	leadership, term := h.group.Leadership()
	if term == 0 || h.group.Failed() {
		return
	}
	generation, ok := h.requestGeneration()
	if !ok {
		return
	}
	voters := h.group.Voters()
	request := Request{Leader: h.id, Term: term, Sequence: h.sequence.Add(1), Duration: h.duration}
	sent := h.Now()
	need := len(voters)/2 + 1
	others := voters[:0]
	for _, v := range voters {
		if v.ID != h.id {
			others = append(others, v)
		} else if h.group.Grant(request) {
			need--
		}
	}
	// A tenth of the duration is left as a margin for clocks that run at different speeds.
	expires := sent + h.duration/10*9
	if len(others) == 0 {
		expires = forever
	}
	if h.collectGrants(ctx, others, &request, need) {
		h.set(&held{leadership: leadership, term: term, expires: expires, generation: generation})
	}
}

// collectGrants sends a request to all voters at once, and reports whether at least minGrants of them have granted it. It returns as soon
// as it has enough grants, or all voters have answered. The remaining requests continue, because they renew their voters' grants.
func (h *Holder) collectGrants(ctx context.Context, voters []Peer, request *Request, minGrants int) bool {
	grants := make(chan bool, len(voters))
	body := request.encode(opRequest)
	for _, v := range voters {
		h.requests.Go(panics.Guard(h.Fatal, panics.Reply(grants, false, func() bool {
			ctx, cancel := context.WithTimeout(ctx, h.duration/2)
			defer cancel()
			return h.group.Send(ctx, v, body)
		})))
	}
	for pending := len(voters); pending > 0 && minGrants > 0; pending-- {
		if <-grants {
			minGrants--
		}
	}
	return minGrants <= 0
}

// requestGeneration returns the generation of a lease that is requested now. ok is false while there must be no lease.
func (h *Holder) requestGeneration() (generation uint64, ok bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.generation.Load(), h.paused == 0
}

// set stores newLease as the current lease, unless there was a Pause since it was requested, or the current lease of the same leadership
// lasts at least as long.
func (h *Holder) set(newLease *held) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.paused > 0 || newLease.generation != h.generation.Load() {
		return
	}
	old := h.current.Load()
	if old == nil || old.leadership != newLease.leadership || old.term != newLease.term || newLease.expires > old.expires {
		h.current.Store(newLease)
	}
}

// Valid reports whether this node holds a lease for the given leadership, which is an ID from Group.Leadership. If so, no other node had
// been elected up to the call. A commit index that was read before the call covers everything that was acknowledged anywhere
// before it was read.
func (h *Holder) Valid(leadership any) bool {
	l := h.current.Load()
	valid := h.isValid(l, leadership)
	if !valid || l.expires != forever { // the lease of a sole voter needs no renewal
		h.Wake()
	}
	return valid
}

func (h *Holder) isValid(l *held, leadership any) bool {
	isCurrent := l != nil && l.leadership == leadership && l.generation == h.generation.Load()
	if !isCurrent || h.group.Failed() || !h.group.Leads(l.term) {
		return false
	}
	return h.Now() < l.expires || h.IgnoreExpiry
}

// Pause drops the lease. There is no lease until Resume has been called as many times as Pause. Grants for requests that are already in
// flight are ignored.
func (h *Holder) Pause() { h.changePaused(1) }

// Resume ends a Pause.
func (h *Holder) Resume() { h.changePaused(-1) }

func (h *Holder) changePaused(by int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.paused += by
	h.generation.Add(1)
	h.current.Store(nil)
	h.Wake()
}

// Release lets the voters vote for another node. The caller has called Pause.
func (h *Holder) Release(ctx context.Context) {
	_, term := h.group.Leadership()
	if term == 0 {
		return
	}
	request := Request{Leader: h.id, Term: term, Sequence: h.sequence.Add(1)}
	body := request.encode(opRelease)
	ctx, cancel := context.WithTimeout(ctx, releaseTimeout)
	defer cancel()
	var sent sync.WaitGroup
	for _, v := range h.group.Voters() {
		if v.ID == h.id {
			h.group.Release(request)
			continue
		}
		sent.Go(panics.Guard(h.Fatal, func() { h.group.Send(ctx, v, body) }))
	}
	sent.Wait()
}
