package changes

import (
	"math"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/changefeed"
	"github.com/redraftdb/redraft/server/internal/changes/reader"
	"github.com/redraftdb/redraft/server/internal/changes/store"
	"github.com/redraftdb/redraft/server/internal/core"
)

// upkeep is the state of the periodic work.
type upkeep struct {
	trimming, filling atomic.Bool
	nextFill          time.Time // used only by the goroutine that runs fill
}

// fillEvery is the time between searches for gaps.
const fillEvery = time.Second

// Check starts the periodic work, if the node has any feed. It does not block.
func (s *Service) Check() {
	s.budget.tick()
	d := s.dir.Load()
	if d == nil || s.node.Cluster() == nil {
		return
	}
	stores := d.All()
	if len(stores) == 0 {
		return
	}
	// Once only the disk's reserve is free, writes that need space are refused, but deletes still run and may use some of the reserve.
	// Their changes must be recorded, so the feeds may use a quarter of the reserve too.
	d.Reserved.Store(s.node.Cluster().Disk(core.RootGroup).Reserved * 3 / 4)
	if s.node.Ready.Load() {
		s.node.StartTask(&s.upkeep.trimming, func() { s.trim(stores) })
		s.node.StartTask(&s.upkeep.filling, func() { s.fill(stores) })
	}
}

// trim deletes the files that precede the start of each feed. If this node has left a group, it gets no new head for that group, so it
// deletes the whole feed once the last write to it is old enough.
func (s *Service) trim(stores map[int]*store.Store) {
	keep := time.Duration(fsm.ChangeFeedOf(s.node.Machine).KeepMillis()) * time.Millisecond
	for group, st := range stores {
		if h, ok := s.localHead(group); ok {
			st.Trim(h.Start)
		} else if _, modified := st.Usage(); time.Since(modified) >= keep && !s.mayStillGet(group, 0) {
			st.Trim(math.MaxUint64)
		}
	}
}

// fill closes the gaps in the feeds of this node's groups with frames from other nodes. That way a feed outlives the nodes that
// wrote it.
func (s *Service) fill(stores map[int]*store.Store) {
	if time.Now().Before(s.upkeep.nextFill) {
		return
	}
	for group, st := range stores {
		if h, ok := s.localHead(group); ok {
			s.fillGroup(group, st, h)
		}
	}
	s.upkeep.nextFill = time.Now().Add(fillEvery)
}

func (s *Service) fillGroup(group int, st *store.Store, h changefeed.Head) {
	filled := false
	for at := st.Wanted(h.Start); at < h.End && s.node.Ctx.Err() == nil; {
		at, _ = st.Gap(at)
		if at >= h.End || s.isShortOfSpace() {
			break
		}
		frames, next, err := s.fetchFrames(s.node.Ctx, group, at)
		if err == nil && !st.Fill(at, frames) {
			break
		}
		if err == reader.ErrMissing { // no node has the frames, for example after a recovery
			st.GiveUp(min(next, h.End))
		}
		latestHead, _ := s.localHead(group)
		at = max(next+uint64(len(frames)), latestHead.Start)
		filled = filled || err == nil
	}
	if filled {
		_ = st.Sync() // other nodes have the frames too, and the next snapshot tries again
	}
}

// isShortOfSpace reports whether storing more of the feed would take space that the log and the next snapshot need.
func (s *Service) isShortOfSpace() bool {
	disk := s.node.Cluster().Disk(core.RootGroup)
	return disk.Free < disk.Reserved+chunkBytes
}

// Usage describes the feeds of a node, in bytes.
type Usage struct {
	Kept    int64 // total length of the feeds of the groups that this node has a copy of
	Missing int64 // the share of Kept that is missing on this node
	Disk    int64 // size of all the node's feed files
}

// Usage returns the figures for INFO. It does not read any file.
func (s *Service) Usage() (u Usage) {
	if d := s.dir.Load(); d != nil {
		for group, st := range d.All() {
			h, _ := s.localHead(group)
			size, _ := st.Usage()
			u.Kept += int64(h.End - h.Start)
			u.Missing += st.Lacks(st.Wanted(h.Start), h.End)
			u.Disk += size
		}
	}
	return u
}
