package migrator

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/snapshot"
	"github.com/redraftdb/redraft/snapshot/meter"
)

const (
	scratchBytes  = 4 << 20 // the scratch database is replaced when it has mapped more memory than this
	skipsLogged   = 10      // how many skipped keys are named in the log
	indexesLogged = 1000    // how many skipped search indexes are named; an operator has to recreate each one
)

// A loader proposes the contents of a snapshot. The cluster's data stays unchanged until the first batch is ready.
type loader struct {
	*attempt
	from     *transfer
	rd       *snapshot.Reader
	commands fsm.ForeignStream  // tracks the database that the snapshot has selected
	streamDB int                // the database that the stream has selected after the snapshot
	scratch  *keyspace.Database // holds one key at a time
	payload  []byte
	indexes  *fsm.IndexCollector // nil if the cluster cannot have indexes

	pending batch
	begun   bool // the cluster's data has been deleted
	keys    int

	meter     *meter.Meter
	announced uint64 // keys that the snapshot has announced so far
}

// load replaces the cluster's data with the snapshot that the source sends. sameHistory is set if the source's replication id has not
// changed. load returns the database that the stream has selected, and the number of keys that were left out.
func (a *attempt) load(ctx context.Context, sameHistory bool) (db int, skipped int64, err error) {
	a.c.Log.Info("migration: the source sends a snapshot", "source", a.addr)
	began := time.Now()
	l := &loader{attempt: a, scratch: keyspace.New(rand.Uint64())}
	l.from, err = a.link.beginTransfer()
	if err != nil {
		return 0, 0, err
	}
	l.meter = meter.New(l.from.total, meter.Bytes)
	defer a.c.ShowLoad(l.meter)()
	defer l.meter.Log(a.c.Log, "migration: loading the snapshot")()
	l.rd = snapshot.NewReader(l.meter.Reader(l.from), snapshot.Limits{String: uint64(a.c.Machine.MaxUpload())})
	l.rd.AcceptModules(a.c.Machine.ForeignReadOptions().Modules.Accepts)
	l.rd.SkipModuleData(l.reportModuleData)
	if a.c.Machine.HasLevel(fsm.LevelModules) {
		l.indexes = fsm.CollectIndexes(l.rd)
		l.indexes.LimitTo(a.c.Machine.HasLevel)
	}
	if a.settings.SkipUnsupported {
		l.rd.SkipUnsupported(l.reportSkipped)
	}
	if err := l.readAll(ctx); err != nil {
		return 0, 0, err
	}
	if count := l.clusterKeys(); !sameHistory && 2*l.keys < count { // the source may have lost its data; ours may be the only copy
		return 0, 0, permanent("the source has only %d keys and may have lost its data, so the cluster keeps its %d keys; "+
			"REPLICAOF NO ONE makes them writable, and FLUSHALL after that lets a migration begin anew", l.keys, count)
	}
	if err := l.flush(ctx); err != nil {
		return 0, 0, err
	}
	skipped = l.rd.Skipped().Keys
	a.c.Log.Info("migration: the snapshot is loaded", "keys", l.keys, "skipped", skipped, "bytes", l.from.read,
		"took", time.Since(began).Round(time.Millisecond))
	return l.streamDB, skipped, nil
}

// clusterKeys returns the number of keys in the cluster, or 0 if the cluster's data is incomplete. That includes the case where this load
// has already deleted the old data.
func (l *loader) clusterKeys() (keys int) {
	if l.c.Machine.Source().Incomplete() {
		return 0
	}
	for _, db := range l.c.Machine.Stats().Databases {
		keys += db.Keys
	}
	return keys
}

func (l *loader) reportSkipped(what *snapshot.UnsupportedError) {
	n := l.rd.Skipped()
	logged := n.ModuleData <= indexesLogged
	if what.IsKey {
		logged = n.Keys <= skipsLogged
	}
	if logged {
		l.c.Log.Warn("migration: left out because of migration-skip-unsupported", "what", what)
	}
}

func (l *loader) reportModuleData(module string) {
	if l.rd.Skipped().ModuleData <= skipsLogged {
		l.c.Log.Warn("migration: left out a module's data outside of keys", "module", module)
	}
}

// readAll reads the snapshot to its end, and proposes all but the last batch.
func (l *loader) readAll(ctx context.Context) error {
	for {
		e, err := l.rd.Next()
		if err == nil {
			err = l.readEntry(e)
		}
		switch {
		case err != nil:
			return l.explain(err)
		case e.Op == snapshot.OpEOF:
			_, err = io.Copy(io.Discard, l.from) // consume the end mark
			return err
		case l.pending.bytes >= batchBytes:
			if err := l.flush(ctx); err != nil {
				return err
			}
		}
	}
}

