// Package replicas produces the replication stream for Redis servers that are replicas of the cluster.
//
// Every node produces the same bytes while it applies entries, so a replica can continue with any node. The position of the stream is
// replicated state (call.State.Replication; package replication has the format). The stream is off until a replica connects, and is turned
// off again when no node has had a replica for repl-backlog-ttl.
//
// A command says how it is sent with a call.Replicator. For changes that no Replicator covers, this package sends the keys' new values.
package replicas

import (
	"math"

	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/settings"
	"github.com/redraftdb/redraft/fsm/internal/state"
	"github.com/redraftdb/redraft/fsm/parameter"
	"github.com/redraftdb/redraft/fsm/replication"
)

const (
	paramPingPeriod = "repl-ping-replica-period"
	paramBacklogTTL = "repl-backlog-ttl"

	fieldReplication = "redraft-replication"
)

// Component declares the component.
func Component() machine.Component {
	return machine.Component{
		Name:       "replicas",
		Commands:   replicationCommands,
		Parameters: parameters,
		Section:    state.Section{Fields: []state.Field{{Name: fieldReplication, Load: load}}, Freeze: freeze, BeforeParameters: true},
		Attach:     func(m *machine.Machine) machine.Instance { return &Replicas{machine: m} },
	}
}

func parameters() []*parameter.Spec {
	return []*parameter.Spec{
		{Name: paramPingPeriod, Aliases: []string{"repl-ping-slave-period"}, Kind: parameter.Int, Default: "10", Min: 1, Max: math.MaxInt32,
			Level: call.LevelMigration, Help: "seconds between two PINGs to the Redis servers that replicate the cluster"},
		{Name: paramBacklogTTL, Kind: parameter.Int, Default: "3600", Max: math.MaxInt32, Level: call.LevelMigration,
			Help: "seconds within which the last Redis server that replicated the cluster can reconnect without a full sync; 0 for no limit"},
	}
}

// PingPeriod returns the value of repl-ping-replica-period, in seconds.
func PingPeriod(values *settings.Values) int64 { return values.Int(paramPingPeriod) }

func freeze(st *state.State) state.Frozen {
	text := st.Replication.Encode()
	if text == "" {
		return state.Frozen{}
	}
	return state.FrozenFields(fieldReplication, []byte(text))
}

func load(st *state.State, value []byte) (err error) {
	st.Replication, err = replication.Decode(string(value))
	return err
}

// Replicas is the component's instance.
type Replicas struct {
	machine *machine.Machine
	unsent  unsent

	send func(start replication.Position, data []byte) // see OnReplication; nil if nobody gets the stream
	sent replication.Position                          // the position after the bytes last passed to send
}

// Of returns m's Replicas component.
func Of(m *machine.Machine) *Replicas { return machine.Find[*Replicas](m) }

// Hooks implements machine.Instance.
func (r *Replicas) Hooks() machine.Hooks {
	return machine.Hooks{
		BeginEntry:       r.stopIfUnused,
		SkipEntry:        func(name string) { r.stream().Break(name) },
		Publish:          r.passOn,
		DatabasesChanged: r.databasesChanged,
		MapChanged:       r.mapChanged,
		Writes: &machine.WriteHooks{
			Idle:         func() bool { return !r.stream().On() && r.unsent.isEmpty() },
			KeyChanged:   r.keyChanged,
			BeginCommand: func(*machine.Context) { r.sendChanges() }, // the changes of the enclosing command, if any
			EndCommand:   r.endCommand,
			FirstChanged: func() []byte { return r.unsent.keys[0].name },
			SendKey:      r.sendKey,
			EndUnit:      r.endUnit,
		},
	}
}

func (r *Replicas) stream() *replication.Stream { return &r.machine.State().Replication }

// stopIfUnused turns the stream off if no node has had a replica for repl-backlog-ttl. It waits for at least three periods of
// PingReplicas, so that a short repl-backlog-ttl does not disconnect live replicas.
func (r *Replicas) stopIfUnused() {
	st := r.machine.State()
	s := &st.Replication
	if !s.On() {
		return
	}
	ttl := st.Settings.Int(paramBacklogTTL)
	unusedFor := st.Clock - s.NeededAt
	if ttl > 0 && unusedFor > max(ttl, 3*PingPeriod(&st.Settings))*1000 {
		s.Stop()
	}
}

// mapChanged turns the stream off when the cluster is sharded. The stream would lack the writes of the data groups, so no replica may
// resume from it later.
func (r *Replicas) mapChanged(_, next *clustermap.Map) {
	if next.IsSpread() && r.stream().On() {
		r.stream().Stop()
	}
}

// Position returns the end of the replication stream. It waits for the read lock.
func (r *Replicas) Position() replication.Position {
	r.machine.RLock()
	defer r.machine.RUnlock()
	return r.stream().Position()
}

// OnReplication sets the function that gets the replication stream. That function is called under the machine's lock: immediately, after
// each entry that has added bytes, and whenever the position has jumped. data has the new bytes, which are valid only during the call, and
// start is the position of the first byte. If start is not where the previous call ended, the stream is not continuous: it was turned on or
// off, it has a new ID, or a snapshot was installed.
func (r *Replicas) OnReplication(send func(start replication.Position, data []byte)) {
	r.machine.Lock()
	defer r.machine.Unlock()
	r.send = send
	r.sent = r.stream().Position()
	send(r.sent, nil)
}

// passOn reports the stream's new bytes, or a jump in its position, to the function set by OnReplication.
func (r *Replicas) passOn() {
	from, data := r.stream().Take()
	if r.send != nil && (len(data) > 0 || from != r.sent) {
		r.sent = r.stream().Position()
		r.send(from, data)
	}
}
