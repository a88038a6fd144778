package coordinator

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/server/internal/output"
)

const (
	// trimAfter is how long delivered messages stay in an outbox. It must be well below the two seconds after which a machine takes a group
	// for unresponsive.
	trimAfter = 200 * time.Millisecond
	// trimBytes is how many bytes of deliveries are trimmed at once, because they count toward maxmemory.
	trimBytes = 256 << 10
	// retryAfter is the pause after a proposal that has failed.
	retryAfter = 20 * time.Millisecond
	// A proposal is given up after firstTimeout, because its leader may hang. The time doubles with each failure, up to longestTimeout.
	firstTimeout   = time.Second
	longestTimeout = 8 * time.Second
	// maxInFlight limits the deliveries to one group that have not been answered.
	maxInFlight = 8
)

// CourierConfig connects a Courier to its node.
type CourierConfig struct {
	Group   int
	Machine *fsm.Machine
	Log     *slog.Logger
	Map     func() *clustermap.Map
	Leads   func() bool
	// LeaderChanged returns a channel that is closed when the result of Leads may have changed.
	LeaderChanged func() <-chan struct{}
	// Propose proposes items to any group, and returns their replies in RESP2.
	Propose func(ctx context.Context, group int, items ...[]byte) (replies []byte, index uint64, err error)
	// AnnounceCommits tells the group's followers at once what is committed. It must not block.
	AnnounceCommits func()
	// Go runs a function in a goroutine that the node waits for when it stops.
	Go func(func())
}

// A Courier delivers the messages of one group while this node leads it. It keeps nothing that safety depends on: a new leader delivers
// everything again that is still in the outboxes.
//
// Messages must arrive in order. But if the courier waited for each answer, its next delivery would arrive just after the receiver had
// begun another entry. So deliveries overlap: each one has all messages that are not known to have arrived, and the receiver skips those
// that it has. At first, and after any failure, the courier sends one delivery at a time.
type Courier struct {
	c          CourierConfig
	wake       chan struct{}
	announce   atomic.Bool // a client may be waiting at a follower
	ticking    atomic.Bool // Run wakes up by itself, as it does while there are messages
	broken     atomic.Int64
	resumed    atomic.Bool // see fsm.PartNews
	rolledBack atomic.Bool // likewise
	overdrawn  atomic.Bool // likewise

	// Only Run uses these.
	links         map[int]*link
	results       chan result
	trimming      bool
	readmitting   bool
	untrimmed     int                // bytes of the deliveries since the last trim
	stopComparing context.CancelFunc // ends the goroutines of compareHistories; may be nil
}

// A link is what the courier knows about its deliveries to one group.
type link struct {
	next       uint64 // the number of the first message that is not known to have arrived
	trim       []byte // the item that drops the messages before next
	sent       uint64 // the number of the first message that is not in flight
	inFlight   int
	mayOverlap bool
	failures   int
}

// A result is the outcome of a delivery, or of a proposal to the courier's own group.
type result struct {
	group   int // or afterTrim or afterReadmit
	next    uint64
	trim    []byte // nil if the delivery has failed
	bytes   int    // of a delivery that has arrived
	forgets bool   // the result is that of forget
}

// The values of result.group that are not groups.
const (
	afterTrim    = -1
	afterReadmit = -2
)

// NewCourier returns the courier of a group. The caller must pass the machine's news to Tell.
func NewCourier(c CourierConfig) *Courier {
	return &Courier{c: c, wake: make(chan struct{}, 1), links: map[int]*link{}, results: make(chan result)}
}

// Tell passes on the news of an entry. It does not block.
func (c *Courier) Tell(news fsm.PartNews) {
	c.broken.Add(int64(news.Broken))
	if news.Ended {
		c.announce.Store(true)
	}
	if news.Resumed {
		c.resumed.Store(true)
	}
	if news.Overdrawn {
		c.overdrawn.Store(true)
	}
	if news.RolledBack {
		c.rolledBack.Store(true)
	}
	if news.Broken > 0 || (news.Messages && !c.ticking.Load()) || c.c.Leads() {
		select {
		case c.wake <- struct{}{}:
		default:
		}
	}
}

