package storagetest

import (
	"errors"
	"io"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/waitlock"
)

// Backend is a storage.Backend.
type Backend interface {
	raft.LogStore
	io.Closer
}

// Disk is a log on disk whose writes can be held up or made to fail.
type Disk struct {
	Backend             // what the writes go to
	Broken  atomic.Bool // writes fail
	hold    waitlock.Mutex
	held    atomic.Bool
}

// Hang blocks writes until GoOn is called.
func (d *Disk) Hang() {
	d.hold.Lock()
	d.held.Store(true)
}

// GoOn unblocks writes. It does nothing if they are not blocked.
func (d *Disk) GoOn() {
	if d.held.CompareAndSwap(true, false) {
		d.hold.Unlock()
	}
}

// StoreLogs writes entries, unless the disk hangs or is broken.
func (d *Disk) StoreLogs(logs []*raft.Log) error {
	d.hold.Lock()
	defer d.hold.Unlock()
	if d.Broken.Load() {
		return errors.New("input/output error")
	}
	return d.Backend.StoreLogs(logs)
}
