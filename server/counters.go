package server

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/stats"
)

// monitoring is what INFO, LATENCY, SLOWLOG and ACL LOG show of this node.
type monitoring struct {
	stats         counters
	aclLog        stats.ACLLog
	slowlog       stats.Slowlog
	latencies     stats.Latencies
	tracksLatency atomic.Bool                         // latency-tracking
	percentiles   atomic.Pointer[[]config.Percentile] // latency-tracking-info-percentiles
}

// counters are the figures for INFO that the server counts itself. Sessions update them once for each batch of commands.
type counters struct {
	started      time.Time
	connections  atomic.Uint64
	rejected     atomic.Uint64 // connections over maxclients
	evicted      atomic.Uint64 // connections closed because of maxmemory-clients
	commands     atomic.Uint64
	netIn        atomic.Int64
	netOut       atomic.Int64
	reads        atomic.Uint64 // batches of commands
	writes       atomic.Uint64 // of replies to sockets
	errors       stats.Errors
	peakMemory   atomic.Int64
	throughput   stats.Throughput
	replication  replicationTraffic
	buffers      stats.Buffers
	shrunk       atomic.Uint64             // reply buffers made smaller
	expanded     atomic.Uint64             // reply buffers made larger
	machineThen  atomic.Pointer[fsm.Stats] // the machine's counters at the start or the last reset
	tally        tally
	remoteCounts sync.Map // a *remoteCount for the numbers of some groups
}

// countRejected counts a client that was refused with an error.
func (c *counters) countRejected(text string) {
	c.rejected.Add(1)
	c.errors.Add(text)
}

// raisePeak records an amount of used memory, of which peakMemory is the highest.
func (c *counters) raisePeak(used int64) {
	for old := c.peakMemory.Load(); used > old && !c.peakMemory.CompareAndSwap(old, used); {
		old = c.peakMemory.Load()
	}
}

// sinceReset subtracts the values at the start or the last reset from the machine's counters.
func (c *counters) sinceReset(now fsm.Stats) fsm.Stats {
	if then := c.machineThen.Load(); then != nil {
		before := countersOf(then)
		for i, n := range countersOf(&now) {
			*n -= min(*n, *before[i])
		}
	}
	return now
}

// reset implements CONFIG RESETSTAT. machine are the present counters of the machine.
func (c *counters) reset(table []*commandInfo, machine fsm.Stats) {
	c.machineThen.Store(&machine)
	c.peakMemory.Store(0)
	for _, n := range []*atomic.Uint64{&c.connections, &c.rejected, &c.evicted, &c.commands, &c.reads, &c.writes, &c.shrunk, &c.expanded} {
		n.Store(0)
	}
	c.netIn.Store(0)
	c.netOut.Store(0)
	c.errors.Reset()
	for _, e := range table {
		e.stats.Reset()
	}
}
