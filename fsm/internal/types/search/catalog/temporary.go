package catalog

import (
	"sync/atomic"

	"github.com/redraftdb/redraft/fsm/slots"
)

// A lease is the lifetime of a TEMPORARY index. Only group 0 changes it, and the other groups look only at expired.
type lease struct {
	lastUse int64     // in ms since the epoch
	expired bool      // the index has been idle for too long, and its keys are being deleted
	swept   slots.Set // once it has expired: the slots in which its keys are gone
}

// temporary is the part of an Index that only a TEMPORARY index has.
type temporary struct {
	lease
	// used says that a command has used the index on this node since TakeUse. It is not replicated state. Frozen copies share it.
	used *atomic.Bool
}

func newTemporary(l lease) *temporary { return &temporary{lease: l, used: new(atomic.Bool)} }

// IsTemporary reports whether the index is deleted, together with its keys, when it has not been used for a while.
func (x *Index) IsTemporary() bool { return x.temporary != nil }

// ID returns a number that distinguishes the index from every other index that the cluster has had.
func (x *Index) ID() uint64 { return x.created }

// NoteUse notes that a command uses the index. It may be called in any goroutine, also on a frozen copy.
func (x *Index) NoteUse() {
	if x.IsTemporary() {
		x.temporary.used.Store(true)
	}
}

// The methods below are only for temporary indexes.

// TakeUse reports whether NoteUse has been called on this node since the last call. It may be called in any goroutine.
func (x *Index) TakeUse() bool { return x.temporary.used.Swap(false) }

// Renew restarts the idle time at now, in ms since the epoch. That does not revive an index that has expired.
func (x *Index) Renew(now int64) { x.temporary.lastUse = max(x.temporary.lastUse, now) }

// Deadline returns when the index has been idle for too long, in ms since the epoch.
func (x *Index) Deadline() int64 { return x.temporary.lastUse + 1000*int64(x.Definition().MaxIdle) }

// Expire marks the index as expired.
func (x *Index) Expire() { x.temporary.expired = true }

// Expired reports whether Expire has been called.
func (x *Index) Expired() bool { return x.temporary.expired }

// Swept records that an expired index has no keys left in some slots, and reports whether that is now true for all slots.
func (x *Index) Swept(done slots.Set) (all bool) {
	x.temporary.swept = x.temporary.swept.Union(done)
	return x.temporary.swept == slots.All()
}

// Temporary returns the temporary indexes, sorted by name. The caller must not change the result. c must not be a frozen copy.
func (c *Catalog) Temporary() []*Index { return c.temporary }