// Run delivers messages until ctx ends.
func (c *Courier) Run(ctx context.Context) {
	var tick <-chan time.Time
	for {
		changed := c.c.LeaderChanged()
		c.warnOfBroken()
		backlogs := c.c.Machine.Backlogs()
		if c.c.Leads() {
			c.compareHistories(ctx)
			c.dispatch(ctx, backlogs)
			c.readmit(ctx)
		} else {
			for _, l := range c.links {
				l.mayOverlap = false
			}
		}
		if tick == nil && len(backlogs) > 0 { // on a follower too, which may be about to lead
			tick = time.After(trimAfter)
			c.ticking.Store(true)
		}
		select {
		case <-c.wake:
		case <-changed:
		case r := <-c.results:
			c.note(r)
			if c.untrimmed >= trimBytes {
				c.trim(ctx)
			}
		case <-tick:
			tick = nil
			c.ticking.Store(false)
			c.trim(ctx)
		case <-ctx.Done():
			return
		}
	}
}

func (c *Courier) warnOfBroken() {
	if c.rolledBack.Swap(false) {
		c.c.Log.Error("another group has lost entries on which this group depends, as with copies of directories from different moments; "+
			"transactions across groups may have been applied in part", "group", c.c.Group)
	}
	if n := c.broken.Swap(0); n > 0 {
		c.c.Log.Warn("transactions were dropped, because another of their groups has lost its data; they may have been applied in part",
			"group", c.c.Group, "transactions", n)
	}
}

// compareHistories sends fsm.Machine.Comparison to all other groups, if this group has had a change of term. It keeps trying while this node leads.
func (c *Courier) compareHistories(ctx context.Context) {
	if !c.resumed.Swap(false) {
		return
	}
	if c.stopComparing != nil {
		c.stopComparing()
	}
	ctx, c.stopComparing = context.WithCancel(ctx)
	item := c.c.Machine.Comparison()
	for _, g := range c.c.Map().Groups {
		if g.Number != c.c.Group && g.Founder == 0 {
			c.c.Go(func() { c.compareWith(ctx, g.Number, item) })
		}
	}
}

func (c *Courier) compareWith(ctx context.Context, group int, item []byte) {
	for ctx.Err() == nil && c.c.Leads() && c.c.Map().Group(group) != nil && !c.c.Map().IsAbandoned(group) {
		limited, cancel := context.WithTimeout(ctx, longestTimeout)
		answer, _, err := c.c.Propose(limited, group, item)
		cancel()
		if err == nil && output.ErrorText(answer) == "" {
			return
		}
		sleep(ctx, firstTimeout)
	}
}

// dispatch starts a delivery to each group that has new messages, and room for it.
func (c *Courier) dispatch(ctx context.Context, backlogs []fsm.Backlog) {
	if c.announce.Swap(false) {
		c.c.AnnounceCommits()
	}
	m := c.c.Map()
	for _, b := range backlogs {
		l := c.links[b.Group]
		if l == nil {
			l = new(link)
			c.links[b.Group] = l
		}
		overlaps := l.inFlight > 0
		if !overlaps {
			l.sent = l.next
		}
		abandoned := m.IsAbandoned(b.Group)
		gone := abandoned || (m.Group(b.Group) == nil && b.Group <= m.LastGroup)
		hasRoom := !overlaps || (l.mayOverlap && !gone && l.inFlight < maxInFlight)
		if !hasRoom || l.sent >= b.End {
			continue
		}
		timeout := min(firstTimeout<<min(l.failures, 8), longestTimeout)
		if gone {
			l.mayOverlap = false
			l.inFlight++
			c.start(ctx, timeout, func(ctx context.Context) result { return c.forget(ctx, b.Group, abandoned) })
			continue
		}
		item, next := c.c.Machine.Delivery(b.Group, l.next, l.mayOverlap)
		if overlaps && next <= l.sent { // a full delivery is in flight
			continue
		}
		l.sent = next
		l.inFlight++
		c.start(ctx, timeout, func(ctx context.Context) result { return c.deliver(ctx, b.Group, item, next) })
	}
}

