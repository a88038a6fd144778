package keyspace

import (
	"crypto/sha1"

	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/snapshot"
)

// ModuleAt returns the value at ref for reading. It returns nil unless ref refers to a key of TypeModule.
func (db *Database) ModuleAt(ref Ref) module.Value {
	if !ref.Found() || ref.Type() != TypeModule {
		return nil
	}
	return db.objects.items[ref.object()].value.(module.Value)
}

// WritableModule returns the value at ref for writing. If a view or a savepoint needs the value, it first replaces the value
// with a fork. After changing the value, the caller must find the key again and call Resized.
func (db *Database) WritableModule(ref Ref) module.Value {
	if !db.mem.Private(ref.born()) {
		ref = db.fork(ref, db.ModuleAt(ref))
	} else if it := &db.objects.items[ref.object()]; db.mem.Journaling() && it.forkedIn != db.mem.Generation {
		db.changing(ref)
		it.value = db.ModuleAt(ref).Fork(&db.mem)
		it.forkedIn = db.mem.Generation
	}
	return db.ModuleAt(ref)
}

// JournaledModule is like WritableModule, but for a change that keeps the size of the value, and that the caller journals
// (value.Memory.Overwriting). So a savepoint that is journaling needs no fork.
func (db *Database) JournaledModule(ref Ref) module.Value {
	if !db.mem.Private(ref.born()) {
		ref = db.fork(ref, db.ModuleAt(ref))
	}
	return db.ModuleAt(ref)
}

// PutModule makes v the value of key. The database takes ownership of v.
func (db *Database) PutModule(key []byte, v module.Value, deadline int64) {
	db.putObject(key, encodingModule, v, deadline)
}

// TypeName returns what TYPE returns for the key at ref.
func (db *Database) TypeName(ref Ref) string {
	if v := db.ModuleAt(ref); v != nil {
		return v.Codec().Name
	}
	return ref.Type().String()
}

func readModule(db *Database, rd *snapshot.Reader, e snapshot.Entry, o ReadOptions) error {
	var v module.Value
	err := rd.ReadModule(func(r *snapshot.ModuleReader) (err error) {
		codec, ok := o.Modules.Find(r.ID())
		if !ok {
			return snapshot.ErrUnsupported
		}
		v, err = codec.Load(r, &db.mem)
		return err
	})
	if err == nil {
		db.PutModule(e.Key, v, e.ExpireMS)
	}
	return err
}

func writeModule(out *snapshot.Writer, key []byte, c content, _ value.Cells) {
	v := c.large.(module.Value)
	out.ModuleKey(key, v.Codec().ID(), v.Save)
}

// digestModule hashes the saved form of a value. Redis does not hash these values at all, which would hide differences between nodes.
func digestModule(_ *Database, c content, into *Digest) {
	h := sha1.New()
	out := snapshot.NewWriter(h)
	writeModule(out, nil, c, nil)
	_ = out.Flush() // writing to a SHA-1 hash never fails
	into.Mix(h.Sum(nil))
}
