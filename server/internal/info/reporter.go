package info

import (
	"sync"
	"time"

	"github.com/redraftdb/redraft/server/internal/changes"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/internal/leaders"
	"github.com/redraftdb/redraft/server/internal/relayhost"
	"github.com/redraftdb/redraft/server/internal/router"
	"github.com/redraftdb/redraft/server/internal/session"
	"github.com/redraftdb/redraft/server/internal/survey"
	"github.com/redraftdb/redraft/server/migrator"
	"github.com/redraftdb/redraft/server/replicas"
	"github.com/redraftdb/redraft/server/stats"
)

// Reporter collects the figures of all components of a node, for INFO, MEMORY, ROLE and monitoring. The server sets the exported fields
// before it serves clients. After that, any goroutine may call the methods.
type Reporter struct {
	Node      *core.Node
	Groups    *groups.Set
	Leaders   *leaders.View
	Router    *router.Router
	RelayHost *relayhost.Host
	Sessions  *session.Host
	Feed      *replicas.Hub
	Changes   *changes.Service
	Migrator  *migrator.Migrator
	LongWork  *LongWork
	History   *History
	Survey    *survey.Survey
	Snapshots Snapshots
	Port      func() int // returns the TCP port for clients, or 0

	// These are as in server.Options, and may be zero.
	Version, RunID, ConfigFile, Supervisor string
	Backups                                core.Backups
	Events                                 func(each func(number uint64, at time.Time, kind, text string))

	traffic      replicationTraffic
	remoteCounts sync.Map // maps group numbers to *remoteCount
}

// Snapshots is what INFO needs to know about SAVE and its variants.
type Snapshots interface {
	// InProgress reports whether a snapshot was asked for, and is not complete yet.
	InProgress() bool
	// LastSave returns the time of LASTSAVE.
	LastSave() time.Time
}

// ResetStats sets the counters to 0, for CONFIG RESETSTAT.
func (rep *Reporter) ResetStats() {
	machine, _ := rep.Groups.MachineStats()
	rep.Node.Stats.Reset(rep.Node.Commands.All, machine)
	rep.Feed.ResetCounters()
	rep.resetReplicationBytes()
}

// SampleRates takes a sample for the instantaneous_* fields. The server's tick calls it.
func (rep *Reporter) SampleRates(now time.Time) {
	traffic := rep.Node.Stats.Traffic.Totals()
	rep.Node.Stats.Throughput.Sample(now, stats.Totals{Commands: traffic.Commands, Received: traffic.Received, Written: traffic.Sent})
	rep.traffic.throughput.Sample(now, rep.replicationBytes())
}