// start runs a proposal in the background, and passes its result to Run.
func (c *Courier) start(ctx context.Context, timeout time.Duration, propose func(ctx context.Context) result) {
	c.c.Go(func() {
		limited, cancel := context.WithTimeout(ctx, timeout)
		r := propose(limited)
		cancel()
		if r.trim == nil && r.group != afterReadmit {
			sleep(ctx, retryAfter)
		}
		select {
		case c.results <- r:
		case <-ctx.Done():
		}
	})
}

func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}

// deliver proposes a delivery, which ends before the message with the number next.
func (c *Courier) deliver(ctx context.Context, to int, item []byte, next uint64) result {
	answer, _, err := c.c.Propose(ctx, to, item)
	if err != nil || len(answer) == 0 {
		return result{group: to}
	}
	trim, err := fsm.TrimBacklog(output.FirstLine(answer), next)
	if err != nil { // the group has answered with an error
		return result{group: to}
	}
	return result{group: to, next: next, trim: trim, bytes: len(item)}
}

// forget tells the courier's own group that another one is gone forever.
func (c *Courier) forget(ctx context.Context, group int, abandoned bool) result {
	item := fsm.ForgetGroup(group, abandoned)
	awaitsSalvage := abandoned && c.c.Map().Group(group) != nil
	if awaitsSalvage && c.c.Machine.HasLevel(fsm.LevelDefaults) {
		item = fsm.AbandonGroup(group)
	}
	_, _, _ = c.c.Propose(ctx, c.c.Group, item) // after a failure, the backlog is still there
	return result{group: group, forgets: true}
}

func (c *Courier) note(r result) {
	switch r.group {
	case afterTrim:
		c.trimming = false
		return
	case afterReadmit:
		c.readmitting = false
		return
	}
	l := c.links[r.group]
	l.inFlight--
	switch {
	case r.forgets:
		delete(c.links, r.group)
	case r.trim == nil:
		l.mayOverlap = false
		l.failures++
	case r.next > l.next:
		l.next = r.next
		l.trim = r.trim
		c.untrimmed += r.bytes
	}
	if r.trim != nil && l.inFlight == 0 {
		l.mayOverlap = true
		l.failures = 0
	}
}

// trims returns the items that drop the messages that have been delivered.
func (c *Courier) trims() (items [][]byte) {
	for _, b := range c.c.Machine.Backlogs() {
		if r := c.links[b.Group]; r != nil && r.next > b.First {
			items = append(items, r.trim)
		}
	}
	return items
}

func (c *Courier) trim(ctx context.Context) {
	items := c.trims()
	if len(items) == 0 || c.trimming || !c.c.Leads() {
		return
	}
	c.trimming = true
	c.untrimmed = 0
	c.start(ctx, firstTimeout, func(ctx context.Context) result {
		_, _, _ = c.c.Propose(ctx, c.c.Group, items...) // after a failure, the messages are still there
		return result{group: afterTrim}
	})
}

// readmit lets the bundles continue that wait for evictions. The proposal itself waits for those.
func (c *Courier) readmit(ctx context.Context) {
	if c.readmitting || !c.overdrawn.Swap(false) {
		return
	}
	c.readmitting = true
	c.start(ctx, longestTimeout, func(ctx context.Context) result {
		_, _, _ = c.c.Propose(ctx, c.c.Group, fsm.ReadmitBundles()) // after a failure, the machine repeats its news
		return result{group: afterReadmit}
	})
}
