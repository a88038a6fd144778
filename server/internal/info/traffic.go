package info

import (
	"sync/atomic"

	"github.com/redraftdb/redraft/server/stats"
)

// replicationTraffic is what INFO needs to show the bytes of replication. Its rates are separate from those of clients. Otherwise the
// heartbeats would make an idle node count as busy.
type replicationTraffic struct {
	throughput                   stats.Throughput
	receivedAtReset, sentAtReset atomic.Int64 // the totals at the last CONFIG RESETSTAT
}

// replicationBytes returns the bytes of replication since the start or the last CONFIG RESETSTAT: those between nodes, those from
// the source of a migration, and those to Redis servers that are replicas.
func (rep *Reporter) replicationBytes() stats.Totals {
	received, sent := rep.replicationCounters()
	r := &rep.traffic
	return stats.Totals{Received: max(0, received-r.receivedAtReset.Load()),
		Written: max(0, sent-r.sentAtReset.Load()) + rep.Feed.SentBytes()}
}

// replicationCounters returns the bytes between nodes and from the source of a migration, since the start of the process.
func (rep *Reporter) replicationCounters() (received, sent int64) {
	if c := rep.Node.Cluster(); c != nil {
		received, sent = c.ReplicationBytes()
	}
	return received + rep.Migrator.ReceivedBytes(), sent
}

// resetReplicationBytes makes replicationBytes restart at 0. The feed resets its own counter.
func (rep *Reporter) resetReplicationBytes() {
	received, sent := rep.replicationCounters()
	rep.traffic.receivedAtReset.Store(received)
	rep.traffic.sentAtReset.Store(sent)
}
