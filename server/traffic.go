package server

import (
	"sync/atomic"

	"github.com/redraftdb/redraft/server/stats"
)

// replicationTraffic is what INFO needs to show the bytes of replication. Its rates are kept apart from those of clients, because
// heartbeats never end and must not make an idle node count as busy.
type replicationTraffic struct {
	throughput             stats.Throughput
	receivedThen, sentThen atomic.Int64 // the totals at the last CONFIG RESETSTAT
}

// replicationBytes returns the bytes of replication since the start or the last CONFIG RESETSTAT: those between nodes, those from
// the source of a migration, and those to Redis servers that are replicas.
func (s *Server) replicationBytes() stats.Totals {
	var received, sent int64
	if c := s.cluster(); c != nil {
		received, sent = c.ReplicationBytes()
	}
	then := &s.stats.replication
	return stats.Totals{Received: max(0, received+s.migrator.ReceivedBytes()-then.receivedThen.Load()),
		Written: max(0, sent-then.sentThen.Load()) + s.feed.SentBytes()}
}

// resetReplicationBytes makes replicationBytes begin at 0. The feed resets its own counter.
func (s *Server) resetReplicationBytes() {
	var received, sent int64
	if c := s.cluster(); c != nil {
		received, sent = c.ReplicationBytes()
	}
	s.stats.replication.receivedThen.Store(received + s.migrator.ReceivedBytes())
	s.stats.replication.sentThen.Store(sent)
}