// explain returns the error for a snapshot that cannot be read. The error is permanent unless the connection is the cause: the next
// snapshot would fail too, and each snapshot puts load on the source.
func (l *loader) explain(err error) error {
	switch {
	case l.link.broken != nil:
		return fmt.Errorf("after %d bytes of the snapshot: %w", l.from.read, l.link.broken)
	case errors.Is(err, snapshot.ErrUnsupported) && !l.settings.SkipUnsupported:
		return permanent("the snapshot of the source: %w; CONFIG SET migration-skip-unsupported yes leaves that out", err)
	}
	return permanent("the snapshot of the source: %w", err)
}

// addIndexes adds to the pending batch the search indexes and dictionaries that have been read up to the snapshot entry e. Indexes precede
// the keys in a snapshot, so the keys are indexed as they arrive.
func (l *loader) addIndexes(e snapshot.Entry) error {
	if l.indexes == nil {
		return nil
	}
	if e.Op == snapshot.OpAux {
		return l.indexes.ReadAux(string(e.Key), e.Value)
	}
	for _, args := range l.indexes.TakeCommands() {
		items, err := l.c.Machine.Translate(new(fsm.ForeignStream), args)
		if err != nil {
			return err
		}
		l.add(items...)
	}
	return nil
}

func (l *loader) readEntry(e snapshot.Entry) error {
	if err := l.addIndexes(e); err != nil {
		return err
	}
	switch e.Op {
	case snapshot.OpKey:
		return l.readKey(e)
	case snapshot.OpSelectDB:
		l.commands.DB = e.DB
	case snapshot.OpResizeDB:
		l.announced += e.Keys
	case snapshot.OpFunction2:
		l.add(fsm.LoadedLibrary(e.Value))
	case snapshot.OpCommand:
		if err := l.checkDB(int64(l.commands.DB)); err != nil {
			return err
		}
		items, err := l.c.Machine.Translate(&l.commands, e.Args)
		l.add(items...)
		return err
	case snapshot.OpAux:
		return l.readAux(string(e.Key), e.Value)
	}
	return nil
}

func (l *loader) readAux(name string, value []byte) error {
	switch name {
	case "lua": // a script that the stream may call by its digest
		l.add(fsm.LoadedScript(value))
	case "used-mem":
		bytes, _ := fsm.ParseInt(value) // used only for display
		l.meter.SetMemory(bytes)
	case "repl-stream-db":
		if n, ok := fsm.ParseInt(value); ok && n >= 0 {
			l.streamDB = int(n)
			return l.checkDB(n)
		}
	}
	return nil
}

func (l *loader) checkDB(n int64) error {
	if count := l.c.Machine.Databases(); n >= int64(count) {
		return fmt.Errorf("it uses database %d, and there are only %d; create the cluster with a larger value of databases", n, count)
	}
	return nil
}

// readKey reads a key into the scratch database, which validates it. Then it adds the key to the batch, as a payload of an RDB version that
// keeps the TTLs of hash fields and the producers of streams.
func (l *loader) readKey(e snapshot.Entry) error {
	if err := l.checkDB(int64(l.commands.DB)); err != nil {
		return err
	}
	if err := l.scratch.ReadKey(l.rd, e, l.c.Machine.ForeignReadOptions()); err != nil && !errors.Is(err, keyspace.ErrEmpty) {
		return err
	}
	ref, found := l.scratch.Find(e.Key)
	if !found { // its value is empty, and Redis leaves it out too
		return nil
	}
	version := snapshot.VersionFieldDeadlines
	if ref.Type() == keyspace.TypeStream && l.c.Machine.HasLevel(fsm.LevelRedis8) {
		version = snapshot.VersionProducers
	}
	l.payload = l.scratch.AppendPayload(l.payload[:0], ref, version)
	l.add(fsm.LoadedKey(l.commands.DB, e.Key, l.payload, e.ExpireMS, e.Idle, e.Freq))
	l.keys++
	l.scratch.Delete(ref)
	l.scratch.FreeAll()
	if len(l.payload) > scratchBytes || l.scratch.Memory().Arena.Stats().Mapped > scratchBytes {
		l.scratch = keyspace.New(rand.Uint64())
		l.payload = nil
	}
	return nil
}

func (l *loader) add(items ...[]byte) { l.pending.add(newBatch(items, 0, 0)) }

// flush proposes the pending batch. Before the first batch it deletes the cluster's data.
func (l *loader) flush(ctx context.Context) error {
	if !l.begun {
		start := fsm.SourcePosition{Generation: newGeneration()}
		if err := l.step(ctx, l.at.Load(start.Generation, l.from.total), start); err != nil {
			return err
		}
		l.begun = true
	}
	items := l.pending.items
	l.pending = batch{}
	if l.from.total == 0 { // a diskless source does not announce the length
		l.meter.Extrapolate(uint64(l.keys), l.announced)
	}
	// Each batch must increase the offset. But l.rd reads ahead, so l.from.read may not have changed since the previous batch.
	return l.apply(ctx, max(l.at.Offset+1, l.from.read), 0, items)
}
