package fsm

import (
	"encoding/binary"
	"errors"
	"math"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/parameter"
	"github.com/redraftdb/redraft/fsm/wire"
)

// In a live migration the cluster follows a Redis server, its source. The leader talks to the source (package server/migrator), and
// proposes what it gets. The progress is replicated state, so that the next leader can continue. cmd_source.go has the items.
//
// While there is a source, only its commands change the data:
//
//   - Writes of clients are refused, also those that are in the log already.
//   - Nothing is evicted, and nothing is deleted because it has expired. Clients do not see what has expired.
//   - Reads are refused while the data are incomplete.

// Names of the replicated parameters that concern the source.
const (
	ParamSourceUser      = "masteruser"
	ParamSourcePassword  = "masterauth"
	ParamSkipUnsupported = "migration-skip-unsupported"
	ParamOneShard        = "migration-one-shard"
)

func sourceParameters() []*parameter.Spec {
	return []*parameter.Spec{
		{Name: ParamSourceUser, Flags: parameter.OwnFirst, Level: call.LevelMigration, Usage: "user",
			Help: "user as which the cluster logs in at the server that it follows after REPLICAOF; empty for the default user"},
		{Name: ParamSourcePassword, Flags: parameter.Sensitive | parameter.OwnFirst, Level: call.LevelMigration, Usage: "password",
			Help: "password for the server that the cluster follows after REPLICAOF; a new node also uses its own value to ask the members in " +
				"join as a client, if it does not find their cluster port; empty for none"},
		{Name: ParamSkipUnsupported, Kind: parameter.Bool, Default: "no", Level: call.LevelMigration,
			Help: "after REPLICAOF: leave out and count the keys of the other server that have no data type here, instead of stopping"},
		// With OwnFirst it can be set for a migration that runs while the cluster is upgraded to its level.
		{Name: ParamOneShard, Kind: parameter.Bool, Default: "no", Flags: parameter.OwnFirst, Level: call.LevelSafeguards,
			Help: "after REPLICAOF: follow a node of a Redis Cluster that does not have all slots, and copy only its shard, instead of stopping"},
	}
}

// A SourceStage says how far a migration has come.
type SourceStage uint8

// The stages. Their numbers are in snapshots.
const (
	SourceNone      SourceStage = iota // the cluster follows no server
	SourceWaiting                      // no snapshot of the source has begun to arrive
	SourceLoading                      // the data are a part of a snapshot
	SourceStreaming                    // the data are those that the source had at Source.Offset
)

// String returns the name of the stage, as INFO shows it.
func (s SourceStage) String() string {
	return [...]string{"none", "waiting", "loading", "streaming"}[s]
}

// A SourcePosition is the progress of a migration. Each step names the position that it expects, and does nothing at any other. So a step
// does no harm if it comes twice, late, from an earlier leader, or after REPLICAOF NO ONE.
type SourcePosition struct {
	// Generation changes with each new connection to the source, and whenever the meaning of Offset changes.
	Generation uint64
	// Offset is the number of bytes that were applied: of the snapshot while one is loaded, otherwise of the source's stream.
	Offset int64
}

// Source describes the server that the cluster follows, and the progress of the migration. After CutOver, only ID and Offset are set.
type Source struct {
	SourcePosition
	Stage   SourceStage
	Addr    string // host:port
	ID      string // the replication id to which Offset belongs; empty if the next connection needs a snapshot
	DB      int    // the database that the stream has selected at Offset
	Total   int64  // bytes of the last snapshot; 0 if the source did not tell
	Skipped int64  // keys of the last snapshot that were left out
	Stopped string // why the migration does not go on; empty if it does
}

// Following reports whether the cluster has a source, and so refuses writes. That includes a migration that has stopped.
func (s *Source) Following() bool { return s.Stage != SourceNone }

// Incomplete reports whether the cluster refuses reads, because it does not have all of the source's snapshot.
func (s *Source) Incomplete() bool { return s.Stage == SourceWaiting || s.Stage == SourceLoading }

