package server

import (
	"log/slog"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/cluster/waitlock"
	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/consistency"
)

// settings holds parameters that sessions need for every request, in a form that is fast to read. All other parameters are read
// from Server.config.
type settings struct {
	readLevel     atomic.Pointer[consistency.Level]   // read-consistency
	replicaWrites atomic.Int32                        // replica-writes: writesForward and its like
	timeout       atomic.Int64                        // request-timeout, as a time.Duration
	outputLimits  atomic.Pointer[config.OutputLimits] // client-output-buffer-limit
	busyAfter     atomic.Int64                        // busy-reply-threshold in ms; 0 for no limit
	election      atomic.Int64                        // see electionLimit, as a time.Duration; only tests change it
	maxItem       int                                 // max-item-bytes, which does not change

	changing waitlock.Mutex // held by CONFIG SET
}

// requestTimeout returns how long a request may wait for the cluster.
func (s *settings) requestTimeout() time.Duration { return time.Duration(s.timeout.Load()) }

// electionLimit returns how long a write may wait before it is dropped if its connection has ended.
func (s *settings) electionLimit() time.Duration { return time.Duration(s.election.Load()) }

// busyLimit returns for how long a script may run before it makes the node busy; 0 for no limit.
func (s *settings) busyLimit() time.Duration {
	return time.Duration(s.busyAfter.Load()) * time.Millisecond
}

// registerParameters registers the functions that put parameters into force, at the start and after each change.
func (s *Server) registerParameters(c *config.Config) {
	c.OnChangeTogether(s.updateListeners, "port", "tls-port")
	c.OnChangeTogether(s.loadTLS, "tls-cert-file", "tls-key-file", "tls-key-file-pass", "tls-client-cert-file", "tls-client-key-file",
		"tls-client-key-file-pass", "tls-ca-cert-file", "tls-ca-cert-dir", "tls-auth-clients", "tls-cluster", "tls-replication",
		"tls-protocols", "tls-ciphers", "tls-session-caching", "tls-session-cache-timeout")

	c.OnChange("maxclients", s.applyMaxclients)
	c.OnChange("tracking-table-max-keys", s.applyTrackingLimit)
	c.OnChange("client-output-buffer-limit", s.settings.applyOutputLimits)
	c.OnChange("notify-keyspace-events", s.applyEvents)
	c.OnChange("request-timeout", s.settings.applyRequestTimeout)
	c.OnChange("busy-reply-threshold", s.settings.applyBusyAfter)
	c.OnChange("loglevel", s.applyLogLevel)

	c.OnChange("read-consistency", s.settings.applyReadLevel)
	c.OnChange("replica-writes", s.settings.applyReplicaWrites)

	c.OnChange("slowlog-log-slower-than", s.monitoring.applySlowlogThreshold)
	c.OnChange("slowlog-max-len", s.monitoring.applySlowlogMaxLen)
	c.OnChange("latency-monitor-threshold", s.monitoring.applyLatencyThreshold)
	c.OnChange("latency-tracking", s.monitoring.applyLatencyTracking)
	c.OnChange("latency-tracking-info-percentiles", s.monitoring.applyPercentiles)

	c.OnChange("max-log-bytes", s.membership.applyMaxLog)
	c.OnChange("repl-backlog-size", s.membership.applyBacklog)
}

// applyLogLevel sets the level of the log, if Options.LogLevel was given.
func (s *Server) applyLogLevel(value string) error {
	if s.options.LogLevel != nil {
		s.options.LogLevel.Set(map[string]slog.Level{"debug": slog.LevelDebug, "verbose": slog.LevelInfo - 1,
			"notice": slog.LevelInfo, "warning": slog.LevelWarn, "nothing": slog.LevelError + 1}[value])
	}
	return nil
}

func (s *Server) applyTrackingLimit(value string) error {
	n, err := strconv.Atoi(value)
	s.tracking.SetMaxKeys(n)
	return err
}

func (s *settings) applyRequestTimeout(value string) error {
	ms, err := strconv.ParseInt(value, 10, 64)
	s.timeout.Store(int64(time.Duration(ms) * time.Millisecond))
	return err
}

func (s *settings) applyOutputLimits(value string) error {
	l, err := config.ParseOutputLimits(value)
	s.outputLimits.Store(&l)
	return err
}

func (s *settings) applyBusyAfter(value string) error {
	ms, err := strconv.ParseInt(value, 10, 64)
	s.busyAfter.Store(ms)
	return err
}

func (s *settings) applyReadLevel(value string) error {
	l, err := consistency.Parse(value)
	s.readLevel.Store(&l)
	return err
}

// What a follower does with a write; see replica-writes.
const (
	writesForward int32 = iota
	writesMoved
	writesReadOnly
)

func (s *settings) applyReplicaWrites(value string) error {
	s.replicaWrites.Store(map[string]int32{"forward": writesForward, "moved": writesMoved, "readonly": writesReadOnly}[value])
	return nil
}

// applyMaxLog tells the cluster. Before Attach there is none; it then starts with the value of the file or the flags.
func (m *membership) applyMaxLog(value string) error {
	bytes, err := strconv.ParseInt(value, 10, 64)
	if c := m.cluster(); c != nil {
		c.LimitLog(bytes)
	}
	return err
}

// applyBacklog tells the cluster. Attach does so with the value at the start.
func (m *membership) applyBacklog(value string) error {
	bytes, err := strconv.ParseInt(value, 10, 64)
	if c := m.cluster(); c != nil {
		c.KeepLog(bytes)
	}
	return err
}
