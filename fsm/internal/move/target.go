package move

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/fsm/wire"
)

// A Target loads the records in the pages of a slot move. It has no state of its own: whatever must last from one page to the next is
// stored in the keys.
type Target struct {
	DB       *keyspace.Database
	Slots    *slots.Set       // the arriving slots; no other key is changed
	Commands *command.Table   // the machine's commands
	Level    uint64           // the machine's feature level
	Codecs   module.Codecs    // the codecs available at that level
	Changed  func(key []byte) // is called with the key of each record; may be nil
}

// A record is one record of a page, while it is being loaded. The embedded Reader reads its content.
type record struct {
	wire.Reader
	kind     kind
	db       *keyspace.Database
	key      []byte
	ref      keyspace.Ref // the key as it was before this record
	deadline int64        // the key's deadline; set only if the record is a piece of a large key
	work     int64
}

// Load applies the records of a page, and returns the work that they took. ok is false if the records are damaged, or if a resulting key
// differs from the key at the source. In that case some records may have been applied, and the caller must cancel the arrival.
func (t *Target) Load(records []byte) (work int64, ok bool) {
	for len(records) > 0 {
		head := wire.NewReader(records)
		r := record{db: t.DB, kind: kind(head.Byte()), key: head.Bytes()}
		size := head.Uint64()
		rest := head.Rest()
		if head.Failed() || size > uint64(len(rest)) || !t.Slots.Has(int(command.Slot(r.key))) {
			return work, false
		}
		r.Reader = wire.NewReader(rest[:size])
		records = rest[size:]
		r.ref, _ = t.DB.Find(r.key)
		if t.Changed != nil {
			t.Changed(r.key)
		}
		ok := t.load(&r) && r.Done()
		work += call.WorkFind + r.work
		if !ok {
			return work, false
		}
	}
	return work, true
}

func (t *Target) load(r *record) bool {
	switch r.kind {
	case kindBegin:
		if r.ref.Found() {
			t.DB.Delete(r.ref)
		}
		return true
	case kindEnd:
		want := summary{int64(r.Uvarint()), int64(r.Uvarint()), int64(r.Uvarint()), keyspace.Access(r.Uvarint())}
		if !r.ref.Found() {
			return false
		}
		r.ref.SetAccess(want.access)
		return summaryOf(t.DB, r.ref) == want
	case kindEffects:
		return t.replay(r)
	}
	typ, load := t.loaderOf(r.kind)
	r.deadline = int64(r.Uvarint())
	wrongType := r.ref.Found() && r.ref.Type() != typ
	if load == nil || r.deadline < 0 || wrongType {
		return false
	}
	return load(r)
}

// loaderOf returns the type of key that a kind of piece belongs to, and the function that loads the piece. The function is nil for an
// unknown kind. It leaves the key either valid or absent, even if it returns false because the piece is damaged.
func (t *Target) loaderOf(k kind) (keyspace.Type, func(*record) bool) {
	switch k {
	case kindString:
		return keyspace.TypeString, loadString
	case kindList:
		return keyspace.TypeList, loadList
	case kindSet:
		return keyspace.TypeSet, loadSet
	case kindZSet:
		return keyspace.TypeZSet, loadZSet
	case kindHash, kindExpiringHash:
		return keyspace.TypeHash, loadHash
	case kindStream:
		return keyspace.TypeStream, loadStream
	case kindGroup:
		return keyspace.TypeStream, loadGroup
	case kindPending:
		return keyspace.TypeStream, loadPending
	case kindStreamExtras:
		return keyspace.TypeStream, loadExtras
	case kindModule:
		return keyspace.TypeModule, t.loadModule
	}
	return 0, nil
}

// each calls load once for each element that is left in the record. It stops and returns false as soon as load returns false.
func (r *record) each(load func() bool) bool {
	for r.Len() > 0 {
		r.work += call.WorkStore
		if !load() {
			return false
		}
	}
	return true
}
