package server

import (
	"log/slog"
	"strconv"
	"time"

	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/internal/core"
)

// registerParameters registers the functions that apply parameters, at startup and after each change.
func (s *Server) registerParameters(c *config.Config) {
	c.OnChangeTogether(withBindCheck(c, s.updateListeners), "port", "tls-port", "bind")
	c.OnChangeTogether(s.node.Settings.TLS.Load, "tls-cert-file", "tls-key-file", "tls-key-file-pass",
		"tls-client-cert-file", "tls-client-key-file", "tls-client-key-file-pass",
		"tls-ca-cert-file", "tls-ca-cert-dir", "tls-auth-clients", "tls-cluster", "tls-replication",
		"tls-protocols", "tls-ciphers", "tls-session-caching", "tls-session-cache-timeout")

	c.OnChange("maxclients", s.limits.applyMaxclients)
	c.OnChange("tracking-table-max-keys", s.applyTrackingLimit)
	c.OnChange("client-output-buffer-limit", s.node.Settings.ApplyOutputLimits)
	c.OnChange("notify-keyspace-events", s.groups.ApplyEvents)
	c.OnChange("request-timeout", s.node.Settings.ApplyRequestTimeout)
	c.OnChange("busy-reply-threshold", s.node.Settings.ApplyBusyAfter)
	c.OnChange("loglevel", s.applyLogLevel)

	c.OnChange("read-consistency", s.node.Settings.ApplyReadLevel)
	c.OnChange("replica-writes", s.node.Settings.ApplyReplicaWrites)

	c.OnChange("slowlog-log-slower-than", applyInteger(s.node.Stats.Costs.Slowlog.SetThreshold))
	c.OnChange("slowlog-max-len", applyInteger(s.node.Stats.Costs.Slowlog.SetMaxLen))
	c.OnChange("commandlog-request-larger-than", applyInteger(s.node.Stats.Costs.LargeRequests.SetThreshold))
	c.OnChange("commandlog-large-request-max-len", applyInteger(s.node.Stats.Costs.LargeRequests.SetMaxLen))
	c.OnChange("commandlog-reply-larger-than", applyInteger(s.node.Stats.Costs.LargeReplies.SetThreshold))
	c.OnChange("commandlog-large-reply-max-len", applyInteger(s.node.Stats.Costs.LargeReplies.SetMaxLen))
	c.OnChange("cluster-slot-stats-enabled", s.node.Stats.Costs.ApplySlotStats)
	c.OnChange("latency-monitor-threshold", s.node.Stats.ApplyLatencyThreshold)
	c.OnChange("latency-tracking", s.node.Stats.ApplyLatencyTracking)
	c.OnChange("latency-tracking-info-percentiles", s.node.Stats.ApplyPercentiles)

	c.OnChange("cgroup-memory-percent", s.node.Memory.ApplyPercent)
	c.OnChange("max-log-bytes", s.node.ApplyMaxLog)
	c.OnChange("repl-backlog-size", s.node.ApplyBacklog)
}

// applyInteger returns a function that parses a parameter's value as an integer, and passes it to setValue.
func applyInteger(setValue func(int64)) func(value string) error {
	return func(value string) error {
		n, err := strconv.ParseInt(value, 10, 64)
		setValue(n)
		return err
	}
}

// applyLogLevel sets the minimum level of log messages, if Options.LogLevel was given.
func (s *Server) applyLogLevel(value string) error {
	if s.options.LogLevel != nil {
		s.options.LogLevel.Set(map[string]slog.Level{"debug": slog.LevelDebug, "verbose": slog.LevelInfo - 1,
			"notice": slog.LevelInfo, "warning": slog.LevelWarn, "nothing": slog.LevelError + 1}[value])
	}
	return nil
}

func (s *Server) applyTrackingLimit(value string) error {
	n, err := strconv.Atoi(value)
	s.node.Tracking.SetMaxKeys(n)
	return err
}

// shortestElectionLimit is the minimum value of electionLimit. On a busy machine an election takes longer than the timeouts say.
const shortestElectionLimit = 1500 * time.Millisecond

// electionLimit returns the longest that an ordinary election takes: the nodes notice that the leader is silent, and vote up to twice.
func electionLimit(c *config.Config) time.Duration {
	return max(shortestElectionLimit, core.Milliseconds(c.Int("heartbeat-timeout")+2*c.Int("election-timeout")))
}

// configChanged is called after each CONFIG SET. It updates the settings that depend on several parameters, or on replicated parameters.
func (s *Server) configChanged() {
	s.limits.update()
	s.replicaFeed.Configure()
}
