package mover

import (
	"context"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/slots"
)

// An attempt takes slots up to these limits, but always at least one slot.
const (
	attemptBytes = 16 << 20
	attemptKeys  = 100_000
)

// A chooser divides moves into attempts. It learns from attempts that failed with a heavyError.
type chooser struct {
	lastTarget int       // targets take turns, so that a failing target does not block the others
	maxSlots   int       // maximum per attempt; 0 for no limit
	suspects   slots.Set // slots that had the largest key of an attempt that was too heavy; each moves alone, after the others
}

// planned returns the slots that are planned to move from one group to another.
func planned(cm *clustermap.Map, from, to int) slots.Set {
	source, target := cm.Group(from), cm.Group(to)
	if source == nil || target == nil {
		return slots.Set{}
	}
	return target.Incoming.Intersect(source.Slots)
}

// nextTarget returns the group whose turn it is, and the slots that can move there now. The set is empty if there is no such group.
func (m *Mover) nextTarget() (to int, movable slots.Set) {
	cm := m.c.Map()
	owned := m.c.Machine.Ownership().Owned
	for i := range cm.Groups {
		number := cm.Groups[i].Number
		if cm.Groups[i].Incoming.IsEmpty() {
			continue
		}
		set := planned(cm, m.c.Group, number).Intersect(owned)
		switch {
		case set.IsEmpty() || !m.c.CanTake(cm, number):
		case number > m.chooser.lastTarget:
			return number, set
		case movable.IsEmpty():
			to, movable = number, set
		}
	}
	return to, movable
}

// cut returns the slots for the next attempt. movable must not be empty.
func (c *chooser) cut(machine *fsm.Machine, movable slots.Set) (chosen slots.Set) {
	others := movable.Minus(c.suspects)
	if others.IsEmpty() {
		slot, _ := movable.Next(0)
		return slots.Range(slot, slot)
	}
	count, keys, bytes := 0, 0, int64(0)
	for slot := range others.Slots() {
		slotKeys, slotBytes := machine.SlotBytes(slot)
		keys += slotKeys
		bytes += slotBytes
		full := count == c.maxSlots || keys > attemptKeys || bytes > attemptBytes
		if count > 0 && full {
			break
		}
		chosen.Add(slot)
		count++
	}
	return chosen
}

// tooHeavy makes the next attempts smaller than the one that failed.
func (c *chooser) tooHeavy(tried slots.Set, e *heavyError) {
	c.maxSlots = max(1, tried.Len()/2)
	if e.hasKey {
		c.suspects.Add(int(command.Slot([]byte(e.key))))
	}
}

// succeeded lets the next attempt be larger.
func (c *chooser) succeeded() { c.maxSlots = min(2*c.maxSlots, slots.Count) }

// A rateLimiter limits the rate at which bytes are sent. The wait comes after an item is sent, so that an item may have any size.
type rateLimiter struct {
	owed  float64   // bytes that have been sent but not yet waited for
	since time.Time // when owed was last reduced
}

// add counts bytes as sent.
func (l *rateLimiter) add(bytes int, rate int64) {
	l.left(rate) // brings owed up to date
	l.owed += float64(bytes)
}

// left reduces owed for the time that has passed, and returns how long to wait before more is sent.
func (l *rateLimiter) left(rate int64) time.Duration {
	now := time.Now()
	l.owed = max(0, l.owed-now.Sub(l.since).Seconds()*float64(rate))
	l.since = now
	if rate <= 0 {
		l.owed = 0
		return 0
	}
	return time.Duration(min(l.owed/float64(rate), time.Hour.Seconds()) * float64(time.Second))
}

// awaitRate waits until the rate limit allows more bytes. While it waits, it picks up changes to the limit, and returns any error from
// check.
func (m *Mover) awaitRate(ctx context.Context, check func() error) error {
	for {
		left := m.limiter.left(m.c.Rate())
		if err := check(); err != nil || left < time.Millisecond {
			return err
		}
		if err := sleep(ctx, min(left, urgentWait)); err != nil {
			return err
		}
	}
}
