package session

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/internal/commands"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/router"
)

// caching decides which of a client's reads are remembered for client-side caching. The client's tracking options are in
// router.Client.Tracks.
type caching struct {
	node   *core.Node
	rules  Rules
	client *router.Client
	multi  *transaction

	next bool // CLIENT CACHING was sent, and applies to the next command or transaction
}

// untrack ends client-side caching for the session.
func (c *caching) untrack() {
	c.client.Untrack()
	c.next = false
}

// remembers reports whether the keys that the current command reads are remembered, so that the client gets invalidations.
func (c *caching) remembers() bool {
	return c.client.Tracks != nil && c.client.Tracks.Remembers(c.next)
}

// endCommand ends the effect of CLIENT CACHING after a command. The effect lasts for the next command that is not a CLIENT
// command, or for a whole transaction.
func (c *caching) endCommand(e *commands.Info) {
	if !c.multi.open && (e == nil || !e.Spec.Is(command.KeepCaching)) {
		c.next = false
	}
}

// remembered reports, for each command of a transaction, whether the keys that it reads are remembered. CLIENT CACHING applies to the
// commands after it. CLIENT TRACKING should too, but it runs only after all the data commands of the transaction. So the keys that are read
// by commands queued after it are not remembered, and invalidateUntracked invalidates them instead. Without tracking the result is nil.
func (c *caching) remembered(t *transaction) []bool {
	if c.client.Tracks == nil {
		return nil
	}
	marks := make([]bool, len(t.queue))
	caching := c.next
	for i, q := range t.queue {
		switch {
		case c.rules[q.Index].hooks.switchesTracking:
			return marks
		case c.rules[q.Index].hooks.caches != nil:
			caching = caching || (q.refused == "" && c.rules[q.Index].hooks.caches(c.client.Tracks, q.args))
		case q.MayRead():
			marks[i] = c.client.Tracks.Remembers(caching)
		}
	}
	return marks
}

// invalidateUntracked invalidates the keys that a transaction has read in commands after CLIENT TRACKING.
func (c *caching) invalidateUntracked(t *transaction) {
	if c.client.Tracks == nil {
		return
	}
	afterTracking := false
	for _, q := range t.queue {
		afterTracking = afterTracking || c.rules[q.Index].hooks.switchesTracking
		if !afterTracking || !q.MayRead() {
			continue
		}
		if q.Spec.Script != 0 && c.node.Machine.Dialect().Scripts.TracksCalls {
			c.node.Tracking.InvalidateKeys(c.client.Tracks, nil) // a script may have read any key, so invalidate all keys
			return
		}
		if keys, err := q.Spec.AppendKeys(nil, q.args); err == nil && len(keys) > 0 {
			c.node.Tracking.InvalidateKeys(c.client.Tracks, keys)
		}
	}
}
