package watch

import "slices"

// A script or transaction that is rolled back must not make another client's EXEC fail. So its changes are tentative until it ends.

// BeginTentative holds back the changes from now on, until Commit or Rollback.
func (c *Changes) BeginTentative() { c.isTentative = true }

// hold adds a tentative change. Of the oldest ones it keeps only enough to fill the ring, and to set Changes.lost.
func (c *Changes) hold(next indexed) {
	if len(c.tentative) == 2*Capacity {
		c.tentative = slices.Delete(c.tentative, 0, Capacity)
	}
	c.tentative = append(c.tentative, next)
}

// Commit adds the tentative changes.
func (c *Changes) Commit() {
	c.isTentative = false
	for _, next := range c.tentative {
		c.add(next.index, next.change)
	}
	c.Rollback()
}

// Rollback drops the tentative changes.
func (c *Changes) Rollback() {
	const keep = 1024 // changes
	c.isTentative = false
	c.tentative = c.tentative[:0]
	if cap(c.tentative) > keep {
		c.tentative = nil
	}
}

// BeginTentative makes the marks from now on reversible, until Commit or Rollback. Watchers must not be added or removed meanwhile.
func (l *Watchers) BeginTentative() { l.isTentative = true }

// onRollback remembers how to reverse a tentative change. There are few of them, because a Watcher is marked only once, and
// Watchers.Budget limits the rest.
func (l *Watchers) onRollback(undo func()) { l.undo = append(l.undo, undo) }

// setExpired sets k.expired.
func (l *Watchers) setExpired(k *watchLink, expired bool) {
	if was := k.expired; l.isTentative {
		l.onRollback(func() { k.expired = was })
	}
	k.expired = expired
}

// Commit keeps the marks.
func (l *Watchers) Commit() {
	l.isTentative = false
	l.undo = nil
}

// Rollback takes the marks back.
func (l *Watchers) Rollback() {
	for _, undo := range slices.Backward(l.undo) {
		undo()
	}
	l.Commit()
}
