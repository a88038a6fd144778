package observe

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/overview"
)

// A past holds the content of INFO history, and the elections in INFO events. It is immutable.
type past struct {
	read  time.Time     // when the history was requested
	step  time.Duration // the time between two values of a curve; 0 if the node keeps no history
	end   time.Time     // when the newest step ended
	nodes []nodePast    // sorted by name

	elections []event // the oldest first
}

// A nodePast holds the figures of one node, by their names in INFO.
type nodePast struct {
	name    string
	figures map[string]curve
}

// A curve holds a figure's value for each step, newest first. Unknown values are NaN.
type curve []float64

func parsePast(info map[string]string, now time.Time) *past {
	p := &past{read: now, step: time.Duration(number(info["history_step_ms"])) * time.Millisecond}
	p.end = now.Truncate(p.step) // for a node that runs an older version
	if end := number(info["history_end_ms"]); end > 0 {
		p.end = time.UnixMilli(end)
	}
	for field, line := range info {
		if !strings.HasPrefix(field, "history_node") || p.step <= 0 {
			continue
		}
		texts := pairs(line, ",", "=")
		n := nodePast{Printable(overview.Unescape(cmp.Or(texts["addr"], texts["id"]))), map[string]curve{}}
		for name, text := range texts {
			n.figures[name] = parseCurve(text)
		}
		p.nodes = append(p.nodes, n)
	}
	slices.SortFunc(p.nodes, func(a, b nodePast) int { return cmp.Compare(a.name, b.name) })
	return p
}

func parseCurve(text string) (c curve) {
	for _, word := range slices.Backward(strings.Fields(text)) {
		v := float64(number(word))
		if v < 0 {
			v = math.NaN()
		}
		c = append(c, v)
	}
	return c
}

// isOutdated reports whether the node should be asked again. That is the case once another step has ended: steps end at
// multiples of p.step, and the nodes need a moment to measure them. p may be nil.
func (p *past) isOutdated(now time.Time) bool {
	const measuringDelay = Interval / 2
	return p == nil || !now.Add(-measuringDelay).Truncate(p.step).Equal(p.read.Add(-measuringDelay).Truncate(p.step))
}

// length returns the time that the longest curve covers.
func (p *past) length() time.Duration { return time.Duration(len(p.sum("memory"))) * p.step }

// sum adds up the named figures of all nodes, step by step.
func (p *past) sum(figures ...string) curve {
	return p.combine(func(a, b float64) float64 { return a + b }, figures...)
}

// combine merges the named figures of all nodes into one curve, using join. It ignores unknown values.
func (p *past) combine(join func(a, b float64) float64, figures ...string) (all curve) {
	for _, n := range p.nodes {
		for _, name := range figures {
			for i, v := range n.figures[name] {
				switch {
				case i == len(all):
					all = append(all, v)
				case math.IsNaN(all[i]):
					all[i] = v
				case !math.IsNaN(v):
					all[i] = join(all[i], v)
				}
			}
		}
	}
	return all
}

// rate returns the sum of a figure over all nodes, per second.
func (p *past) rate(figure string) curve {
	c := p.sum(figure)
	for i := range c {
		c[i] /= p.step.Seconds()
	}
	return c
}

// per returns c divided by counts, step by step. The result is NaN at each step whose count is 0.
func (c curve) per(counts curve) curve {
	c = c.where(counts)
	for i := range c {
		c[i] /= counts[i]
	}
	return c
}

// where returns a copy of c with NaN at each step whose count is 0.
func (c curve) where(counts curve) curve {
	c = slices.Clone(c[:min(len(c), len(counts))])
	for i := range c {
		if counts[i] == 0 {
			c[i] = math.NaN()
		}
	}
	return c
}
