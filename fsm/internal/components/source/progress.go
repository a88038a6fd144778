package source

import (
	"encoding/binary"
	"errors"
	"math"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/state"
	"github.com/redraftdb/redraft/fsm/wire"
)

// A SourceStage says how far a migration has come.
type SourceStage uint8

// The stages. Their numbers are stored in snapshots.
const (
	SourceNone      SourceStage = iota // the cluster follows no server
	SourceWaiting                      // no snapshot of the source has begun to arrive
	SourceLoading                      // only some of a snapshot has been loaded
	SourceStreaming                    // the data is what the source had at Source.Offset
)

// String returns the name of the stage, as INFO shows it.
func (s SourceStage) String() string {
	return [...]string{"none", "waiting", "loading", "streaming"}[s]
}

// A SourcePosition is the progress of a migration. Each step (see items.go) names the position that it expects, and does nothing at any
// other position. So a step does no harm if it comes twice, late, from an earlier leader, or after REPLICAOF NO ONE.
type SourcePosition struct {
	// Generation changes with each new connection to the source, and whenever the meaning of Offset changes.
	Generation uint64
	// Offset is the number of bytes applied so far. It refers to the snapshot while that is loading, and otherwise to the source's stream.
	Offset int64
}

// Source describes the server that the cluster follows, and the progress of the migration. After CutOver, only ID and Offset are set.
type Source struct {
	SourcePosition
	Stage   SourceStage
	Addr    string // host:port
	ID      string // the replication id to which Offset belongs; empty if the next connection needs a snapshot
	DB      int    // the database that the stream has selected at Offset
	Total   int64  // bytes of the last snapshot; 0 if the source did not say
	Skipped int64  // keys of the last snapshot that were left out
	Stopped string // why the migration has stopped; empty while it runs
}

// Following reports whether the cluster has a source, and so refuses writes. That includes a migration that has stopped.
func (s *Source) Following() bool { return s.Stage != SourceNone }

// Incomplete reports whether the cluster refuses reads, because it does not have all of the source's snapshot.
func (s *Source) Incomplete() bool { return s.Stage == SourceWaiting || s.Stage == SourceLoading }

var errStillLoading = errors.New("a migration is loading a snapshot, so the cluster has only a part of the data; try again after that")

// CheckNotLoading returns an error while the source's snapshot is being loaded. A backup or an export taken then would lack keys, without
// any sign that it is incomplete.
func (s *Source) CheckNotLoading() error {
	if s.Stage == SourceLoading {
		return errStillLoading
	}
	return nil
}

// Refuses returns the error for a client's command that must not run in this state, or an empty string.
func (s *Source) Refuses(spec *command.Spec) string {
	switch {
	case !s.Following() || spec.Is(command.Internal):
		return ""
	case spec.IsWrite():
		return ErrReadOnly
	case s.Incomplete() && spec.IsRead() && !spec.Is(command.Loading):
		return ErrLoading
	}
	return ""
}

func freeze(st *state.State) state.Frozen {
	s := In(st)
	if *s == (Source{}) {
		return state.Frozen{}
	}
	var b []byte
	for _, n := range []uint64{uint64(s.Stage), s.Generation, uint64(s.Offset), uint64(s.DB), uint64(s.Total), uint64(s.Skipped)} {
		b = binary.AppendUvarint(b, n)
	}
	for _, text := range []string{s.Addr, s.ID, s.Stopped} {
		b = wire.AppendBytes(b, text)
	}
	return state.FrozenFields(FieldSource, b)
}

func load(st *state.State, value []byte) error {
	r := wire.NewReader(value)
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
	*In(st) = Source{SourcePosition: SourcePosition{generation, int64(offset)}, Stage: SourceStage(stage), Addr: string(addr),
		ID: string(id), DB: int(db), Total: int64(total), Skipped: int64(skipped), Stopped: string(stopped)}
	return nil
}
