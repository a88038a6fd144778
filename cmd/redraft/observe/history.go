package observe

import (
	"math"
	"slices"
	"sync"
	"time"
)

const (
	// Interval is the time between two samples.
	Interval = time.Second
	// Window is the time that a chart covers.
	Window = 2 * time.Minute
	// longestGap is the longest time between two samples that a line of a chart connects.
	longestGap = 5 * Interval
)

// A History has the figures of one node during the last Window. The zero value is empty. Several goroutines may use it.
type History struct {
	mu      sync.Mutex
	runID   string // of the node's process
	moments []moment
}

// A moment has the figures of one Sample. Those that are not known are NaN.
type moment struct {
	at                    time.Time
	calls, micros         int64   // counters; see Sample.commands
	rate, execution, read float64 // commands a second, and two times in µs
	used, resident        float64 // bytes
	members               []member
}

// Add records a sample, unless it comes too soon after the last one, as when several viewers take samples. A sample of another process
// replaces all earlier ones.
func (h *History) Add(s *Sample) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.runID != s.info["run_id"] {
		h.runID, h.moments = s.info["run_id"], nil
	}
	m := moment{at: s.at, rate: math.NaN(), execution: math.NaN(), read: math.NaN(), members: s.members,
		used: float64(s.number("used_memory")), resident: float64(s.number("used_memory_rss"))}
	m.calls, m.micros = s.commands()
	if s.readErr == nil {
		m.read = micros(s.readTime)
	}
	if len(h.moments) > 0 {
		last := h.moments[len(h.moments)-1]
		passed, calls := m.at.Sub(last.at), float64(m.calls-last.calls)
		if passed < Interval*3/4 {
			return
		}
		if passed <= longestGap && calls >= 0 && m.micros >= last.micros { // CONFIG RESETSTAT sets the counters back
			m.rate, m.execution = calls/passed.Seconds(), float64(m.micros-last.micros)/max(1, calls)
		}
		if calls == 0 {
			m.execution = math.NaN()
		}
	}
	h.moments = slices.DeleteFunc(append(h.moments, m), func(old moment) bool { return m.at.Sub(old.at) > Window })
}

func micros(d time.Duration) float64 { return float64(d) / float64(time.Microsecond) }

// A Chart shows how figures have changed during the last Window.
type Chart struct {
	Title       string
	Top, Bottom string // the figures at the upper and the lower edge
	Series      []Series
}

// A Series is one figure of a chart.
type Series struct {
	Name  string
	Now   string    // the newest value
	Lines [][]Point // more than one if there are times without a value
}

// A Point is a place in a chart. X goes from 0, which is one Window ago, to 1, the newest sample. Y goes from 0 at the bottom to 1.
type Point struct{ X, Y float64 }

// A seriesSource says how to get a Series from moments.
type seriesSource struct {
	name string
	of   func(m *moment) float64
}

// An axis maps values to heights from 0 to 1.
type axis struct {
	bottom, top float64
	height      func(v float64) float64
}

// linear returns a function that makes an axis from 0 to the smallest round number that is not below most. The round numbers are
// least × a power of step × one of factors.
func linear(least, step float64, factors ...float64) func(most float64) axis {
	return func(most float64) axis {
		for base := least; ; base *= step {
			for _, f := range factors {
				if top := base * f; top >= most {
					return axis{0, top, func(v float64) float64 { return v / top }}
				}
			}
		}
	}
}

// logarithmic returns an axis from 1 to a power of ten.
func logarithmic(most float64) axis {
	decades := math.Ceil(math.Log10(max(most, 1000)))
	return axis{1, math.Pow(10, decades), func(v float64) float64 { return math.Log10(max(v, 1)) / decades }}
}

// Charts returns the charts of operations, latency, memory and replication lag.
func (h *History) Charts() []Chart {
	h.mu.Lock()
	defer h.mu.Unlock()
	decimal := linear(10, 10, 1, 2, 5)
	return []Chart{
		h.chart("Operations a second", formatRounded, decimal, seriesSource{"this node", func(m *moment) float64 { return m.rate }}),
		h.chart("Latency, log scale", formatMicros, logarithmic, seriesSource{"execution", func(m *moment) float64 { return m.execution }},
			seriesSource{"consistent read", func(m *moment) float64 { return m.read }}),
		h.chart("Memory", formatBytes, linear(1<<20, 2, 1, 1.5), seriesSource{"used", func(m *moment) float64 { return m.used }},
			seriesSource{"resident", func(m *moment) float64 { return m.resident }}),
		h.chart("Replication lag in entries", formatRounded, decimal, h.lags()...),
	}
}

// lags returns a seriesSource for each present member. A member has no value while it is down, since its lag would dwarf the others.
func (h *History) lags() (sources []seriesSource) {
	if len(h.moments) == 0 {
		return nil
	}
	for _, present := range h.moments[len(h.moments)-1].members {
		sources = append(sources, seriesSource{present.name(), func(m *moment) float64 {
			i := slices.IndexFunc(m.members, func(then member) bool { return then.id == present.id && !then.down && then.lag >= 0 })
			if i < 0 {
				return math.NaN()
			}
			return float64(m.members[i].lag)
		}})
	}
	return sources
}

func (h *History) chart(title string, format func(float64) string, axisUpTo func(most float64) axis, sources ...seriesSource) Chart {
	most := 0.0
	for _, f := range sources {
		for i := range h.moments {
			if v := f.of(&h.moments[i]); v > most {
				most = v
			}
		}
	}
	a := axisUpTo(most)
	c := Chart{Title: title, Top: format(a.top), Bottom: format(a.bottom)}
	for _, f := range sources {
		c.Series = append(c.Series, h.series(f, format, a))
	}
	return c
}

func (h *History) series(f seriesSource, format func(float64) string, a axis) Series {
	s := Series{Name: f.name, Now: unknown}
	var before time.Time // of the last point of the present line; zero if there is no such line
	for i := range h.moments {
		m := &h.moments[i]
		v := f.of(m)
		if math.IsNaN(v) || v < 0 {
			s.Now, before = unknown, time.Time{}
			continue
		}
		if m.at.Sub(before) > longestGap {
			s.Lines = append(s.Lines, nil)
		}
		age, last := h.moments[len(h.moments)-1].at.Sub(m.at), len(s.Lines)-1
		s.Lines[last] = append(s.Lines[last], Point{1 - age.Seconds()/Window.Seconds(), a.height(v)})
		s.Now, before = format(v), m.at
	}
	return s
}
