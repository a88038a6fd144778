package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// prefix starts the name of every metric in the table.
const prefix = "redraft_"

// kind is the type of a metric, as Prometheus names it.
type kind string

const (
	gauge     kind = "gauge"
	counter   kind = "counter"
	histogram kind = "histogram"
)

// section is a group of metrics about one subject.
type section struct {
	title   string             // for the docs; it says when the metrics are present
	present func(*sample) bool // nil if the metrics are always present
	metrics []metric
}

// metric declares a metric.
type metric struct {
	kind    kind
	name    string // without prefix
	help    string
	labels  []string
	collect func(s *sample, out series)
}

func (m metric) desc() *prometheus.Desc {
	return prometheus.NewDesc(prefix+m.name, m.help, m.labels, nil)
}

// series receives the values of one metric during one scrape.
type series struct {
	desc *prometheus.Desc
	kind kind
	out  chan<- prometheus.Metric
}

// add emits one value of a gauge or a counter. labelValues has a value for each of the metric's labels.
func (s series) add(value float64, labelValues ...string) {
	valueType := prometheus.GaugeValue
	if s.kind == counter {
		valueType = prometheus.CounterValue
	}
	s.send(prometheus.NewConstMetric(s.desc, valueType, value, labelValues...))
}

// send emits the result of a Prometheus metric constructor. If err is not nil, the scrape omits this value but still succeeds.
func (s series) send(m prometheus.Metric, err error) {
	if err != nil {
		m = prometheus.NewInvalidMetric(s.desc, err)
	}
	s.out <- m
}

// number declares a gauge or a counter without labels.
func number[T int | int64 | uint64 | float64](k kind, name, help string, value func(*sample) T) metric {
	return metric{k, name, help, nil, func(s *sample, out series) { out.add(float64(value(s))) }}
}

// boolean declares a gauge that is 1 or 0.
func boolean(name, help string, value func(*sample) bool) metric {
	return number(gauge, name, help, func(s *sample) float64 { return oneIf(value(s)) })
}

// timestamp declares a gauge with a Unix time in seconds, which is 0 for the zero time.
func timestamp(name, help string, value func(*sample) time.Time) metric {
	return number(gauge, name, help, func(s *sample) int64 { return max(0, value(s).Unix()) })
}

// observedHistogram declares a histogram that gets its values between scrapes. bounds are the upper bounds of the buckets. It stores the
// histogram in *h, where Metrics.Observe finds it.
func observedHistogram(h *prometheus.Histogram, name, help string, bounds []float64) metric {
	*h = prometheus.NewHistogram(prometheus.HistogramOpts{Name: prefix + name, Help: help, Buckets: bounds})
	return metric{histogram, name, help, nil, func(_ *sample, out series) { out.send(*h, nil) }}
}

func oneIf(b bool) float64 {
	if b {
		return 1
	}
	return 0
}
