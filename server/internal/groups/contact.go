package groups

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/seeded"
)

// minPatience is the shortest time for which a node waits for a group before it alerts its clients, even with a shorter request-timeout.
const minPatience = 5 * time.Second

// patience returns how long this node may be without news from a group before it alerts its clients. An ordinary election is over sooner.
func (s *Set) patience() time.Duration {
	settings := &s.node.Settings
	return max(settings.RequestTimeout(), 2*settings.ElectionLimit(), minPatience)
}

// A contact notices that a copy has stopped getting its group's entries. The copy cannot tell whether the group is down or goes on without
// it. Clients that send commands get errors. But subscribers and clients that cache only listen, and would take the silence for good news.
//
// A copy is current if a majority confirms that it is not missing any entry. It is in contact if it is current, or is applying entries.
// Subscribers need only contact, because a late message is not lost. A cache needs a copy that is current.
type contact struct {
	copy     *Copy
	mattered bool // another check has to run, to forget the results of the earlier ones. Only CheckContact uses it
	checking atomic.Bool
	failing  atomic.Bool // the last check has found no contact
	lost     atomic.Bool // the checks have found none for longer than Set.patience

	// Only the goroutine that has set checking uses these. The times are those at which checks began.
	applied     uint64    // the applied index at the last check
	behindSince time.Time // the first of the checks that could not confirm the copy for a cache; zero if the last one could
	silentSince time.Time // the first of the checks that have found no contact
	alertedAt   time.Time // the last check that disconnected the subscribers, or silentSince
}

// CheckContact checks in the background whether the copies are in contact with their groups, as far as a client depends on that. It is
// called every second. EndDoubted is called once per request-timeout while group 0 is out of contact.
func (s *Set) CheckContact() {
	if !s.node.Ready.Load() {
		return
	}
	hasCaches := s.node.Tracking.Stats().Clients > 0
	hasListeners := hasCaches || s.node.Hub.Len() > 0
	for _, g := range s.HostedGroups() {
		var matters bool
		onLost := func() {}
		if g.Number == core.RootGroup {
			matters = hasListeners || s.mayDoubt() || s.node.Monitors.Count.Load() > 0
			onLost = func() {
				s.node.Monitors.Tap.NoteCutOff()
				s.EndDoubted()
			}
		} else {
			matters = (hasListeners && g.hasSlots()) || g.backlog.IsAsked()
		}
		if matters || g.contact.mattered {
			started := s.node.StartTask(&g.contact.checking, func() { g.contact.check(matters, hasCaches, onLost) })
			g.contact.mattered = matters || !started
		}
	}
}

// hasSlots reports whether the group has slots, according to this copy or to the cluster map.
func (g *Copy) hasSlots() bool {
	mapped := g.node.ClusterMap().Group(g.Number)
	return !g.Machine.Ownership().Owned.IsEmpty() || (mapped != nil && !mapped.Slots.IsEmpty())
}

// check makes one check. matters is false if no client depends on the result, and hasCaches is true if a client tracks keys.
//
// The time counts up to the start of the last failed check. So a process that was suspended during a check makes another one first.
func (c *contact) check(matters, hasCaches bool, onLost func()) {
	began := time.Now()
	isApplying := c.isApplying()
	var err error
	if matters && (hasCaches || !isApplying) {
		err = c.confirm()
	}
	if c.copy.Ctx.Err() != nil {
		return
	}
	c.protectCaches(began, hasCaches && err != nil)
	if err == nil || isApplying || c.isApplying() {
		c.failing.Store(false)
		c.lost.Store(false)
		return
	}
	if !c.failing.Swap(true) {
		c.silentSince = began
		c.alertedAt = began
	}
	patience := c.copy.set.patience()
	c.lost.Store(began.Sub(c.silentSince) >= patience)
	if began.Sub(c.alertedAt) >= patience { // new subscribers get as much time as the first ones
		c.alertedAt = began
		c.copy.set.disconnectSubscribers(c.copy.Number, err)
		onLost()
	}
}

// protectCaches invalidates the clients' caches if the copy has been behind for too long. It does so after each check from then on, because
// the clients may have cached stale reads since the last one.
func (c *contact) protectCaches(began time.Time, isBehind bool) {
	switch {
	case !isBehind, seeded.Bug == seeded.StaleCaches:
		c.behindSince = time.Time{}
	case c.behindSince.IsZero():
		c.behindSince = began
	case began.Sub(c.behindSince) >= c.copy.set.patience():
		c.copy.node.Tracking.InvalidateAll()
	}
}

// confirm returns nil once the copy has all that the group had committed.
func (c *contact) confirm() error {
	g := c.copy
	ctx, cancel := context.WithTimeout(g.Ctx, g.node.Settings.ElectionLimit())
	defer cancel()
	return g.node.Cluster().WaitLinearizable(ctx, g.Number, true) // strict, so that an idle leader need not keep renewing its lease
}

// isApplying reports whether the copy is applying an entry, or has applied one since the last call.
func (c *contact) isApplying() bool {
	g, earlier := c.copy, c.applied
	c.applied = g.node.Cluster().Status(g.Number).Applied
	return c.applied != earlier || g.Machine.Applying() != 0
}

// disconnectSubscribers disconnects the subscribers that may be missing the messages of a group, because this node cannot get them. The
// shard channels of other groups are not affected, unless this is group 0, which says where their slots are.
func (s *Set) disconnectSubscribers(number int, reason error) {
	m := s.node.ClusterMap()
	found := s.node.Hub.DisconnectExcept(func(shardChannel string) bool {
		return number != core.RootGroup && m.Owner(int(command.Slot([]byte(shardChannel)))).Number != number
	})
	if found {
		s.node.Log.Warn("subscribers disconnected: this node cannot get the messages of a group", "group", number, "reason", reason)
	}
}
