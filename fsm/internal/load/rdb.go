package load

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/components/scripting"
	"github.com/redraftdb/redraft/fsm/internal/components/source"
	"github.com/redraftdb/redraft/fsm/internal/settings"
	"github.com/redraftdb/redraft/fsm/internal/state"
	"github.com/redraftdb/redraft/fsm/internal/types/search"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/ownership"
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/snapshot"
)

// ReadRDB reads an RDB file written by any server. It may consume bytes of r beyond the end of the file. It returns the length of the file
// in bytes, or -1 if the file is compressed: then nothing can follow it. Errors name the offset in the file.
//
// If the file is a redraft snapshot, ReadRDB also keeps the users, the parameters and the scripts. It drops what belongs to the old
// cluster, such as its position in the log, its nodes, and the commands that were waiting.
func (l *Loader) ReadRDB(r io.Reader) (length int64, err error) {
	rd := snapshot.NewReader(r, snapshot.Limits{String: state.LongestString})
	rd.AcceptModules(l.target.Catalog().Codecs(call.NewestLevel).Accepts)
	rd.SkipModuleData(l.options.ModuleData)
	l.indexes = search.CollectIndexes(rd)
	var refused error
	rd.SkipUnsupported(func(reason *snapshot.UnsupportedError) {
		if refused == nil {
			refused = l.skip(reason)
		}
	})
	for e := (snapshot.Entry{}); e.Op != snapshot.OpEOF; {
		e, err = rd.Next()
		if refused != nil {
			return 0, refused
		}
		if err == nil {
			err = l.readEntry(rd, e)
		}
		if err != nil {
			return 0, err
		}
	}
	l.summary.Attributes = int(rd.Skipped().Attributes)
	if rd.Compressed() {
		return -1, nil
	}
	return rd.Offset(), nil
}

func (l *Loader) readEntry(rd *snapshot.Reader, e snapshot.Entry) (err error) {
	switch e.Op {
	case snapshot.OpKey:
		return l.readKey(rd, e)
	case snapshot.OpEOF:
		return l.createIndexes()
	case snapshot.OpSelectDB:
		l.db = e.DB
	case snapshot.OpFunction2:
		if err := scripting.ImportLibrary(l.scratch.State(), l.engine, e.Value); err != nil {
			return l.skip(fmt.Errorf("the library of functions that ends at byte %d: %w", rd.Offset(), err))
		}
	case snapshot.OpCommand:
		_, err = l.database()
		if err == nil {
			err = l.Run(&source.ForeignStream{DB: l.db}, e.Args)
		}
		if err != nil {
			return fmt.Errorf("the command that ends at byte %d: %w", rd.Offset(), err)
		}
	case snapshot.OpAux:
		if err := l.readAux(string(e.Key), e.Value); err != nil {
			return fmt.Errorf("field %.64q, which ends at byte %d: %w", e.Key, rd.Offset(), err)
		}
	}
	return nil
}

// database returns the selected database, or, if there are too few databases, an error that says how to configure more.
func (l *Loader) database() (*keyspace.Database, error) {
	all := l.scratch.State().Databases
	if l.db >= len(all) {
		return nil, fmt.Errorf("it is in database %d, and the parameter %s is %d: start with --%[2]s %[4]d or more",
			l.db, settings.Databases, len(all), l.db+1)
	}
	return all[l.db], nil
}

// readKey reads a key, even if it has expired, because a later command may still change its deadline.
func (l *Loader) readKey(rd *snapshot.Reader, e snapshot.Entry) error {
	db, err := l.database()
	if err == nil {
		err = l.target.CheckRoom(db)
	}
	if err != nil {
		return fmt.Errorf("key %.64q at byte %d: %w", e.Key, rd.Offset(), err)
	}
	l.last = append(l.last[:0], e.Key...)
	if e.ExpireMS != snapshot.NoExpiry {
		e.ExpireMS = max(e.ExpireMS, 1) // for a database, 0 means no deadline
	}
	err = db.ReadKey(rd, e, l.scratch.State().ReadOptions())
	rd.PeekKeys(keyspace.PrefetchBatch, func(key []byte) { l.prefetcher.Add(db, key) }) // another server's order is random for our tables
	l.prefetcher.Load(db)
	if errors.Is(err, value.ErrEmpty) {
		return nil // some releases of Redis wrote keys with empty values, and Redis skips them, too
	}
	return err
}

// fieldRestoring marks a file without the keys of database 0, from which a sharded cluster is restored; see clustermap.Restoring.
const fieldRestoring = "redraft-restoring"

// readAux reads the auxiliary fields that a new cluster keeps, and ignores all others.
func (l *Loader) readAux(name string, value []byte) error {
	st := l.scratch.State()
	if parameter, ok := strings.CutPrefix(name, state.FieldParameter); ok {
		return l.readParameter(parameter, string(value))
	}
	switch {
	case keyspace.IsKeyAux(name):
		db, err := l.database()
		if err != nil {
			return err
		}
		return db.ReadKeyAux(l.last, name, value)
	case name == source.FieldSource:
		return checkSource(st, value)
	case name == state.FieldOwnership:
		return checkOwnership(value)
	case name == fieldRestoring:
		l.sharded = true
	case name == state.FieldLevel:
		l.level, _ = strconv.ParseUint(string(value), 10, 64) // 0 if it is damaged
	case name == state.FieldFormat, name == scripting.FieldScript, name == scripting.FieldLibrary, strings.HasPrefix(name, state.FieldUser):
		return st.LoadField(name, value)
	}
	return l.indexes.ReadAux(name, value)
}

// checkSource returns an error if a snapshot was taken while a migration was loading. The migration's state is not kept, because a new
// cluster never follows a server.
func checkSource(st *state.State, value []byte) error {
	s := source.In(st)
	defer func() { *s = source.Source{} }()
	if err := st.LoadField(source.FieldSource, value); err != nil {
		return err
	}
	if s.Stage == source.SourceLoading {
		return errors.New("the snapshot was taken while a migration was loading, and has only a part of the data")
	}
	return nil
}

// checkOwnership returns an error unless a snapshot has all slots.
func checkOwnership(value []byte) error {
	o, err := ownership.Decode(value)
	if err != nil {
		return err
	}
	if o.Owned != slots.All() {
		return errors.New("the snapshot is that of one group of a spread cluster, or an incomplete export, and has only a part of the data")
	}
	return nil
}

// createIndexes creates the search indexes and dictionaries of the RDB file.
func (l *Loader) createIndexes() error {
	for _, args := range l.indexes.TakeCommands() {
		err := source.RunForeign(l.scratch, new(source.ForeignStream), l.options.Now, args)
		if err != nil {
			err = l.skip(err)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// readParameter sets a parameter to the file's value, unless Options.Fixed names it. The file's password is always read, because the file's
// users must match it. setUsers applies a fixed password afterwards.
func (l *Loader) readParameter(name, value string) error {
	st := l.scratch.State()
	if st.Keys() > 0 {
		return errors.New("it comes after a key")
	}
	l.summary.Own = true
	fixed := name != settings.RequirePass && slices.Contains(l.options.Fixed, name)
	isPause := name == settings.WritesPausedUntil // the old cluster may have been paused in order to move to this one
	if fixed || isPause || st.Settings.CountsAsUnset(l.level, name, value) {
		return nil
	}
	defer l.scratch.Publish() // Run reads the published parameters
	return st.LoadParameter(name, value)
}
