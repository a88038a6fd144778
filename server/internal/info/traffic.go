package info

import (
	"sync/atomic"

	"github.com/redraftdb/redraft/server/stats"
)

// replicationTraffic is what INFO needs to report replication traffic. Its rates are kept apart from the rates of client traffic. Otherwise
// the heartbeats would make an idle node count as busy.
type replicationTraffic struct {
	throughput                   stats.Throughput
	receivedAtReset, sentAtReset atomic.Int64 // the totals at the last CONFIG RESETSTAT
}

// replicationBytes returns the replication traffic since the start or the last CONFIG RESETSTAT. It includes the bytes exchanged with other
// nodes, received from the source of a migration, and sent to Redis servers that are replicas.
func (rep *Reporter) replicationBytes() stats.Totals {
	received, sent := rep.replicationCounters()
	r := &rep.traffic
	return stats.Totals{Received: max(0, received-r.receivedAtReset.Load()),
		Written: max(0, sent-r.sentAtReset.Load()) + rep.Feed.SentBytes()}
}

// replicationCounters returns the bytes exchanged with other nodes and received from the source of a migration, since the start of the
// process.
func (rep *Reporter) replicationCounters() (received, sent int64) {
	if c := rep.Node.Cluster(); c != nil {
		received, sent = c.ReplicationBytes()
	}
	return received + rep.Migrator.ReceivedBytes(), sent
}

// resetReplicationBytes makes replicationBytes restart at 0. It leaves the counter of Reporter.Feed alone, which ResetStats resets
// separately.
func (rep *Reporter) resetReplicationBytes() {
	received, sent := rep.replicationCounters()
	rep.traffic.receivedAtReset.Store(received)
	rep.traffic.sentAtReset.Store(sent)
}
