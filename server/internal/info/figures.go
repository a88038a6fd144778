package info

import (
	"maps"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/stats"
)

// MachineFigures are the figures of the machines of all copies. Collecting them requires the machines' locks.
type MachineFigures struct {
	Stats fsm.Stats
	Nodes []fsm.NodeAddr
	keys  map[int]int // by group
	parts map[int]fsm.PartStatus
}

// MachineFigures returns the figures of all machines. It waits for each machine's lock, which may be held for minutes by a long command or
// while a snapshot is loaded.
func (rep *Reporter) MachineFigures() MachineFigures {
	total, keys := rep.Groups.MachineStats()
	return MachineFigures{total, rep.Node.Machine.Nodes(), keys, rep.Groups.PartStatuses()}
}

// Figures holds numbers from INFO, for monitoring. Counters count from the start of the process or the last CONFIG RESETSTAT.
type Figures struct {
	Hits, Misses, Expired, Evicted uint64 // keys; 0 until Ready, so that entries replayed at the start do not count
	UsedMemory, DataMemory         int64  // bytes: used_memory and used_memory_dataset
	MaxMemory, SystemMemory        int64  // bytes: maxmemory and total_system_memory
	Capacity                       CapacityFigures
	RedisVersion                   string // redis_version
	FeatureLevel                   uint64

	Clients, BlockedClients, MaxClients int64  // Clients includes Redis servers that are replicas
	Accepted, Rejected                  uint64 // connections
	Received, Sent                      int64  // bytes

	Commands []CommandFigures  // only commands that were called or rejected
	Errors   map[string]uint64 // the number of error replies by their first word, which a script may have chosen
	// Unshardable counts the commands that would fail in a sharded cluster, by the name of their command.Obstacle.
	Unshardable map[string]uint64

	Backups              core.BackupStatus
	BackupsOn, ArchiveOn bool
	BucketOn             bool

	Storage groups.Storage // zero before core.Node.Attach
	Spread  *SpreadFigures // nil unless the cluster is sharded
}

// CapacityFigures describe the memory limits other than maxmemory.
type CapacityFigures struct {
	CgroupLimit, CgroupUsed int64 // bytes: cgroup_memory_limit and cgroup_memory_used
	WritesRefused           bool  // memory_writes_refused
}

// CommandFigures are the counters of one command or subcommand.
type CommandFigures struct {
	Name                    string // as in INFO commandstats
	Calls, Rejected, Failed uint64
	Took                    time.Duration       // execution time of all calls
	Durations               *stats.Distribution // nil if there are none, or latency-tracking is off
}

// Figures returns the current figures. The figures about keys and memory are derived from machineFigures, which may be outdated. Figures
// does not lock any machine.
func (rep *Reporter) Figures(machineFigures MachineFigures) Figures {
	memory := rep.readMemory(machineFigures.Stats)
	traffic := rep.Node.Stats.Traffic.Totals()
	f := Figures{
		UsedMemory: memory.used, DataMemory: memory.dataset(), MaxMemory: rep.Node.Machine.MaxMemory(), SystemMemory: memory.total,
		Capacity: CapacityFigures{memory.cgroupLimit, memory.cgroupUsed, rep.Groups.RefusesAtCapacity()},
		Clients:  int64(rep.Sessions.Len()), BlockedClients: rep.Sessions.Blocked(), MaxClients: rep.Node.Config.Int("maxclients"),
		Accepted: rep.Node.Stats.Connections.Load(), Rejected: rep.Node.Stats.Rejected.Load(),
		Received: traffic.Received, Sent: traffic.Sent,
		Commands: rep.commandFigures(), Errors: maps.Collect(rep.Node.Stats.Errors.ByKind()),
		Backups: rep.backupStatus(), BackupsOn: rep.backupsOn(), ArchiveOn: rep.Node.Config.Get("archive-dir") != "", BucketOn: rep.bucketOn(),
	}
	f.Unshardable = map[string]uint64{}
	for o := range command.Obstacles() {
		f.Unshardable[o.String()] = rep.Node.Stats.Unshardable.Count(o)
	}
	f.RedisVersion = rep.Node.Machine.Dialect().Release
	f.FeatureLevel, _ = rep.Node.Machine.FeatureLevels()
	if c := rep.Node.Cluster(); c != nil {
		f.Storage = rep.Groups.Storage(c, c.Status(core.RootGroup))
		f.Spread = rep.spreadFigures(machineFigures.keys, machineFigures.parts)
	}
	if rep.Node.Ready.Load() {
		since := rep.Node.Stats.SinceReset(machineFigures.Stats)
		f.Hits = since.Hits
		f.Misses = since.Misses
		f.Expired = since.Expired
		f.Evicted = since.Evicted
	}
	return f
}

// commandFigures returns Figures.Commands.
func (rep *Reporter) commandFigures() []CommandFigures {
	var list []CommandFigures
	for _, e := range rep.Node.Commands.All {
		c := CommandFigures{Name: e.Name, Rejected: e.Stats.Shared.Rejected.Load(), Failed: e.Stats.Shared.Failed.Load()}
		c.Calls, c.Took = e.Stats.Calls()
		if c.Calls == 0 && c.Rejected == 0 && c.Failed == 0 {
			continue
		}
		if rep.Node.Stats.TracksLatency.Load() {
			c.Durations = e.Stats.Shared.Durations()
		}
		list = append(list, c)
	}
	return list
}
