package server

import (
	"maps"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/stats"
)

// MachineFigures are the figures of the machines of all copies. Reading Stats needs their locks.
type MachineFigures struct {
	Stats fsm.Stats
	Nodes []fsm.NodeAddr
	keys  map[int]int // by group
}

// MachineFigures returns the figures of the machine. It waits for the machine's lock, which a long command or the load of a snapshot
// may hold for minutes.
func (s *Server) MachineFigures() MachineFigures {
	total, keys := s.groups.MachineStats()
	return MachineFigures{total, s.node.Machine.Nodes(), keys}
}

// Figures are numbers of INFO, for monitoring. Counters count from the start of the process or the last CONFIG RESETSTAT.
type Figures struct {
	Hits, Misses, Expired, Evicted uint64 // keys; 0 until Ready, so that entries replayed at the start do not count
	UsedMemory, DataMemory         int64  // bytes: used_memory and used_memory_dataset
	MaxMemory, SystemMemory        int64  // bytes: maxmemory and total_system_memory
	FeatureLevel                   uint64

	Clients, BlockedClients, MaxClients int64  // Clients includes Redis servers that are replicas
	Accepted, Rejected                  uint64 // connections
	Received, Sent                      int64  // bytes

	Commands []CommandFigures  // only commands that were called or rejected
	Errors   map[string]uint64 // the number of error replies by their first word, which a script may have chosen

	Backups              BackupStatus
	BackupsOn, ArchiveOn bool

	Storage Storage        // zero before Attach
	Spread  *SpreadFigures // nil unless the cluster is spread
}

// CommandFigures are the counters of one command or subcommand.
type CommandFigures struct {
	Name                    string // as in INFO commandstats
	Calls, Rejected, Failed uint64
	Took                    time.Duration       // execution time of all calls
	Durations               *stats.Distribution // nil if there are none, or latency-tracking is off
}

// Figures returns the present figures. Those about keys and memory follow from machine, which may be old. Figures does not lock the
// machine.
func (s *Server) Figures(machine MachineFigures) Figures {
	memory := s.readMemory(machine.Stats)
	f := Figures{
		UsedMemory: memory.used, DataMemory: memory.dataset(), MaxMemory: s.node.Machine.MaxMemory(), SystemMemory: memory.total,
		Clients: int64(s.sessions.count()), BlockedClients: s.blocked.Load(), MaxClients: s.node.Config.Int("maxclients"),
		Accepted: s.node.Stats.Connections.Load(), Rejected: s.node.Stats.Rejected.Load(),
		Received: s.node.Stats.NetIn.Load(), Sent: s.node.Stats.NetOut.Load(),
		Commands: s.commandFigures(), Errors: maps.Collect(s.node.Stats.Errors.ByKind()),
		Backups: s.backupStatus(), BackupsOn: s.backupsOn(), ArchiveOn: s.node.Config.Get("archive-dir") != "",
	}
	f.FeatureLevel, _ = s.node.Machine.FeatureLevels()
	if c := s.node.Cluster(); c != nil {
		f.Storage, f.Spread = s.groups.Storage(c, c.Status(core.RootGroup)), s.spreadFigures(machine.keys)
	}
	if s.node.Ready.Load() {
		since := s.node.Stats.SinceReset(machine.Stats)
		f.Hits, f.Misses, f.Expired, f.Evicted = since.Hits, since.Misses, since.Expired, since.Evicted
	}
	return f
}

// commandFigures returns Figures.Commands.
func (s *Server) commandFigures() []CommandFigures {
	var list []CommandFigures
	for _, e := range s.node.Commands.All {
		c := CommandFigures{Name: e.Name, Calls: e.Stats.Calls.Load(), Rejected: e.Stats.Rejected.Load(), Failed: e.Stats.Failed.Load(),
			Took: time.Duration(e.Stats.Nanos.Load())}
		if c.Calls == 0 && c.Rejected == 0 && c.Failed == 0 {
			continue
		}
		if s.node.Stats.TracksLatency.Load() {
			c.Durations = e.Stats.Durations()
		}
		list = append(list, c)
	}
	return list
}
