package storage

import (
	"sync"

	"github.com/hashicorp/raft"
)

// Bounds of an entryCache. It stays within both, except that it always keeps the newest entry, however large that is.
const (
	maxCached      = 512
	maxCachedBytes = 8 << 20
)

// entryCache keeps the newest entries of the log in memory. The zero value is an empty cache.
type entryCache struct {
	mu    sync.RWMutex
	slots [maxCached]*raft.Log // entry i is in slot i modulo maxCached
	bytes int
	low   uint64 // the oldest index that may still be there
	last  uint64 // the newest index that was added
	added bool   // an entry was added since the last call of trim
}

func (c *entryCache) get(index uint64, e *raft.Log) bool {
	c.mu.RLock()
	defer c.mu.RUnlock()
	cached := c.slots[index%maxCached]
	if cached == nil || cached.Index != index {
		return false
	}
	*e = *cached
	return true
}

func (c *entryCache) add(entries []*raft.Log) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.added = true
	for _, e := range entries {
		c.last = e.Index
		c.clear(e.Index % maxCached)
		cached := *e
		c.slots[e.Index%maxCached] = &cached
		c.bytes += len(e.Data)
		if c.low == 0 || c.low > e.Index || e.Index-c.low >= maxCached {
			c.low = e.Index - min(e.Index, maxCached-1)
		}
		for ; c.bytes > maxCachedBytes && c.low < e.Index; c.low++ {
			if old := c.slots[c.low%maxCached]; old != nil && old.Index == c.low {
				c.clear(c.low % maxCached)
			}
		}
	}
}

// trim removes all entries except the newest, unless an entry was added since the last call. Anyone who still needs an old entry reads it
// from disk. The newest entry is needed for each message between the nodes.
func (c *entryCache) trim() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for slot, e := range c.slots {
		if !c.added && e != nil && e.Index != c.last {
			c.clear(uint64(slot))
		}
	}
	c.added = false
}

// remove removes the entries from firstIndex to lastIndex, inclusive.
func (c *entryCache) remove(firstIndex, lastIndex uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for slot, e := range c.slots {
		if e != nil && e.Index >= firstIndex && e.Index <= lastIndex {
			c.clear(uint64(slot))
		}
	}
}

func (c *entryCache) clear(slot uint64) {
	if e := c.slots[slot]; e != nil {
		c.bytes -= len(e.Data)
		c.slots[slot] = nil
	}
}