var errStillLoading = errors.New("a migration is loading a snapshot, so the cluster has only a part of the data; try again after that")

// CheckNotLoading returns an error while the source's snapshot is being loaded. A backup or an export taken then would lack keys, and
// nothing would show it.
func (s *Source) CheckNotLoading() error {
	if s.Stage == SourceLoading {
		return errStillLoading
	}
	return nil
}

// Source returns the state of the migration, which the caller must not change. It does not lock the machine.
func (m *Machine) Source() *Source { return m.source.Load() }

func (m *Machine) publishSource() {
	if s := m.source.Load(); s == nil || *s != m.state.source {
		now := m.state.source
		m.source.Store(&now)
	}
}

// Refuses returns the error for a client's command that must not run in this state, or an empty string.
func (s *Source) Refuses(spec *command.Spec) string {
	switch {
	case !s.Following() || spec.Is(command.Internal):
		return ""
	case spec.IsWrite():
		return errReadOnly
	case s.Incomplete() && spec.IsRead() && !spec.Is(command.Loading):
		return errLoading
	}
	return ""
}

// refuses is Source.Refuses for the command that is about to run. It never refuses a command that comes from the source.
func (st *state) refuses(spec *command.Spec) string {
	if st.Foreign {
		return ""
	}
	return st.source.Refuses(spec)
}

// handlerOf returns the handler of a command, or one that refuses it because of the migration.
func (st *state) handlerOf(spec *command.Spec) call.Handler {
	if st.source.Following() && st.refuses(spec) != "" {
		return refusedByMigration
	}
	return spec.Handler.(call.Handler)
}

func refusedByMigration(c *call.Context) { c.Out.Error(contextOf(c).state.refuses(c.Spec)) }

// onlySourceMayWrite reports whether the running command must not change the data: it is not foreign, and the cluster has a source.
func (st *state) onlySourceMayWrite() bool { return st.source.Following() && !st.Foreign }

// expiresActively reports whether entries delete the keys and fields that have expired.
func (st *state) expiresActively() bool {
	return st.parameters.data.ActiveExpire && !st.parameters.data.ImportMode && !st.source.Following()
}

// auxSource is the auxiliary field of a snapshot that stores the Source. It is left out for the zero value.
const auxSource = "redraft-source"

func (s *Source) encode() string {
	var b []byte
	for _, n := range []uint64{uint64(s.Stage), s.Generation, uint64(s.Offset), uint64(s.DB), uint64(s.Total), uint64(s.Skipped)} {
		b = binary.AppendUvarint(b, n)
	}
	for _, text := range []string{s.Addr, s.ID, s.Stopped} {
		b = wire.AppendBytes(b, text)
	}
	return string(b)
}

func (st *state) readSource(text string) error {
	r := wire.NewReader([]byte(text))
	stage := r.Uvarint()
	generation := r.Uvarint()
	offset := r.Uvarint()
	db := r.Uvarint()
	total := r.Uvarint()
	skipped := r.Uvarint()
	addr := r.Bytes()
	id := r.Bytes()
	stopped := r.Bytes()
	if !r.Done() || stage > uint64(SourceStreaming) || db >= uint64(len(st.Databases)) || max(offset, total, skipped) > math.MaxInt64 {
		return errors.New("it is not the state of a migration")
	}
	st.source = Source{SourcePosition: SourcePosition{generation, int64(offset)}, Stage: SourceStage(stage), Addr: string(addr),
		ID: string(id), DB: int(db), Total: int64(total), Skipped: int64(skipped), Stopped: string(stopped)}
	return nil
}

// ForeignReadOptions returns the options with which the values in a snapshot of another server are read.
func (m *Machine) ForeignReadOptions() keyspace.ReadOptions {
	return keyspace.ReadOptions{Limits: m.parameters.Load().data.Limits, Foreign: true, StreamExtras: m.HasLevel(LevelRedis8),
		Modules: ModuleCodecs(m.level.Load())}
}

// MaxUpload returns the value of max-upload-bytes: no item can be longer.
func (m *Machine) MaxUpload() int64 { return m.parameters.Load().maxUpload }
