package apply

import (
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/entry"
	"github.com/redraftdb/redraft/cluster/internal/skipping"
)

// slowEntryLimit is how long an entry may take to apply before the node logs its name.
const slowEntryLimit = 10 * time.Second

// slowEntry logs the name of an entry that takes too long to apply, so that operators can have it skipped.
type slowEntry struct {
	index    atomic.Uint64 // of the entry that is being applied, or was applied last
	since    atomic.Int64  // when the entry began, in ns since the epoch; 0 if none is being applied
	reported uint64        // the index that was logged; only CheckSlowEntry uses it
}

// begin is called before an entry is applied, and end after it.
func (s *slowEntry) begin(index uint64, at time.Time) {
	s.index.Store(index)
	s.since.Store(at.UnixNano())
}

func (s *slowEntry) end() { s.since.Store(0) }

// CheckSlowEntry logs the entry that is being applied if it has taken too long. Each entry is logged only once. Housekeeping calls it every
// second.
func (a *Applier) CheckSlowEntry(now time.Time) {
	s := &a.slow
	since := s.since.Load()
	index := s.index.Load()
	took := now.Sub(time.Unix(0, since))
	if since == 0 || index == s.reported || took < slowEntryLimit {
		return
	}
	s.reported = index
	var l raft.Log
	if err := a.Stores.Log.GetLog(index, &l); err != nil || len(l.Data) < entry.ChecksumSize {
		return
	}
	a.Log.Warn("an entry takes long to apply", "index", index, "so far", took.Round(time.Second))
	a.Log.Warn(skipping.Advice, "entry", a.Skipper.Qualified(entry.Name(l.Index, l.Data)))
}
