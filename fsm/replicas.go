package fsm

import (
	"github.com/redraftdb/redraft/fsm/internal/components/replicas"
	"github.com/redraftdb/redraft/fsm/replication"
)

// ErrSpreadSync is the reply to SYNC and PSYNC in a sharded cluster.
const ErrSpreadSync = replicas.ErrSpreadSync

// A ReplicationPosition is a place in the replication stream.
type ReplicationPosition = replication.Position

// StartReplication returns the item that a node proposes before each full sync of a replica.
func StartReplication() []byte { return replicas.StartReplication() }

// PingReplicas returns the item that a node proposes every ReplicaPingPeriod while it has a replica.
func PingReplicas() []byte { return replicas.PingReplicas() }

// ReplicaPingPeriod returns the value of repl-ping-replica-period, in seconds.
func (m *Machine) ReplicaPingPeriod() int64 { return replicas.PingPeriod(m.core().Settings()) }

// Replication returns the position of the end of the replication stream.
func (m *Machine) Replication() ReplicationPosition { return replicas.Of(m.core()).Position() }

// OnReplication sets the function that receives the replication stream. The function is called under the machine's lock: once immediately,
// after each entry that adds bytes, and whenever the position jumps, as when a snapshot is installed. data is valid only during the call.
func (m *Machine) OnReplication(send func(from ReplicationPosition, data []byte)) {
	replicas.Of(m.core()).OnReplication(send)
}
