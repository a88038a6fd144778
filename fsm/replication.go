package fsm

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/replication"
)

// Redis servers can be replicas of the cluster. They get the replication stream (package replication), which every node produces while
// it applies entries. This file switches the stream on and off; replicate.go turns commands into its bytes.
const (
	nameStartReplication = "redraft-start-replication"
	namePingReplicas     = "redraft-ping-replicas"
)

func replicationCommands() []*command.Spec {
	const flags = command.Write | command.Internal
	return []*command.Spec{
		{Name: nameStartReplication, Group: "server", Summary: "Switch the replication stream on", Level: call.LevelMigration,
			Flags: flags, Handler: handler(startReplicationCommand)},
		{Name: namePingReplicas, Group: "server", Summary: "Keep the replication stream on, and send PING in it",
			Level: call.LevelMigration,
			Flags: flags, Handler: handler(pingReplicasCommand)},
	}
}

// StartReplication returns the item that a node proposes before each full sync of a replica. It switches the replication stream on if
// it is off, and answers OK. It needs feature level LevelMigration. In a spread cluster it answers ErrSpreadSync.
func StartReplication() []byte { return item(nameStartReplication) }

// PingReplicas returns the item that a node proposes every ReplicaPingPeriod while it has a replica. It adds PING to the stream,
// unless another node's item has done so in the last half period, and answers OK. When no node has proposed it for repl-backlog-ttl,
// the stream is switched off.
func PingReplicas() []byte { return item(namePingReplicas) }

// ReplicaPingPeriod returns the value of repl-ping-replica-period, in seconds.
func (m *Machine) ReplicaPingPeriod() int64 { return m.parameters.Load().pingPeriod }

func startReplicationCommand(ctx *commandContext) {
	if ctx.state.clusterMap.IsSpread() {
		ctx.Out.Error(ErrSpreadSync)
		return
	}
	s := &ctx.state.Replication
	if !s.On() {
		s.PingedAt = ctx.Now
	}
	s.Start(ctx.Random.Uint64())
	s.NeededAt = ctx.Now
	ctx.Out.Status("OK")
}

func pingReplicasCommand(ctx *commandContext) {
	if s := &ctx.state.Replication; s.On() {
		s.NeededAt = ctx.Now
		if ctx.Now-s.PingedAt >= ctx.state.parameters.pingPeriod*1000/2 {
			s.PingedAt = ctx.Now
			s.Command(replication.AnyDB, "PING")
		}
	}
	ctx.Out.Status("OK")
}

// stopUnusedReplication switches the replication stream off if no node has had a replica for repl-backlog-ttl. It waits for at least
// three periods of PingReplicas, so that a short repl-backlog-ttl does not disconnect live replicas.
func (st *state) stopUnusedReplication() {
	p := &st.parameters
	if s := &st.Replication; s.On() && p.backlogTTL > 0 && st.Clock-s.NeededAt > max(p.backlogTTL, 3*p.pingPeriod)*1000 {
		s.Stop()
	}
}

// A ReplicationPosition is a place in the replication stream. It is the same on all nodes that have applied the same entries.
type ReplicationPosition = replication.Position

// Replication returns the end of the replication stream.
func (m *Machine) Replication() ReplicationPosition {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.state.Replication.Position()
}

// OnReplication sets the function that gets the replication stream. It is called under the machine's lock: now, after each entry that
// has added bytes, and whenever the position has jumped. data are the new bytes, which are valid during the call, and from is the
// position of the first one. If from is not where the previous call has ended, the stream is not continuous: the stream was
// switched on or off, it has a new id, or a snapshot was installed.
func (m *Machine) OnReplication(send func(from ReplicationPosition, data []byte)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.replicas = replicas{send: send, sent: m.state.Replication.Position()}
	send(m.replicas.sent, nil)
}

// replicas is the receiver of the replication stream on this node.
type replicas struct {
	send func(from ReplicationPosition, data []byte) // nil for none
	sent ReplicationPosition                         // where the last call of send has ended
}

// sendReplication passes on what has happened to the replication stream since the last call.
func (m *Machine) sendReplication() {
	from, data := m.state.Replication.Take()
	if r := &m.replicas; r.send != nil && (len(data) > 0 || from != r.sent) {
		r.sent = m.state.Replication.Position()
		r.send(from, data)
	}
}
