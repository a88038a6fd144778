package core

import (
	"math"
	"strconv"
	"time"

	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/internal/commands"
)

// AddDurations adds calls that each took ns to the command's histogram, if latency-tracking is on.
func (c *Stats) AddDurations(e *commands.Info, calls int, ns int64) {
	if c.TracksLatency.Load() {
		e.Stats.Shared.AddDurations(calls, ns)
	}
}

// SlowThreshold returns the execution time in ns at which LATENCY or the slow log records a command.
func (c *Stats) SlowThreshold() int64 {
	threshold := int64(math.MaxInt64)
	if micros := c.Costs.Slowlog.Threshold(); micros >= 0 && micros < math.MaxInt64/1000 {
		threshold = micros * 1000
	}
	if ms := c.Latencies.Threshold(); ms > 0 {
		threshold = min(threshold, ms*int64(time.Millisecond))
	}
	return threshold
}

// ApplyLatencyThreshold applies latency-monitor-threshold.
func (c *Stats) ApplyLatencyThreshold(value string) error {
	ms, err := strconv.ParseInt(value, 10, 64)
	c.Latencies.SetThreshold(ms)
	return err
}

// ApplyLatencyTracking applies latency-tracking.
func (c *Stats) ApplyLatencyTracking(value string) error {
	c.TracksLatency.Store(value == "yes")
	return nil
}

// ApplyPercentiles applies latency-tracking-info-percentiles.
func (c *Stats) ApplyPercentiles(value string) error {
	list, err := config.ParsePercentiles(value)
	c.Percentiles.Store(&list)
	return err
}
