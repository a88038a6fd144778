package fsm

import (
	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/blocked"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/capture"
	"github.com/redraftdb/redraft/fsm/internal/once"
	"github.com/redraftdb/redraft/fsm/internal/types/search/catalog"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/ownership"
	"github.com/redraftdb/redraft/fsm/scripts"
	"github.com/redraftdb/redraft/fsm/upload"
	"github.com/redraftdb/redraft/fsm/watch"
)

// state is the replicated state. It is the same on all nodes that have applied the same entries. A snapshot contains all of it,
// and Restore replaces all of it.
type state struct {
	call.State // the databases, and what else the commands on data use

	index, term uint64          // of the last entry applied, configuration entries included
	skipped     []string        // entries that were not applied, by Machine.Skip
	expired     uint64          // keys deleted because they had expired
	evicted     uint64          // keys evicted
	accessTime  keyspace.Access // of keys that are used now; not replicated
	parameters  parameters
	shared      sharedCounters
	users       *acl.Users // always includes the default user
	nodes       []NodeAddr
	clusterMap  *clustermap.Map
	ownership   *Ownership // immutable; see setOwnership
	sweeping    bool       // ownership has leftover slots
	digest      digest
	source      Source        // the server that the cluster follows
	recent      watch.Changes // the latest changes of keys, for transactions with watched keys
	feed        capture.Extent
	scripts     scripts.Cache
	functions   *scripts.Libraries
	indexes     catalog.Catalog // of database 0
	tokens      once.Store      // of RAFT ONCE
	uploads     upload.Set      // items that come in parts; see parts.go

	view *readView // not nil in the copy that a view has

	// These are used only while a snapshot is read.
	unloaded      *unloadedData    // not nil if the keys were dropped; see Machine.Unload
	librarySteps  map[string]int64 // lua.Library.Steps by the name of the library
	indexContents [][]byte         // for catalog.Catalog.LoadContents
	format        uint64           // the version of the redraft-* fields; 0 for an RDB file of another server
}

func newState() *state {
	st := &state{parameters: defaultParameters(), users: acl.New(), functions: new(scripts.Libraries),
		clusterMap: clustermap.New(), ownership: ownership.New(0), librarySteps: map[string]int64{}}
	st.Blocked = blocked.New()
	st.clear()
	return st
}

// clear replaces all databases by empty ones, and drops all tokens.
func (st *state) clear() {
	st.tokens = once.New(st.Seed)
	st.Databases = make([]*keyspace.Database, st.parameters.databases)
	for i := range st.Databases {
		st.Databases[i] = st.newDatabase()
	}
	st.restrict()
	st.indexes.Rebuild(st.Databases[0])
}

// newDatabase returns an empty database.
func (st *state) newDatabase() *keyspace.Database {
	db := keyspace.New(st.Seed)
	db.SetAccessTime(st.accessTime)
	return db
}

// resize adds or removes databases until there are as many as the parameters say.
func (st *state) resize() {
	for len(st.Databases) < st.parameters.databases {
		st.Databases = append(st.Databases, st.newDatabase())
	}
	st.Databases = st.Databases[:st.parameters.databases]
}

// begin must be called before an entry is applied. It sets the index and the clock and, if this is the first entry, the seed.
func (st *state) begin(index uint64, stamp int64, seed uint64) {
	if st.unloaded != nil {
		panic("fsm: an entry is applied between Unload and Restore")
	}
	st.index = index
	st.Clock = max(st.Clock, stamp)
	st.updateAccessTime()
	st.stopUnusedReplication()
	if st.Seed == 0 {
		st.reseed(seed | 1)
	}
}

// reseed sets the seed of all hashes. If there are keys already, they come from an RDB file of another server, which contains no
// seed. They are copied, because their order depends on the seed.
func (st *state) reseed(seed uint64) {
	old := st.Databases
	st.Seed = seed
	st.clear()
	for i, from := range old {
		from.Each(func(ref keyspace.Ref) { st.Databases[i].PutCopy(from.Key(ref), from, ref) })
	}
	st.indexes.Rebuild(st.Databases[0])
}

// nextDue returns the earliest deadline of anything that Machine.expire deals with, in ms since the epoch; 0 if there is none.
// If active expiry is off, it ignores keys that have already expired, because entries do not delete them. Leftover keys are due at once.
func (st *state) nextDue() int64 {
	if st.sweeping {
		return max(1, st.Clock)
	}
	var at int64
	from := int64(0)
	if !st.expiresActively() {
		from = st.Clock
	}
	for _, db := range st.Databases {
		if d := db.NextDeadline(from); d != 0 && (at == 0 || d < at) {
			at = d
		}
		if d := db.NextProducerDeadline(); d != 0 && (at == 0 || d < at) {
			at = d
		}
	}
	for _, d := range [...]int64{st.Blocked.NextDeadline(), st.Blocked.NextRetry(), st.uploads.NextDeadline(), tokensDue(st),
		st.feed.Due(st.parameters.feed)} {
		if d != 0 && (at == 0 || d < at) {
			at = d
		}
	}
	return at
}

// keys returns the number of keys of all databases.
func (st *state) keys() (n uint64) {
	for _, db := range st.Databases {
		n += uint64(db.Len())
	}
	return n
}

// freeze returns a view of the whole state.
func (st *state) freeze() *view {
	v := &view{functions: st.functions, indexes: st.indexes.Freeze(), tokens: st.tokens.Freeze()}
	for i, db := range st.Databases {
		if db.Stored() > 0 {
			v.databases = append(v.databases, numberedView{i, db.Freeze()})
			v.keys += int64(db.Stored())
		}
	}
	v.aux = st.aux()
	v.uploads = st.uploads.Freeze()
	v.recent = st.recent.Clone()
	return v
}

// freezeData returns a view of the keys that are not hidden, and of the functions.
func (st *state) freezeData() *view {
	v := &view{functions: st.functions}
	for i, db := range st.Databases {
		if db.Len() > 0 {
			v.databases = append(v.databases, numberedView{i, db.FreezeVisible()})
			v.keys += int64(db.Len())
		}
	}
	return v
}

// updateAccessTime makes the machine's clock the access time of keys that are added from now on.
func (st *state) updateAccessTime() {
	st.accessTime = st.parameters.data.AccessedAt(st.Clock)
	for _, db := range st.Databases {
		db.SetAccessTime(st.accessTime)
	}
}
