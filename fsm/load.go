package fsm

import (
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/lua"
	"github.com/redraftdb/redraft/fsm/ownership"
	"github.com/redraftdb/redraft/fsm/scripts"
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/fsm/watch"
	"github.com/redraftdb/redraft/snapshot"
)

// LoadOptions say how a Loader makes the first state of a cluster.
type LoadOptions struct {
	// Now is the clock of the new cluster, in ms since the epoch. The clock in a file is not used: it may be ahead.
	Now int64
	// Seed is a random number, from which the seed of all hashes is made.
	Seed uint64
	// Settings are the values of the replicated parameters. If redraft has written the file, the file's values take precedence, except for
	// the parameters that Fixed names.
	Settings []Setting
	Fixed    []string
	// Users replace the users of a file. nil: the users are those of the file, or the default user if it has none.
	Users *acl.Users
	// Unsupported is called for each thing that cannot be loaded, but can be skipped: a key that has no place in
	// redraft's data types, a library that cannot be loaded, a search index that cannot be built, or a command that is unknown or fails.
	// If it returns nil, the thing is left out. Otherwise loading fails with its error. If Unsupported is nil, loading fails with the
	// reason.
	Unsupported func(reason error) error
	// ModuleData, if set, is called for the data that a module keeps outside of keys, which are then left out. Otherwise they are unsupported.
	// The definitions of search indexes are not among them.
	ModuleData func(module string)
}

// LoadSummary says what a Loader has loaded.
type LoadSummary struct {
	Keys, Libraries int
	// ExpiredKeys and ExpiredFields were left out, because their deadlines had passed.
	ExpiredKeys, ExpiredFields int
	// Skipped counts what LoadOptions.Unsupported has left out.
	Skipped int
	// Attributes counts the properties of keys that redraft does not have, and that were dropped; see snapshot.Skipped.
	Attributes int
	// Commands counts the commands that were run.
	Commands int
	// Own says that the file was a snapshot of redraft, with users and parameters.
	Own bool
}

// A Loader makes the first state of a new cluster from files: one RDB file at most, and then any number of commands. The Machine
// changes only when Finish is called. After an error the Loader must not be used. Only one goroutine may use it.
type Loader struct {
	target  *Machine
	scratch *Machine // has the state until Finish; it has no hooks, and nobody else knows it
	options LoadOptions
	summary LoadSummary

	level   uint64 // the feature level of the cluster that has written the file
	db      int    // the database that the RDB file has selected
	last    []byte // the key that was read last
	engine  *lua.Engine
	indexes *IndexCollector
}

// NewLoader returns a Loader for a machine to which nothing has been applied. It returns an error if a setting is invalid.
func (m *Machine) NewLoader(o LoadOptions) (*Loader, error) {
	l := &Loader{target: m, scratch: New(), options: o, engine: lua.NewEngine()}
	l.scratch.callable = m.callable
	st := l.scratch.state
	st.Level, st.term, st.parameters = NewestLevel, 1, st.parameters.withRaisedDefaults()
	st.begin(1, o.Now, o.Seed)
	for _, s := range o.Settings {
		if err := st.readNamed(auxParameter+s.Name, s.Value); err != nil {
			return nil, fmt.Errorf("%s: %w", s.Name, err)
		}
	}
	l.scratch.publish()
	return l, nil
}

