package replicas

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/replication"
	"github.com/redraftdb/redraft/fsm/scripts"
)

// unsent holds the changes of the current command that have not been sent to the replicas yet. It is empty while the stream is off.
type unsent struct {
	keys      []changedKey
	names     []byte             // the storage of the keys
	flushed   []int              // databases
	libraries *scripts.Libraries // all libraries of functions; nil if they have not changed
}

type changedKey struct {
	db   int
	name []byte
}

func (u *unsent) addKey(db int, key []byte) {
	at := len(u.names)
	u.names = append(u.names, key...)
	u.keys = append(u.keys, changedKey{db, u.names[at:]})
}

func (u *unsent) isEmpty() bool { return len(u.keys) == 0 && len(u.flushed) == 0 && u.libraries == nil }

func (u *unsent) clear() {
	const keep = 64 << 10
	if len(u.keys) > keep || len(u.names) > keep {
		*u = unsent{}
	}
	clear(u.keys)
	u.keys = u.keys[:0]
	u.names = u.names[:0]
	u.flushed = u.flushed[:0]
	u.libraries = nil
}

func (r *Replicas) keyChanged(c machine.KeyChange) {
	s := r.stream()
	if !s.Open() {
		return
	}
	switch c.How {
	case call.Written, call.Failed:
		r.unsent.addKey(c.DB, c.Key)
	case call.Expired:
		s.Command(c.DB, "DEL", c.Key)
	case call.FieldsExpired: // replicas get HDEL, instead of the whole hash
		s.Command(c.DB, "HDEL", append([][]byte{c.Key}, c.Expiry.Fields...)...)
		r.unsent.clear()
	}
}

func (r *Replicas) databasesChanged(c machine.DatabaseChange) {
	if c.Kind == machine.Flushing && r.stream().Open() {
		r.unsent.flushed = append(r.unsent.flushed, c.DB)
	}
}

// LibrariesChanged must be called when a command has replaced the libraries of functions.
func (r *Replicas) LibrariesChanged(all *scripts.Libraries) {
	r.unsent.libraries = nil
	if r.stream().Open() {
		r.unsent.libraries = all
	}
}

func (r *Replicas) endCommand(_ *machine.Context, replicated bool) {
	if replicated {
		r.unsent.clear()
	}
	r.sendChanges()
}

// endUnit ends a group of commands that replicas must execute together. Sending costs no work; see call.Replicator.
func (r *Replicas) endUnit(byActiveExpiry bool) (work int64) {
	st := r.machine.State()
	if !byActiveExpiry && st.Replicating() && st.Settings.Data.Version.Dialect().Scripts.SelectInMulti {
		st.Replication.EndItemWithSelect()
	} else {
		st.Replication.EndItem()
	}
	return 0
}

// sendChanges sends the current state of everything that has changed and has not been sent.
func (r *Replicas) sendChanges() {
	u := &r.unsent
	if u.isEmpty() {
		return
	}
	for _, db := range u.flushed {
		r.stream().Command(db, "FLUSHDB")
	}
	order := func(a, b changedKey) int { return cmp.Or(cmp.Compare(a.db, b.db), bytes.Compare(a.name, b.name)) }
	slices.SortFunc(u.keys, order)
	for _, k := range slices.CompactFunc(u.keys, func(a, b changedKey) bool { return order(a, b) == 0 }) {
		r.sendKey(k.db, k.name)
	}
	if u.libraries != nil {
		r.sendLibraries(u.libraries)
	}
	u.clear()
}

// sendKey sends the value of a key with its deadline, or DEL if the key does not exist.
func (r *Replicas) sendKey(number int, key []byte) {
	st := r.machine.State()
	s, db := &st.Replication, st.Databases[number]
	ref, found := db.Find(key)
	if !found {
		s.Command(number, "DEL", key)
		return
	}
	fits := s.Fits(db.Size(ref)) // if the value is too large, Fits breaks the stream, which then gets a new ID
	if fits {
		payload := r.machine.AppendPayload(nil, db, ref, st.Settings.Data.StreamRDBVersion())
		s.Command(number, "RESTORE", key, call.Decimal(ref.Deadline()), payload, []byte("REPLACE"), []byte("ABSTTL"))
	}
}

func (r *Replicas) sendLibraries(all *scripts.Libraries) {
	st := r.machine.State()
	if st.Settings.Data.ReplicaVersion < call.Redis70 {
		return
	}
	st.Replication.Command(replication.AnyDB, "FUNCTION", []byte("FLUSH"))
	for _, source := range all.Sources() {
		st.Replication.Command(replication.AnyDB, "FUNCTION", []byte("LOAD"), []byte(source))
	}
}
