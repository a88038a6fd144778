package fsm

import (
	"io"
	"strconv"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/snapshot"
)

// An Export is the data of the machine as they were at one entry, for another server. Unlike a snapshot, it contains only keys,
// functions and the definitions of search indexes: no users, passwords, parameters or waiting commands.
type Export struct {
	// Position is the place in the replication stream at which a replica goes on after it has loaded the export.
	Position ReplicationPosition
	// Selected is the database that the stream has selected at Position. It is negative if the stream is going to select one.
	Selected int
	// Version is the version of RDB that Write writes. It is the value of rdb-version at Position. The caller may change it to any valid
	// value of that parameter.
	Version int
	// Partial is set if the cluster is spread, so that other groups may have keys.
	Partial bool

	machine *Machine
	view    *view
	indexes []byte // the definitions; nil if there are none
	clock   int64  // ms since the epoch
	used    int64  // bytes of memory
}

// ExportOptions say what Export.Write writes.
type ExportOptions struct {
	// ReplicationID is the id under which replicas know the stream. If it is empty, the file does not name a position.
	ReplicationID string
	// NoKeys and NoFunctions leave out the keys, and the libraries of functions.
	NoKeys, NoFunctions bool
}

// Export freezes a view of the data as they are now. One file is written at a time: until Release is called, Snapshot and Export
// return ErrSnapshotRunning. It also returns the error of Source.CheckNotLoading.
func (m *Machine) Export() (*Export, error) {
	m.lock()
	defer m.mu.Unlock()
	if err := m.checkFreeze(); err != nil {
		return nil, err
	}
	st := m.state
	if err := st.source.CheckNotLoading(); err != nil {
		return nil, err
	}
	m.setFrozen(st.freezeData())
	var indexes []byte
	if len(st.indexes.All()) > 0 {
		indexes = st.indexes.Encode()
	}
	return &Export{Position: st.Replication.Position(), machine: m, view: m.frozen, indexes: indexes, clock: st.Clock, used: m.Used(),
		Selected: st.Replication.Selected(), Version: st.parameters.data.RDBVersion, Partial: st.clusterMap.IsSpread()}, nil
}

// Write writes an RDB file. It may run in any goroutine, in parallel with Apply, and several times, but not after Release. What the
// version has no place for is left out, and reported to the function of Machine.OnLeftOut.
func (e *Export) Write(w io.Writer, o ExportOptions) error { return e.write(w, o, nil) }

// WriteShard is Write for one master of a spread cluster. The file has the functions of e, and database 0 of each of groups.
func (e *Export) WriteShard(w io.Writer, groups []*Export) error {
	return e.write(w, ExportOptions{NoKeys: true}, groups)
}

func (e *Export) write(w io.Writer, o ExportOptions, groups []*Export) error {
	out := snapshot.NewWriterFor(w, e.Version)
	out.Header()
	out.Aux("redis-ver", []byte(redisVersion))
	out.Aux("redis-bits", []byte("64"))
	out.Aux("ctime", call.Decimal(e.clock/1000))
	out.Aux("used-mem", call.Decimal(e.used))
	if o.ReplicationID != "" {
		out.Aux("repl-stream-db", []byte(strconv.Itoa(max(0, e.Selected))))
		out.Aux("repl-id", []byte(o.ReplicationID))
		out.Aux("repl-offset", call.Decimal(e.Position.Offset))
	}
	if e.indexes != nil && (!o.NoKeys || groups != nil) {
		out.Aux(auxIndexes, e.indexes) // only redraft reads it. In the format of RediSearch, a Redis without that module would refuse the file
	}
	if !o.NoFunctions {
		e.view.writeFunctions(out)
	}
	if !o.NoKeys {
		e.view.writeKeys(out)
	}
	for _, g := range groups {
		if all := g.view.databases; len(all) > 0 && all[0].number == 0 {
			out.SelectDB(0)
			all[0].Write(out)
		}
	}
	e.machine.reportLeftOut(e.Version, out.LeftOut())
	return out.Close()
}

// Release ends the view. It must be called once.
func (e *Export) Release() { e.machine.release(e.view) }

// LeftOut counts what a version of RDB had no place for.
type LeftOut = snapshot.LeftOut

// appendPayload appends the payload of the value at ref, and reports what the version has no place for.
func (m *Machine) appendPayload(dst []byte, db *keyspace.Database, ref keyspace.Ref, version int) []byte {
	if version < snapshot.VersionFieldDeadlines {
		m.reportLeftOut(version, LeftOut{FieldDeadlines: int64(db.FieldDeadlines(ref))})
	}
	if ref.Type() == keyspace.TypeStream && !snapshot.HasProducers(version) {
		producers, _ := db.StreamAt(ref).Producers.Len()
		m.reportLeftOut(version, LeftOut{Producers: int64(producers)})
	}
	return db.AppendPayload(dst, ref, version)
}

// OnLeftOut sets a function that is called when an export, a payload of DUMP or the replication stream lacks something, because its
// version has no place for it.
// The function is called from any goroutine, perhaps under the machine's lock. It must not call the machine.
func (m *Machine) OnLeftOut(warn func(version int, what LeftOut)) { m.onLeftOut.Store(&warn) }

func (m *Machine) reportLeftOut(version int, what LeftOut) {
	if warn := m.onLeftOut.Load(); warn != nil && what != (LeftOut{}) {
		(*warn)(version, what)
	}
}
