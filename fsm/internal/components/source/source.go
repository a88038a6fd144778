// Package source lets the cluster follow a Redis server, its source, in a live migration.
//
// The leader talks to the source (package server/migrator), and proposes the data and commands that it receives. The progress is replicated
// state, so that the next leader can continue. While there is a source, only the source's commands change the data:
//
//   - Clients' writes are refused, even those that are already in the log.
//   - Nothing is evicted, and nothing is deleted because it has expired. Expired data is still hidden from clients.
//   - Reads are refused while the data is incomplete.
//
// The commands of an append-only file run in the same way as a source's commands; see foreign.go.
package source

import (
	"sync/atomic"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/state"
	"github.com/redraftdb/redraft/fsm/parameter"
)

// Names of the replicated parameters that concern the source.
const (
	ParamSourceUser      = "masteruser"
	ParamSourcePassword  = "masterauth"
	ParamSkipUnsupported = "migration-skip-unsupported"
	ParamOneShard        = "migration-one-shard"
)

// FieldSource is the auxiliary field of a snapshot that stores the Source. It is omitted if the Source is zero.
const FieldSource = "redraft-source"

// Component declares the component.
func Component() machine.Component {
	return machine.Component{
		Name:       "source",
		Commands:   sourceCommands,
		Parameters: parameters,
		Section: state.Section{
			New: func(st *state.State) any {
				s := new(Source)
				st.Upstream = s
				return s
			},
			Fields: []state.Field{{Name: FieldSource, Load: load}},
			Freeze: freeze,
		},
		Attach: func(m *machine.Machine) machine.Instance { return &Migration{machine: m, foreign: m.NewContext()} },
	}
}

func parameters() []*parameter.Spec {
	return []*parameter.Spec{
		{Name: ParamSourceUser, Flags: parameter.OwnFirst, Level: call.LevelMigration, Usage: "user",
			Help: "user name with which the cluster logs in to the server that it follows after REPLICAOF; empty for the default user"},
		{Name: ParamSourcePassword, Flags: parameter.Sensitive | parameter.OwnFirst, Level: call.LevelMigration, Usage: "password",
			Help: "password for the server that the cluster follows after REPLICAOF; empty for no password. A new node that cannot find the " +
				"cluster port of the members in join also uses its own value to ask them as a client"},
		{Name: ParamSkipUnsupported, Kind: parameter.Bool, Default: "no", Level: call.LevelMigration,
			Help: "after REPLICAOF: skip and count the other server's keys whose data type redraft lacks, instead of stopping"},
		// OwnFirst lets a node use its own value, for a migration that runs before the cluster has reached this feature level.
		{Name: ParamOneShard, Kind: parameter.Bool, Default: "no", Flags: parameter.OwnFirst, Level: call.LevelSafeguards,
			Help: "after REPLICAOF: follow a node of a Redis Cluster that does not have all slots, and copy only its shard, instead of stopping"},
	}
}

// In returns the Source that is stored in st.
func In(st *state.State) *Source { return state.Of[Source](st) }

// Migration is the component's instance.
type Migration struct {
	machine   *machine.Machine
	foreign   *machine.Context // runs the commands of another server
	published atomic.Pointer[Source]
}

// Of returns m's Migration component.
func Of(m *machine.Machine) *Migration { return machine.Find[*Migration](m) }

// Hooks implements machine.Instance.
func (mg *Migration) Hooks() machine.Hooks {
	return machine.Hooks{
		Publish: mg.publish,
		Fork:    func(fork *state.State, _ []machine.Call) { *In(fork) = *In(mg.machine.State()) },
	}
}

// Source returns the state of the migration, which the caller must not change. It takes no lock.
func (mg *Migration) Source() *Source { return mg.published.Load() }

func (mg *Migration) publish() {
	current := In(mg.machine.State())
	if old := mg.published.Load(); old == nil || *old != *current {
		mg.published.Store(new(*current))
	}
}
