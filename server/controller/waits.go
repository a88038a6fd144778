package controller

import (
	"log/slog"
	"slices"
	"time"

	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/server/placement"
)

// Waits returns what the unfinished work in the cluster map is waiting for. It works on any node, and assumes that a node is up unless it
// is known to be down.
func (c *Controller) Waits() []placement.Wait { return c.waits(c.Map(), c.optimisticView()) }

// HasPlans reports whether the leader of group 0 has a step to take now, other than an automatic balance. It works on any node, like Waits.
func (c *Controller) HasPlans() bool {
	m := c.Map()
	return !placement.Plan(m, nodes(m, c.optimisticView()), false).IsEmpty()
}

// optimisticView returns the view of group 0, in which a node is up unless it is known to be down.
func (c *Controller) optimisticView() View {
	v := c.View(0)
	for i := range v.Members {
		v.Members[i].Up = !v.Members[i].Down
	}
	return v
}

func (c *Controller) waits(m *clustermap.Map, v View) []placement.Wait {
	return placement.Waits(m, nodes(m, v), c.Name)
}

// A waitLog warns once about each wait that has lasted for warnAfter.
type waitLog struct {
	since  map[placement.Wait]time.Time // when each of the current waits began
	warned []placement.Wait             // the waits that have been logged; cleared when there are no waits
}

// note records the current waits.
func (l *waitLog) note(log *slog.Logger, waits []placement.Wait, now time.Time) {
	if len(waits) == 0 {
		*l = waitLog{}
		return
	}
	before := l.since
	l.since = make(map[placement.Wait]time.Time, len(waits))
	for _, w := range waits {
		since, known := before[w]
		if !known {
			since = now
		}
		l.since[w] = since
		if now.Sub(since) >= warnAfter && !slices.Contains(l.warned, w) {
			l.warned = append(l.warned, w)
			log.Warn("the groups are not as planned yet", "reason", w.Text)
		}
	}
}

// The pauses after a move has failed. Each attempt may copy keys to a group that is short of space.
const (
	shortestRetryPause = time.Second
	longestRetryPause  = 30 * time.Second
)

// A retryPause spaces out the plans for moves that keep failing. The pause doubles with each failure, and is reset when an operator's
// request clears the failure in the map.
type retryPause struct {
	failure uint64 // the epoch of the last failure
	pause   time.Duration
	until   time.Time
}

// mustWait reports whether moves must wait because of the failure in the map.
func (r *retryPause) mustWait(f *clustermap.Failure, now time.Time) bool {
	if f.Slots.IsEmpty() {
		*r = retryPause{}
	} else if f.Epoch != r.failure && !now.Before(r.until) {
		r.pause = min(max(2*r.pause, shortestRetryPause), longestRetryPause)
		r.until = now.Add(r.pause)
	}
	r.failure = f.Epoch
	return now.Before(r.until)
}
