package observe

import (
	"cmp"
	"math"
	"strings"
	"sync/atomic"
	"time"
)

const (
	// Interval is the time between two samples.
	Interval = time.Second
	// Window is the longest time that a chart covers.
	Window = time.Hour
)

// A History holds a cluster's figures for the last Window. The nodes record these figures themselves, so a single Sample fills the History.
// The zero value is empty. It is safe for concurrent use.
type History struct{ past atomic.Pointer[past] }

// Add replaces the figures with those of a sample.
func (h *History) Add(s *Sample) { h.past.Store(s.past) }

func (h *History) newest() *past { return cmp.Or(h.past.Load(), &past{}) }

// Charts returns the charts of the whole cluster, the most important first. They cover less than Window while the history is short.
func (h *History) Charts() []Chart { return h.ChartsOfLast(h.newest().length().Round(time.Minute)) }

// ChartsOfLast is like Charts, but the charts cover span, which is clamped to the range from two minutes to Window.
func (h *History) ChartsOfLast(span time.Duration) []Chart {
	p := h.newest()
	t := timeAxis{min(max(span, 2*time.Minute), Window), p.step, p.end}
	decimal := linear(10, 10, 1, 2, 5)
	commits := p.sum("commits")
	ofEachNode := func(figure string) (curves []namedCurve) {
		for _, n := range p.nodes {
			curves = append(curves, namedCurve{n.name, n.figures[figure]})
		}
		return curves
	}
	charts := []Chart{
		t.chart("Operations per second", formatRounded, decimal, namedCurve{"reads", p.rate("reads")}, namedCurve{"writes", p.rate("writes")}),
		t.chart("Write latency, log scale", formatMicros, logarithmic(100), namedCurve{"mean", p.sum("commit_usec").per(commits)},
			namedCurve{"slowest", p.combine(math.Max, "commit_max_usec").where(commits)}),
		t.chart("Replication lag in entries", formatRounded, decimal, namedCurve{"slowest follower", p.combine(math.Max, "lag")}),
		t.chart("Memory", formatBytes, linear(1<<20, 2, 1, 1.5),
			append(ofEachNode("memory"), namedCurve{"highest RSS", p.combine(math.Max, "resident")})...),
		t.chart("Clients", formatRounded, decimal, ofEachNode("clients")...),
		t.chart("Execution time", formatMicros, decimal, namedCurve{"mean per command", p.sum("execution_usec").per(p.sum("reads", "writes"))}),
	}
	ticks, marks, times := t.ticks(), t.marks(p.elections), t.times()
	for i := range charts {
		charts[i].Ticks = ticks
		charts[i].Elections = marks
		charts[i].Times = times
	}
	return charts
}

// Note says which nodes are missing from the charts. Usually it is empty.
func (h *History) Note() string {
	p := h.newest()
	if p.step <= 0 {
		return "This node has no history because it runs an older version."
	}
	var missing []string
	for _, n := range p.nodes {
		if len(n.figures["memory"]) == 0 {
			missing = append(missing, n.name)
		}
	}
	if len(missing) == 0 {
		return ""
	}
	return "The charts have no data for " + strings.Join(missing, ", ") + "."
}
