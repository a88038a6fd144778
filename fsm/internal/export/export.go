// Package export writes the data of a machine as an RDB file for another server.
package export

import (
	"io"
	"strconv"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/components/scripting"
	"github.com/redraftdb/redraft/fsm/internal/components/source"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/state"
	"github.com/redraftdb/redraft/fsm/internal/types/search"
	"github.com/redraftdb/redraft/fsm/replication"
	"github.com/redraftdb/redraft/fsm/scripts"
	"github.com/redraftdb/redraft/snapshot"
)

// An Export is the data of a machine as it was at one entry. Unlike a snapshot, it contains only keys, functions and the definitions of
// search indexes: no users, passwords, parameters or waiting commands.
type Export struct {
	// Position is the place in the replication stream at which a replica continues after it has loaded the export.
	Position replication.Position
	// Selected is the database that the stream has selected at Position. It is negative if the stream will send a SELECT before its next
	// command on a key.
	Selected int
	// Version is the RDB version that Write writes. It is the value of rdb-version at Position. The caller may change it to any valid
	// value of that parameter.
	Version int
	// Partial is set if the cluster is sharded, so that other groups may have keys.
	Partial bool

	machine   *machine.Machine
	view      *state.View
	libraries *scripts.Libraries
	indexes   []byte // the definitions; nil if there are none
	clock     int64  // ms since the epoch
	used      int64  // bytes of memory
}

// Options say what Export.Write writes.
type Options struct {
	// ReplicationID is the id under which replicas know the stream. If it is empty, the file does not name a position.
	ReplicationID string
	// NoKeys and NoFunctions leave out the keys, and the libraries of functions.
	NoKeys, NoFunctions bool
}

// New takes a view of the data as it is now. Only one file can be written at a time: until Release is called, snapshots and other exports
// fail with machine.ErrSnapshotRunning. New also fails while a migration is loading.
func New(m *machine.Machine) (*Export, error) {
	e := &Export{machine: m}
	view, err := m.FreezeVisible(func(st *state.State) error {
		e.Position = st.Replication.Position()
		e.Selected = st.Replication.Selected()
		e.Version = st.Settings.Data.RDBVersion
		e.Partial = st.ClusterMap.IsSpread()
		e.libraries = scripting.Libraries(st)
		e.indexes = search.Definitions(st)
		e.clock = st.Clock
		e.used = m.Used()
		return source.In(st).CheckNotLoading()
	})
	if err != nil {
		return nil, err
	}
	e.view = view
	return e, nil
}

// Write writes an RDB file. It may run in any goroutine, in parallel with Apply, and several times, but not after Release. Anything that
// the RDB version cannot represent is left out, and reported to the function that was set with Machine.OnLeftOut.
func (e *Export) Write(w io.Writer, o Options) error { return e.write(w, o, nil) }

// WriteShard is like Write, but for one master of a sharded cluster. The file has e's functions, and database 0 from every export in
// groups.
func (e *Export) WriteShard(w io.Writer, groups []*Export) error {
	return e.write(w, Options{NoKeys: true}, groups)
}

func (e *Export) write(w io.Writer, o Options, groups []*Export) error {
	out := snapshot.NewWriterFor(w, e.Version)
	out.Header()
	out.Aux("redis-ver", []byte(state.RedisVersion))
	out.Aux("redis-bits", []byte("64"))
	out.Aux("ctime", call.Decimal(e.clock/1000))
	out.Aux("used-mem", call.Decimal(e.used))
	if o.ReplicationID != "" {
		out.Aux("repl-stream-db", []byte(strconv.Itoa(max(0, e.Selected))))
		out.Aux("repl-id", []byte(o.ReplicationID))
		out.Aux("repl-offset", call.Decimal(e.Position.Offset))
	}
	if e.indexes != nil && (!o.NoKeys || groups != nil) {
		// Only redraft reads this field. If we used RediSearch's format, a Redis without that module would reject the file.
		out.Aux(search.FieldIndexes, e.indexes)
	}
	if !o.NoFunctions {
		scripting.WriteLibraries(out, e.libraries)
	}
	if !o.NoKeys {
		e.view.WriteKeys(out)
	}
	for _, g := range groups {
		if all := g.view.Databases; len(all) > 0 && all[0].Number == 0 {
			out.SelectDB(0)
			all[0].Write(out)
		}
	}
	e.machine.ReportLeftOut(e.Version, out.LeftOut())
	return out.Close()
}

// Release ends the view. It must be called once.
func (e *Export) Release() { e.machine.Release(e.view) }
