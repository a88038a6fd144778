// Package metrics serves the metrics of a node in the Prometheus format.
//
// Each metric is declared once, in table.go, groups.go, zones.go or migration.go. The list in docs/reference/metrics.md is generated from
// these declarations.
//
// A scrape takes one sample of the counters that the server and the cluster already keep, and each metric reads its value from
// the sample, so commands do no extra work for the metrics. The only exceptions are four histograms about the log, which the
// cluster updates for each entry.
//
// Anyone who can reach the HTTP port can read the metrics, so no label contains text that a client chose.
package metrics

import (
	"context"
	"log/slog"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/redraftdb/redraft/cluster"
	"github.com/redraftdb/redraft/cluster/panics"
	"github.com/redraftdb/redraft/server"
)

const (
	group = 0 // the group that the unlabelled consensus metrics describe

	machineWait   = time.Second     // how long a scrape waits for the state machine's lock
	scrapeTimeout = 8 * time.Second // below Prometheus' default timeout, so that Prometheus gets an answer
	maxScrapes    = 8
)

// Metrics are the metrics of one node. Its methods may be called from any goroutine. Observe and Attach do nothing on a nil Metrics.
type Metrics struct {
	// Fatal receives any panic during a scrape; see package panics. It may be set before the first scrape.
	Fatal func(error)

	server  *server.Server
	node    atomic.Pointer[cluster.Node] // nil before Attach
	machine slowValue[server.MachineFigures]
	version string
	log     *slog.Logger

	observed observed
	table    []section
}

// observed are the histograms to which the cluster adds values.
type observed struct{ fsync, commit, items, bytes prometheus.Histogram }

// New returns the metrics of a node that may still be loading. version is the redraft version.
func New(srv *server.Server, version string, log *slog.Logger) *Metrics {
	m := &Metrics{server: srv, version: version, log: log}
	m.machine.read = func() server.MachineFigures {
		defer panics.Catch(m.Fatal, nil)
		return srv.MachineFigures()
	}
	m.table = table(&m.observed)
	return m
}

// Observe sets hooks in o so that the cluster records its log writes and its commits in the histograms. Hooks that are already set are
// still called.
func (m *Metrics) Observe(o *cluster.Options) {
	if m == nil {
		return
	}
	onLogWrite := o.OnLogWrite
	o.OnLogWrite = func(took time.Duration) {
		m.observed.fsync.Observe(took.Seconds())
		if onLogWrite != nil {
			onLogWrite(took)
		}
	}
	onCommit := o.OnCommit
	o.OnCommit = func(took time.Duration, items, bytes int) {
		if onCommit != nil {
			onCommit(took, items, bytes)
		}
		m.observed.commit.Observe(took.Seconds())
		m.observed.items.Observe(float64(items))
		m.observed.bytes.Observe(float64(bytes))
	}
}

// Attach enables the metrics that are read from the cluster node.
func (m *Metrics) Attach(node *cluster.Node) {
	if m != nil {
		m.node.Store(node)
	}
}

// Handler returns the handler for /metrics. It also serves the usual metrics of the Go runtime and the process. It answers 503 if a
// scrape takes too long, or too many run at once.
func (m *Metrics) Handler() http.Handler {
	registry := prometheus.NewRegistry()
	registry.MustRegister(collector{m}, collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return promhttp.HandlerFor(registry, promhttp.HandlerOpts{
		ErrorLog:            slog.NewLogLogger(m.log.Handler(), slog.LevelDebug), // most errors are just clients that disconnected
		ErrorHandling:       promhttp.ContinueOnError,
		Timeout:             scrapeTimeout,
		MaxRequestsInFlight: maxScrapes,
	})
}

// sample is the state of the node at one scrape.
type sample struct {
	server.Figures
	machine server.MachineFigures
	stale   bool // the machine field is from an earlier scrape, or is empty
	ready   bool
	safe    bool // the node is safe to stop
	version string

	migration server.MigrationFigures

	certificates                      map[string]time.Time // when they expire, by parameter
	certificateInvalid, reloadFailing bool

	attached bool // Attach has been called, so raft and disk are set
	raft     cluster.Status
	disk     cluster.DiskStatus
}

// sample reads the state of the node. It waits for Server.CheckReady, and then at most machineWait for the machine's lock. Meanwhile
// Server.CheckSafeToStop asks the other nodes.
func (m *Metrics) sample() *sample {
	safe := make(chan bool, 1)
	checkSafe := panics.Reply(safe, false, func() bool { return m.server.CheckSafeToStop() == nil })
	go panics.Guard(m.Fatal, checkSafe)()
	s := &sample{version: m.version, ready: m.server.CheckReady(context.Background()) == nil}
	s.machine, s.stale = m.machine.get(machineWait)
	s.safe = <-safe
	s.Figures = m.server.Figures(s.machine)
	s.migration = server.MigrationOf(m.server)
	s.certificates = server.CertificateExpiry(m.server)
	s.certificateInvalid, s.reloadFailing = server.CertificateProblems(m.server)
	if node := m.node.Load(); node != nil {
		s.attached = true
		s.raft = node.Status(group)
		s.disk = node.Disk(group)
	}
	return s
}

// collector implements prometheus.Collector with the table.
type collector struct{ *Metrics }

func (c collector) Describe(out chan<- *prometheus.Desc) {
	for _, section := range c.table {
		for _, m := range section.metrics {
			out <- m.desc()
		}
	}
}

func (c collector) Collect(out chan<- prometheus.Metric) {
	defer panics.Catch(c.Fatal, nil)
	s := c.sample()
	for _, section := range c.table {
		if section.present != nil && !section.present(s) {
			continue
		}
		for _, m := range section.metrics {
			m.collect(s, series{m.desc(), m.kind, out})
		}
	}
}
