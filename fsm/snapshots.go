package fsm

import (
	"io"

	"github.com/redraftdb/redraft/fsm/internal/export"
	"github.com/redraftdb/redraft/fsm/internal/load"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/snapshot"
)

// Errors of Snapshot, Export and Reload.
var (
	ErrSnapshotRunning = machine.ErrSnapshotRunning // another snapshot or export is being written
	ErrUnloaded        = machine.ErrUnloaded        // Unload was called, and Restore has not succeeded since
)

// Snapshot takes a view of the state as it is now.
func (m *Machine) Snapshot() (write func(io.Writer) error, release func(), err error) {
	return m.core().Snapshot()
}

// Restore replaces the state by that of a snapshot.
func (m *Machine) Restore(r io.Reader) error { return m.core().Restore(r) }

// Unload drops all keys and uploads, so that Restore does not need memory for two states.
func (m *Machine) Unload() { m.core().Unload() }

// Unloaded reports whether Unload was called, and Restore has not succeeded since.
func (m *Machine) Unloaded() bool { return m.core().Unloaded() }

// WithData calls look, unless the machine is unloaded.
func (m *Machine) WithData(look func()) bool { return m.core().WithData(look) }

// An Export is the data of the machine as it was at one entry, for another server.
type Export = export.Export

// ExportOptions say what Export.Write writes.
type ExportOptions = export.Options

// Export takes a view of the data as it is now, from which RDB files for other servers can be written.
func (m *Machine) Export() (*Export, error) { return export.New(m.core()) }

// LeftOut counts what a version of RDB had no place for.
type LeftOut = snapshot.LeftOut

// OnLeftOut sets a function that is called when an export, a payload of DUMP or the replication stream lacks something, because its version
// has no place for it.
func (m *Machine) OnLeftOut(warn func(version int, what LeftOut)) { m.core().OnLeftOut(warn) }

// A Loader makes the first state of a new cluster from files: one RDB file at most, and then any number of commands.
type Loader = load.Loader

// LoadOptions say how a Loader makes the first state of a cluster.
type LoadOptions = load.Options

// LoadSummary says what a Loader has loaded.
type LoadSummary = load.Summary

// NewLoader returns a Loader for a machine to which nothing has been applied.
func (m *Machine) NewLoader(o LoadOptions) (*Loader, error) { return load.New(m.core(), o) }
