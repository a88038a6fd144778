package replicas

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/replication"
)

// This file has the items that turn the replication stream on and keep it on. changes.go adds the changes of keys to the stream.
const (
	nameStartReplication = "redraft-start-replication"
	namePingReplicas     = "redraft-ping-replicas"
)

// ErrSpreadSync is the reply to SYNC and PSYNC in a sharded cluster.
const ErrSpreadSync = "ERR a spread cluster has no replication stream: get an RDB file with `redraft backup`, or send RAFT GATHER first"

func replicationCommands() []*command.Spec {
	const flags = command.Write | command.Internal
	return []*command.Spec{
		{Name: nameStartReplication, Group: "server", Summary: "Switch the replication stream on", Level: call.LevelMigration,
			Flags: flags, Handler: machine.Handler(startReplicationCommand)},
		{Name: namePingReplicas, Group: "server", Summary: "Keep the replication stream on, and send PING in it",
			Level: call.LevelMigration,
			Flags: flags, Handler: machine.Handler(pingReplicasCommand)},
	}
}

// StartReplication returns the item that a node proposes before each full sync of a replica. It switches the replication stream on if
// it is off, and answers OK. It needs call.LevelMigration. In a sharded cluster it answers ErrSpreadSync.
func StartReplication() []byte { return machine.Item(nameStartReplication) }

// PingReplicas returns the item that a node proposes every PingPeriod while it has a replica. It adds PING to the stream,
// unless another node's item has done so in the last half period, and answers OK. When no node has proposed it for repl-backlog-ttl,
// the stream is switched off.
func PingReplicas() []byte { return machine.Item(namePingReplicas) }

func startReplicationCommand(ctx *machine.Context) {
	if ctx.State.ClusterMap.IsSpread() {
		ctx.Out.Error(ErrSpreadSync)
		return
	}
	s := &ctx.State.Replication
	if !s.On() {
		s.PingedAt = ctx.Now
	}
	s.Start(ctx.Random.Uint64())
	s.NeededAt = ctx.Now
	ctx.Out.Status("OK")
}

func pingReplicasCommand(ctx *machine.Context) {
	if s := &ctx.State.Replication; s.On() {
		s.NeededAt = ctx.Now
		if ctx.Now-s.PingedAt >= PingPeriod(&ctx.State.Settings)*1000/2 {
			s.PingedAt = ctx.Now
			s.Command(replication.AnyDB, "PING")
		}
	}
	ctx.Out.Status("OK")
}
