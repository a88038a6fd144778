package fsm

import (
	"errors"
	"io"
	"strconv"

	"github.com/redraftdb/redraft/fsm/blocked"
	"github.com/redraftdb/redraft/fsm/internal/once"
	"github.com/redraftdb/redraft/fsm/internal/types/search/catalog"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/scripts"
	"github.com/redraftdb/redraft/fsm/upload"
	"github.com/redraftdb/redraft/fsm/watch"
	"github.com/redraftdb/redraft/snapshot"
)

// ErrSnapshotRunning is returned by Snapshot while another snapshot is being written.
var ErrSnapshotRunning = errors.New("a snapshot is being written already")

// view is the replicated state as it was at one index. One goroutine may read it without the machine's lock, in parallel with
// Apply; see keyspace.View.
type view struct {
	aux       [][2]string
	uploads   upload.View
	tokens    once.View
	recent    watch.Changes
	functions *scripts.Libraries
	indexes   catalog.Catalog
	databases []numberedView // without empty databases
	keys      int64          // in all databases
}

// numberedView is the view of a database, and the number that the database had. Since then it may have got another one by SWAPDB.
type numberedView struct {
	number int
	*keyspace.View
}

// write writes an RDB file.
func (v *view) write(w io.Writer) error {
	out := snapshot.NewWriter(w)
	out.Header()
	for _, kv := range v.aux {
		out.Aux(kv[0], []byte(kv[1]))
	}
	v.uploads.Encode(func(head string) { out.Aux(auxUpload, []byte(head)) }, func(part string) { out.Aux(auxPart, []byte(part)) })
	v.tokens.Encode(func(records []byte) { out.Aux(auxTokens, records) })
	out.Aux(auxRecent, v.recent.Append(nil))
	if definitions := v.indexes.Encode(); len(definitions) > 0 {
		out.Aux(auxIndexes, definitions)
		v.indexes.SaveContents(func(piece []byte) { out.Aux(auxIndexContent, piece) })
	}
	v.writeFunctions(out)
	v.writeKeys(out)
	return out.Close()
}

func (v *view) writeFunctions(out *snapshot.Writer) {
	for _, source := range v.functions.Sources() {
		out.Function([]byte(source))
	}
}

func (v *view) writeKeys(out *snapshot.Writer) {
	for _, db := range v.databases {
		out.SelectDB(db.number)
		db.Write(out)
	}
}

// aux returns the parts of the state that are not part of the RDB format, as auxiliary fields, which Redis ignores.
func (st *state) aux() [][2]string {
	num := func(n uint64) string { return strconv.FormatUint(n, 10) }
	out := [][2]string{
		{"redis-ver", redisVersion},
		{"redis-bits", "64"},
		{auxFormat, num(st.snapshotFormat())},
		{auxIndex, num(st.index)},
		{auxTerm, num(st.term)},
		{auxClock, num(uint64(st.Clock))},
		{auxSeed, num(st.Seed)},
		{auxExpired, num(st.expired)},
		{auxEvicted, num(st.evicted)},
		{auxDigest, num(st.digest.index) + " " + st.digest.hex},
	}
	if st.Level > 0 {
		out = append(out, [2]string{auxLevel, num(st.Level)})
	}
	if text := st.Replication.Encode(); text != "" {
		out = append(out, [2]string{auxReplication, text})
	}
	if b := st.feed.Encode(); b != nil {
		out = append(out, [2]string{auxFeed, string(b)})
	}
	for _, name := range st.skipped {
		out = append(out, [2]string{auxSkipped, name})
	}
	for _, s := range st.parameters.settings(st.Level) { // an earlier version refuses what it does not know
		out = append(out, [2]string{auxParameter + s.Name, s.Value})
	}
	for _, u := range st.users.All() {
		out = append(out, [2]string{auxUser + u.Name(), string(appendUser(nil, u))})
	}
	if st.shared != (sharedCounters{}) {
		out = append(out, [2]string{auxShared, string(st.shared.append(nil))})
	}
	for _, n := range st.nodes {
		out = append(out, [2]string{auxNode + n.ID, n.Addr})
	}
	if st.clusterMap.Epoch > 0 {
		out = append(out, [2]string{auxMap, string(st.clusterMap.Encode())})
	}
	if st.hasMoved() {
		out = append(out, [2]string{auxOwnership, string(st.ownership.Encode())})
	}
	if st.source != (Source{}) {
		out = append(out, [2]string{auxSource, st.source.encode()})
	}
	st.Blocked.Each(func(c *blocked.Command) bool {
		out = append(out, [2]string{auxWaiting, string(c.Append(nil))})
		return true
	})
	for _, l := range st.functions.All() {
		if l.Steps > 0 {
			out = append(out, [2]string{auxLibrary, l.Name + " " + strconv.FormatInt(l.Steps, 10)})
		}
	}
	for _, field := range st.scripts.Encode() {
		out = append(out, [2]string{auxScript, field})
	}
	return out
}

// Snapshot takes a view of the state as it is now. write writes it as an RDB file; it may run in any goroutine, in parallel with
// Apply. release must be called once, whether write was called or not.
func (m *Machine) Snapshot() (write func(io.Writer) error, release func(), err error) {
	m.lock()
	defer m.mu.Unlock()
	if err := m.checkFreeze(); err != nil {
		return nil, nil, err
	}
	v := m.state.freeze()
	m.setFrozen(v)
	of, changes := m.state, m.changes.Load()
	write = func(w io.Writer) error {
		ChangeFeedOf(m).Sync()
		err := v.write(w)
		if err == nil {
			m.saved(of, changes)
		}
		return err
	}
	return write, func() { m.release(v) }, nil
}

// checkFreeze returns an error if the state cannot be written now. The caller holds the lock.
func (m *Machine) checkFreeze() error {
	switch {
	case m.state.unloaded != nil:
		return ErrUnloaded
	case m.frozen != nil:
		return ErrSnapshotRunning
	}
	return nil
}

// setFrozen makes v the view that is being written, and counts its written keys for Stats. The caller holds the lock.
func (m *Machine) setFrozen(v *view) {
	m.frozen = v
	m.keysSaved.Store(0)
	for _, db := range v.databases {
		db.Progress = func(keys int) { m.keysSaved.Add(int64(keys)) }
	}
}

// saved subtracts the changes that a snapshot contains from those that INFO reports as not saved. It does nothing if Restore has
// replaced the state since, because the count has begun anew.
func (m *Machine) saved(of *state, changes uint64) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	if m.state == of {
		m.changes.Add(-changes)
	}
}

// release frees the memory that was kept for a view.
func (m *Machine) release(v *view) {
	for _, db := range v.databases {
		m.releaseDatabase(db.View)
	}
	m.mu.Lock()
	m.frozen = nil
	v.uploads.Release()
	m.mu.Unlock()
}

// releaseLocked releases a view that was taken and read without giving up the machine's write lock.
func (v *view) releaseLocked() {
	for _, db := range v.databases {
		for db.Release(releaseAtOnce) {
		}
	}
	v.uploads.Release()
}
