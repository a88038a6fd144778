package storage

import (
	"errors"
	"io/fs"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/waitlock"
)

// closable is a Backend that may be closed while other goroutines use it. Close waits for calls that have begun, and later calls fail.
// Without this wrapper, raft-wal may panic in a call that overlaps Close.
//
// Writes and Close lock the field writing before they lock mu. Otherwise Close could wait on the sync.RWMutex while a write waits for the
// disk, and such a wait stops the simulated time of testing/synctest.
type closable struct {
	writing waitlock.Mutex
	mu      sync.RWMutex
	backend Backend // nil after Close
}

// use calls f unless the backend is closed.
func (c *closable) use(f func(Backend) error) error {
	c.mu.RLock()
	defer c.mu.RUnlock()
	if c.backend == nil {
		return fs.ErrClosed
	}
	return f(c.backend)
}

// write is like use, for calls that change the log.
func (c *closable) write(f func(Backend) error) error {
	c.writing.Lock()
	defer c.writing.Unlock()
	return c.use(f)
}

// FirstIndex implements raft.LogStore.
func (c *closable) FirstIndex() (index uint64, err error) {
	err = c.use(func(b Backend) (err error) {
		index, err = b.FirstIndex()
		return err
	})
	return index, err
}

// LastIndex implements raft.LogStore.
func (c *closable) LastIndex() (index uint64, err error) {
	err = c.use(func(b Backend) (err error) {
		index, err = b.LastIndex()
		return err
	})
	return index, err
}

// GetLog implements raft.LogStore. raft-wal may close a segment that it removes while a read is still under way. Close waits for reads, so
// fs.ErrClosed from the backend can only mean that the entry was removed. It is not a disk failure.
func (c *closable) GetLog(index uint64, e *raft.Log) error {
	return c.use(func(b Backend) error {
		if err := b.GetLog(index, e); !errors.Is(err, fs.ErrClosed) {
			return err
		}
		return raft.ErrLogNotFound
	})
}

// StoreLog implements raft.LogStore.
func (c *closable) StoreLog(e *raft.Log) error {
	return c.write(func(b Backend) error { return b.StoreLog(e) })
}

// StoreLogs implements raft.LogStore.
func (c *closable) StoreLogs(entries []*raft.Log) error {
	return c.write(func(b Backend) error { return b.StoreLogs(entries) })
}

// DeleteRange implements raft.LogStore.
func (c *closable) DeleteRange(first, last uint64) error {
	return c.write(func(b Backend) error { return b.DeleteRange(first, last) })
}

// Close closes the backend. A second call does nothing.
func (c *closable) Close() error {
	c.writing.Lock()
	defer c.writing.Unlock()
	c.mu.Lock()
	defer c.mu.Unlock()
	b := c.backend
	if b == nil {
		return nil
	}
	c.backend = nil
	return b.Close()
}
