package fsm

import (
	"github.com/redraftdb/redraft/fsm/internal/components/source"
	"github.com/redraftdb/redraft/fsm/keyspace"
)

// Source describes the server that the cluster follows, and the progress of the migration.
type Source = source.Source

// A SourcePosition is the progress of a migration.
type SourcePosition = source.SourcePosition

// A SourceStage says how far a migration has come.
type SourceStage = source.SourceStage

// The stages of a migration.
const (
	SourceNone      = source.SourceNone      // the cluster follows no server
	SourceWaiting   = source.SourceWaiting   // no snapshot of the source has begun to arrive
	SourceLoading   = source.SourceLoading   // the data is part of a snapshot
	SourceStreaming = source.SourceStreaming // the data is what the source had at Source.Offset
)

// Source returns the state of the migration, which the caller must not change.
func (m *Machine) Source() *Source { return source.Of(m.core()).Source() }

// FollowSource returns the item that makes the server at host:port the source.
func FollowSource(addr string) []byte { return source.FollowSource(addr) }

// LeaveSource returns the item that ends a migration, if there is one.
func LeaveSource() []byte { return source.LeaveSource() }

// CutOver returns the item that ends a migration if the source's stream with this id has been applied up to offset, and not further.
func CutOver(id string, offset int64) []byte { return source.CutOver(id, offset) }

// LoadedKey returns the item, for SourcePosition.Apply, that adds a key of a snapshot.
func LoadedKey(db int, key, payload []byte, deadline, idle int64, freq int) []byte {
	return source.LoadedKey(db, key, payload, deadline, idle, freq)
}

// LoadedLibrary returns the item, for SourcePosition.Apply, that adds a function library of a snapshot.
func LoadedLibrary(code []byte) []byte { return source.LoadedLibrary(code) }

// LoadedScript returns the item, for SourcePosition.Apply, that adds a script of a snapshot to the cache.
func LoadedScript(code []byte) []byte { return source.LoadedScript(code) }

// A ForeignStream turns the commands of another server into items.
type ForeignStream = source.ForeignStream

// Translate converts the next command of a stream to the items that must now run together.
func (m *Machine) Translate(f *ForeignStream, args [][]byte) (items [][]byte, err error) {
	return source.Translate(m.core(), f, args)
}

// RunForeign runs the next command of a stream at the newest feature level.
func (m *Machine) RunForeign(f *ForeignStream, now int64, args [][]byte) error {
	return source.RunForeign(m.core(), f, now, args)
}

// ForeignReadOptions returns the options with which the values in a snapshot of another server are read.
func (m *Machine) ForeignReadOptions() keyspace.ReadOptions { return source.ReadOptions(m.core()) }