// ReadRDB reads an RDB file of any server. It may read past the end of the file in r. It returns the length of the file in bytes, or -1
// if the file is compressed: then nothing can follow it. Errors name the offset in the file.
//
// If the file is a snapshot of redraft, ReadRDB also keeps the users, the parameters and the scripts. It drops what belongs to the old
// cluster, such as its position in the log, its nodes, and the commands that were waiting.
func (l *Loader) ReadRDB(r io.Reader) (length int64, err error) {
	rd := snapshot.NewReader(r, snapshot.Limits{String: longestString})
	rd.AcceptModules(ModuleCodecs(NewestLevel).Accepts)
	rd.SkipModuleData(l.options.ModuleData)
	l.indexes = CollectIndexes(rd)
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
		if err := l.readLibrary(e.Value); err != nil {
			return l.skip(fmt.Errorf("the library of functions that ends at byte %d: %w", rd.Offset(), err))
		}
	case snapshot.OpCommand:
		if _, err = l.database(); err == nil {
			err = l.Run(&ForeignStream{DB: l.db}, e.Args)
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

// database returns the selected database, or an error that says how to get it.
func (l *Loader) database() (*keyspace.Database, error) {
	all := l.scratch.state.Databases
	if l.db >= len(all) {
		return nil, fmt.Errorf("it is in database %d, and the parameter %s is %d: start with --%[2]s %[4]d or more",
			l.db, ParamDatabases, len(all), l.db+1)
	}
	return all[l.db], nil
}

// readKey reads a key, whether it has expired or not: a command may still change its deadline.
func (l *Loader) readKey(rd *snapshot.Reader, e snapshot.Entry) error {
	db, err := l.database()
	if err == nil {
		err = checkRoom(db, l.target.capacity)
	}
	if err != nil {
		return fmt.Errorf("key %.64q at byte %d: %w", e.Key, rd.Offset(), err)
	}
	l.last = append(l.last[:0], e.Key...)
	if e.ExpireMS != snapshot.NoExpiry {
		e.ExpireMS = max(e.ExpireMS, 1) // for a database, 0 means no deadline
	}
	if err = db.ReadKey(rd, e, l.scratch.state.readOptions()); errors.Is(err, value.ErrEmpty) {
		return nil // some releases of Redis have left such keys behind, and Redis passes over them, too
	}
	return err
}

// readLibrary adds a library of functions. A library from another server is loaded by the rules of the newest feature level, as if a
// client had sent it. A library from a snapshot of redraft keeps its old rules.
func (l *Loader) readLibrary(source []byte) (err error) {
	st := l.scratch.state
	var with *scripts.Libraries
	if st.format == 0 {
		l.engine.SetLoadLimits(lua.Limits{CountAll: true, CountRest: true, Portable: true, Lenient: true, Large: true, Edition: st.edition()})
		with, _, err = st.functions.Load(l.engine, source, false, true, nil)
	} else {
		with, err = st.functions.Reload(l.engine, source, st.librarySteps)
	}
	if err == nil {
		st.functions = with
	}
	return err
}

// readAux reads the auxiliary fields that a new cluster keeps, and ignores all others.
func (l *Loader) readAux(name string, value []byte) error {
	st := l.scratch.state
	switch parameter, isParameter := strings.CutPrefix(name, auxParameter); {
	case keyspace.IsKeyAux(name):
		db, err := l.database()
		if err != nil {
			return err
		}
		return db.ReadKeyAux(l.last, name, value)
	case name == auxSource:
		err := st.readSource(string(value))
		if err == nil && st.source.Stage == SourceLoading {
			err = errors.New("the snapshot was taken while a migration was loading, and has only a part of the data")
		}
		st.source = Source{}
		return err
	case name == auxOwnership:
		o, err := ownership.Decode(value)
		if err == nil && o.Owned != slots.All() {
			err = errors.New("the snapshot is that of one group of a spread cluster, or an incomplete export, and has only a part of the data")
		}
		return err
	case name == auxLevel:
		l.level, _ = strconv.ParseUint(string(value), 10, 64) // 0 if it is damaged
	case isParameter:
		return l.readParameter(parameter, string(value))
	case name == auxFormat, name == auxScript, name == auxLibrary, strings.HasPrefix(name, auxUser):
		return st.readAux(name, string(value))
	}
	return l.indexes.ReadAux(name, value)
}

// createIndexes creates the search indexes of the RDB file.
func (l *Loader) createIndexes() error {
	for _, x := range l.indexes.Take() {
		for _, args := range x.Commands() {
			err := l.scratch.RunForeign(new(ForeignStream), l.options.Now, args)
			if err != nil {
				err = l.skip(err)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// readParameter sets a parameter of the file, unless it is fixed. The file's password is always read, because its users
// belong to it; see setUsers.
func (l *Loader) readParameter(name, value string) error {
	st := l.scratch.state
	if st.keys() > 0 {
		return errors.New("it comes after a key")
	}
	l.summary.Own = true
	if name != ParamRequirePass && slices.Contains(l.options.Fixed, name) ||
		l.level < call.LevelSafeguards && isExplicitDefault(name, value) ||
		l.level < call.LevelSizes && isEarlierDefault(name, value) {
		return nil
	}
	defer l.scratch.publish() // for Run
	return st.readNamed(auxParameter+name, value)
}

// Run runs the next command of an append-only file, as RunForeign does. Nothing expires meanwhile.
func (l *Loader) Run(f *ForeignStream, args [][]byte) error {
	err := l.scratch.RunForeign(f, l.options.Now, args)
	switch {
	case err == nil:
		l.summary.Commands++
		return checkRoom(l.scratch.state.Databases[f.DB], l.target.capacity)
	case !selectsDatabase(args): // otherwise the commands after it would change another database
		return l.skip(err)
	}
	return err
}

// skip returns nil if something that cannot be loaded is to be left out, and counts it.
func (l *Loader) skip(reason error) error {
	if l.options.Unsupported == nil {
		return reason
	}
	l.summary.Skipped++
	return l.options.Unsupported(reason)
}

// setUsers lets the password and the users of the options replace those of the file.
func (l *Loader) setUsers() error {
	st := l.scratch.state
	for _, s := range l.options.Settings {
		if s.Name == ParamRequirePass && s.Value != st.parameters.requirePass && slices.Contains(l.options.Fixed, s.Name) {
			if err := st.readNamed(auxParameter+s.Name, s.Value); err != nil {
				return err
			}
		}
	}
	if l.options.Users != nil {
		st.users = l.options.Users
	}
	return nil
}

// Finish leaves out what has expired, and makes the result the state of the Machine.
func (l *Loader) Finish() (LoadSummary, error) {
	if err := l.setUsers(); err != nil {
		return LoadSummary{}, err
	}
	st, s := l.scratch.state, &l.summary
	for _, db := range st.Databases {
		s.ExpiredKeys += db.Expire(st.Clock, math.MaxInt, func([]byte) {})
		s.ExpiredFields += db.ExpireFields(st.Clock, math.MaxInt, func(_ []byte, _ [][]byte, deleted bool) {
			if deleted {
				s.ExpiredKeys++
			}
		})
	}
	st.indexes.Rebuild(st.Databases[0]) // without the expired keys; the cluster builds them in steps
	st.recent = watch.Changes{}         // nobody has watched a key yet
	s.Keys, s.Libraries = int(st.keys()), len(st.functions.All())
	l.target.replaceState(st)
	return *s, nil
}
