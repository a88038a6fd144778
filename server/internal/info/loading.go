package info

import (
	"fmt"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/resp"
	"github.com/redraftdb/redraft/snapshot/meter"
)

// This file contains the INFO fields that show long-running work and events.

// LongWork holds the meters of the work that is under way. A pointer is nil while there is no such work.
type LongWork struct {
	load      atomic.Pointer[meter.Meter] // data is being loaded into the machine
	receive   atomic.Pointer[meter.Meter] // the leader is sending a snapshot
	migration atomic.Pointer[meter.Meter] // the cluster is loading a migration's snapshot; see MeasureMigration
}

// ShowLoad makes INFO show that data is being loaded into the machine, in the fields loading and loading_*. m counts the bytes. The caller
// must call hide when the work is done.
func (w *LongWork) ShowLoad(m *meter.Meter) (hide func()) { return show(&w.load, m) }

// ShowReceive is like ShowLoad, for a snapshot that the leader sends and the fields master_sync_*.
func (w *LongWork) ShowReceive(m *meter.Meter) (hide func()) { return show(&w.receive, m) }

func show(slot *atomic.Pointer[meter.Meter], m *meter.Meter) (hide func()) {
	slot.Store(m)
	return func() { slot.CompareAndSwap(m, nil) }
}

// MeasureMigration updates a meter with how much of a migration's snapshot the cluster has loaded. It takes the progress from the
// replicated state, because only the leader has the migrator's own meter. The server's tick calls it.
func (rep *Reporter) MeasureMigration() {
	source := rep.Node.Machine.Source()
	m := rep.LongWork.migration.Load()
	if !source.Incomplete() {
		rep.LongWork.migration.Store(nil)
		return
	}
	if m == nil || m.At(time.Now()).Total != source.Total || m.At(time.Now()).Done > source.Offset { // another load has begun
		m = meter.New(source.Total, meter.Bytes)
		rep.LongWork.migration.Store(m)
	}
	m.Set(source.Offset)
}

// loadState is what INFO says about loading.
type loadState struct {
	// loading is set if the node does not have its data yet. async is set if it is loading new data while it serves the old data.
	loading, async bool
	meter.Reading
}

func (rep *Reporter) loadState(now time.Time) loadState {
	ready := rep.Node.Ready.Load()
	m := rep.LongWork.load.Load()
	l := loadState{Began: rep.Node.Stats.Started}
	lacksData := rep.Node.Cluster() == nil || rep.Node.Machine.Source().Incomplete() || rep.Node.Machine.Unloaded()
	loadsAtStart := m != nil && !ready
	l.loading = lacksData || loadsAtStart || rep.Node.ClusterMap().IsRestoring()
	l.async = m != nil && !l.loading
	if m == nil {
		m = rep.LongWork.migration.Load()
	}
	if m != nil {
		l.Reading = m.At(now)
	}
	return l
}

// loadingLines writes the fields that Redis has only while it loads. Like Redis, it reports 1 second as the remaining time until there is
// an estimate.
func loadingLines(v *view, line func(name, value string)) {
	l := &v.load
	if !l.loading && !l.async {
		return
	}
	left, ok := l.Left()
	if !ok {
		left = time.Second
	}
	line("loading_start_time", decimalOf(l.Began.Unix()))
	line("loading_total_bytes", decimalOf(l.Total))
	line("loading_rdb_used_mem", decimalOf(l.Memory))
	line("loading_loaded_bytes", decimalOf(l.Done))
	line("loading_loaded_perc", fmt.Sprintf("%.2f", l.Percent()))
	line("loading_eta_seconds", decimalOf(int64(left/time.Second)))
}

// syncLines writes master_sync_in_progress, and how much of the leader's snapshot has arrived. A sync is in progress while a follower
// catches up after startup, or receives a snapshot.
func syncLines(v *view, line func(name, value string)) {
	m := v.reporter.LongWork.receive.Load()
	inProgress := m != nil || !v.replication.known
	line("master_sync_in_progress", yesNo(inProgress))
	if !inProgress {
		return
	}
	r := meter.Reading{Idle: -time.Second} // INFO shows -1 until a snapshot begins
	if m != nil {
		r = m.At(v.now)
	}
	line("master_sync_total_bytes", decimalOf(r.Total))
	line("master_sync_read_bytes", decimalOf(r.Done))
	line("master_sync_left_bytes", decimalOf(r.Total-r.Done))
	line("master_sync_perc", fmt.Sprintf("%.2f", r.Percent()))
	line("master_sync_last_io_seconds_ago", decimalOf(int64(r.Idle/time.Second)))
}

// eventLines writes the Events section.
func eventLines(v *view, line func(name, value string)) {
	if v.reporter.Events == nil {
		return
	}
	v.reporter.Events(func(number uint64, at time.Time, kind, text string) {
		line("event"+decimalOf(number), fmt.Sprintf("time=%d,kind=%s,text=%s", at.UnixMilli(), kind, resp.InfoText(errs.OneLine(text))))
	})
}
