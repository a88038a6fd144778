// Package load makes the first state of a new cluster from an RDB file and from the commands of an append-only file.
package load

import (
	"fmt"
	"math"
	"slices"

	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/components/scripting"
	"github.com/redraftdb/redraft/fsm/internal/components/source"
	"github.com/redraftdb/redraft/fsm/internal/components/transactions"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/settings"
	"github.com/redraftdb/redraft/fsm/internal/types/search"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/lua"
	"github.com/redraftdb/redraft/fsm/ownership"
)

// Options say how a Loader makes the first state of a cluster.
type Options struct {
	// Now is the clock of the new cluster, in ms since the epoch. The clock in a file is not used: it may be ahead.
	Now int64
	// Seed is a random number, from which the seed of all hashes is made.
	Seed uint64
	// Settings are the values of the replicated parameters. If the file was written by redraft, the file's values take precedence, except
	// for the parameters that Fixed names.
	Settings []settings.Setting
	Fixed    []string
	// Users replace the users of a file. If Users is nil, the file's users are kept, or the default user if the file has none.
	Users *acl.Users
	// Unsupported is called for anything that cannot be loaded, but can be skipped: a key of a type that redraft does not have, a library
	// that cannot be loaded, a search index that cannot be built, or a command that is unknown or fails. If the function returns nil,
	// loading goes on without it. Otherwise loading fails with the returned error. If Unsupported is nil, loading fails with the reason.
	Unsupported func(reason error) error
	// ModuleData, if set, is called for the data that a module keeps outside of keys, which is then left out. If ModuleData is nil, such
	// data counts as unsupported. This does not apply to the definitions of search indexes.
	ModuleData func(module string)
}

// Summary says what a Loader has loaded.
type Summary struct {
	Keys, Libraries int
	// ExpiredKeys and ExpiredFields were left out, because their deadlines had passed.
	ExpiredKeys, ExpiredFields int
	// Skipped counts what Options.Unsupported has left out.
	Skipped int
	// Attributes counts the properties of keys that redraft does not have, and that were dropped; see snapshot.Skipped.
	Attributes int
	// Commands counts the commands that were run.
	Commands int
	// Own is set if the file was a redraft snapshot, with users and parameters.
	Own bool
}

// A Loader makes the first state of a new cluster from files: one RDB file at most, and then any number of commands. The Machine
// changes only when Finish is called. After an error the Loader must not be used. Only one goroutine may use it.
type Loader struct {
	target  *machine.Machine
	scratch *machine.Machine // has the state until Finish; the node has no reference to it, so it has no listeners
	options Options
	summary Summary

	sharded bool   // the file has fieldRestoring
	level   uint64 // the feature level of the cluster that has written the file
	db      int    // the database that the RDB file has selected
	last    []byte // the key that was read last
	engine  *lua.Engine
	indexes *search.IndexCollector

	prefetcher keyspace.Prefetcher
}

// New returns a Loader for a machine to which nothing has been applied. It returns an error if a setting is invalid.
func New(m *machine.Machine, o Options) (*Loader, error) {
	l := &Loader{target: m, scratch: m.NewSibling(0), options: o, engine: lua.NewEngine()}
	st := l.scratch.State()
	st.Level = call.NewestLevel
	st.Term = 1
	st.Settings = st.Settings.WithRaisedDefaults()
	st.Begin(1, o.Now, o.Seed)
	for _, s := range o.Settings {
		if err := st.LoadParameter(s.Name, s.Value); err != nil {
			return nil, fmt.Errorf("%s: %w", s.Name, err)
		}
	}
	l.scratch.Publish()
	return l, nil
}

// Run runs the next command of an append-only file, as source.RunForeign does. Nothing expires meanwhile.
func (l *Loader) Run(f *source.ForeignStream, args [][]byte) error {
	err := source.RunForeign(l.scratch, f, l.options.Now, args)
	switch {
	case err == nil:
		l.summary.Commands++
		return l.target.CheckRoom(l.scratch.State().Databases[f.DB])
	case !source.SelectsDatabase(args): // skipping a SELECT would send the following commands to the wrong database
		return l.skip(err)
	}
	return err
}

// skip counts something that cannot be loaded, and returns nil if the options allow leaving it out.
func (l *Loader) skip(reason error) error {
	if l.options.Unsupported == nil {
		return reason
	}
	l.summary.Skipped++
	return l.options.Unsupported(reason)
}

// setUsers replaces the file's password if the options have a different one and name it in Fixed. It replaces the file's users if
// Options.Users is set.
func (l *Loader) setUsers() error {
	st := l.scratch.State()
	for _, s := range l.options.Settings {
		if s.Name == settings.RequirePass && s.Value != st.Settings.Text(settings.RequirePass) && slices.Contains(l.options.Fixed, s.Name) {
			if err := st.LoadParameter(s.Name, s.Value); err != nil {
				return err
			}
		}
	}
	if l.options.Users != nil {
		st.Users = l.options.Users
	}
	return nil
}

// Finish deletes the keys and hash fields that have expired, and makes the result the state of the Machine.
func (l *Loader) Finish() (Summary, error) {
	if err := l.setUsers(); err != nil {
		return Summary{}, err
	}
	st, s := l.scratch.State(), &l.summary
	for _, db := range st.Databases {
		s.ExpiredKeys += db.Expire(st.Clock, math.MaxInt, func([]byte) {})
		s.ExpiredFields += db.ExpireFields(st.Clock, math.MaxInt, func(_ []byte, _ [][]byte, deleted bool) {
			if deleted {
				s.ExpiredKeys++
			}
		})
	}
	if l.sharded {
		st.ClusterMap = clustermap.Restoring()
		st.SetOwnership(new(ownership.State))
	}
	search.Rebuild(st) // without the expired keys; the cluster builds the indexes in steps
	transactions.ForgetChanges(st)
	s.Keys, s.Libraries = int(st.Keys()), len(scripting.Libraries(st).All())
	l.target.Replace(st)
	return *s, nil
}
