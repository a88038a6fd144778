package simulator

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/redraftdb/redraft/cluster/memnet"
)

// startNoise causes small faults continuously until stop is called, so they also overlap with the recovery from the plan's faults.
func (w *world) startNoise() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	c := w.plan.chooserFor("noise")
	nodes := slices.Clone(w.Nodes)
	sleep := func(limit time.Duration) {
		select {
		case <-time.After(time.Duration(c.Int64N(int64(limit)))):
		case <-ctx.Done():
		}
	}
	var running sync.WaitGroup
	running.Go(func() {
		for {
			sleep(2 * time.Second)
			if ctx.Err() != nil {
				return
			}
			end := w.makeNoise(c, machineOf(pick(c, nodes...)), machineOf(pick(c, nodes...)))
			sleep(600 * time.Millisecond)
			end()
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}

// makeNoise begins a small fault of a machine, or of its link to another.
func (w *world) makeNoise(c chooser, m, other *machine) (end func()) {
	switch c.IntN(4) {
	case 0:
		w.Journal.Note("noise: the connections of %s are reset", m.name)
		w.network.Reset(m.name)
		return func() {}
	case 1:
		w.Journal.Note("noise: the syncs of %s are slow", m.name)
		m.timing.noisySync.Store(int64(100 * time.Millisecond))
		return func() { m.timing.noisySync.Store(0) }
	case 2:
		w.Journal.Note("noise: the link from %s to %s stalls", m.name, other.name)
		return w.network.Inject(memnet.Fault{From: m.name, To: other.name, Stall: true})
	default:
		w.Journal.Note("noise: all links of %s stall", m.name)
		return w.injectBothWays(m.name, memnet.Fault{Stall: true})
	}
}
