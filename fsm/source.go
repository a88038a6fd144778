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
	SourceLoading   = source.SourceLoading   // only part of the source's snapshot has been loaded
	SourceStreaming = source.SourceStreaming // the data is what the source had at Source.Offset
)

// Source returns the state of the migration, which the caller must not change.
func (m *Machine) Source() *Source { return source.Of(m.core()).Source() }

// FollowSource returns the item that starts a live migration from the server at addr, which is host:port.
func FollowSource(addr string) []byte { return source.FollowSource(addr) }

// LeaveSource returns the item that ends a migration, if there is one.
func LeaveSource() []byte { return source.LeaveSource() }

// CutOver returns the item that ends a migration, but only if the source's stream with this ID has been applied exactly up to offset.
func CutOver(id string, offset int64) []byte { return source.CutOver(id, offset) }

// LoadedKey returns the item, for SourcePosition.Apply, that adds a key from the source's snapshot. payload has the format of DUMP.
// deadline is in ms since the epoch, idle is in seconds, and freq is the LFU counter; each is negative if the snapshot does not have it.
func LoadedKey(db int, key, payload []byte, deadline, idle int64, freq int) []byte {
	return source.LoadedKey(db, key, payload, deadline, idle, freq)
}

// LoadedLibrary returns the item, for SourcePosition.Apply, that adds a function library from the source's snapshot.
func LoadedLibrary(code []byte) []byte { return source.LoadedLibrary(code) }

// LoadedScript returns the item, for SourcePosition.Apply, that adds a script from the source's snapshot to the cache.
func LoadedScript(code []byte) []byte { return source.LoadedScript(code) }

// A ForeignStream turns the commands of another server into items.
type ForeignStream = source.ForeignStream

// Translate converts the next command of another server's stream to the items that must now run together. It returns no items for a command
// that changes no data, or between MULTI and EXEC.
func (m *Machine) Translate(f *ForeignStream, args [][]byte) (items [][]byte, err error) {
	return source.Translate(m.core(), f, args)
}

// RunForeign runs the next command of another server's stream at once, at the newest feature level. The machine must not have applied any
// entries. now is the time in ms since the epoch.
func (m *Machine) RunForeign(f *ForeignStream, now int64, args [][]byte) error {
	return source.RunForeign(m.core(), f, now, args)
}

// ForeignReadOptions returns the options with which the values in a snapshot of another server are read.
func (m *Machine) ForeignReadOptions() keyspace.ReadOptions { return source.ReadOptions(m.core()) }
