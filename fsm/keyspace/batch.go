package keyspace

import (
	"bytes"
	"encoding/binary"
	"errors"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/snapshot"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// auxDeleted is the auxiliary field of a Batch that marks a key as deleted. Its value is the key.
const auxDeleted = "redraft-deleted"

// A Batch collects keys to send to another group of a sharded cluster. It uses the snapshot format, so no information is lost.
type Batch struct {
	file   bytes.Buffer
	out    *snapshot.Writer
	access []byte
}

// NewBatch returns an empty batch.
func NewBatch() *Batch {
	b := new(Batch)
	b.out = snapshot.NewWriter(&b.file)
	b.out.Header()
	return b
}

// Add adds the key at ref.
func (b *Batch) Add(db *Database, ref Ref) {
	writeKey(b.out, &db.objects, db.mem.Arena, ref.record)
	b.access = binary.LittleEndian.AppendUint32(b.access, uint32(ref.Access()))
}

// AddDeleted records that a key does not exist.
func (b *Batch) AddDeleted(key []byte) { b.out.Aux(auxDeleted, key) }

// Close returns the batch: an RDB file, and the access words of its keys.
func (b *Batch) Close() (file, access []byte, err error) {
	err = b.out.Close()
	return b.file.Bytes(), b.access, err
}

var errBatch = errors.New("it is not a batch of keys of these slots")

// ReadBatch is like LoadBatch, but for a batch without module values.
func (db *Database) ReadBatch(file, access []byte, allowed *slots.Set, limits Limits) (keys int, err error) {
	return db.LoadBatch(file, access, allowed, ReadOptions{Limits: limits}, func([]byte) {})
}

// LoadBatch stores the keys of a batch, and deletes the keys that the batch marks as deleted. It changes only the allowed slots. After an
// error it may have stored some of the keys. It calls changed with each key. It returns the number of keys and auxiliary fields that it has
// read.
func (db *Database) LoadBatch(file, access []byte, allowed *slots.Set, o ReadOptions, changed func(key []byte)) (keys int, err error) {
	rd := snapshot.NewReader(bytes.NewReader(file), snapshot.Limits{String: uint64(len(file))})
	rd.AcceptModules(o.Modules.Accepts)
	var lastKey []byte // the key that was stored last
	for stored := false; err == nil; keys++ {
		var e snapshot.Entry
		e, err = rd.Next()
		switch {
		case err != nil:
		case e.Op == snapshot.OpEOF:
			return keys, nil
		case e.Op == snapshot.OpAux && IsKeyAux(string(e.Key)) && stored:
			err = db.ReadKeyAux(lastKey, string(e.Key), e.Value)
		case e.Op == snapshot.OpAux && string(e.Key) == auxDeleted:
			err = db.deleteIn(allowed, e.Value)
			changed(e.Value)
		case e.Op == snapshot.OpKey && len(access) >= 4:
			lastKey = bigcopy.Append(lastKey[:0], e.Key)
			stored = true
			err = db.deleteIn(allowed, lastKey)
			if err == nil {
				err = db.ReadKey(rd, e, o)
			}
			changed(lastKey)
			if ref, found := db.Find(lastKey); found && err == nil {
				ref.SetAccess(Access(binary.LittleEndian.Uint32(access)))
			}
			access = access[4:]
		default:
			err = errBatch
		}
	}
	return keys, err
}

// deleteIn deletes a key if it exists. It returns an error if the key is not in one of the allowed slots.
func (db *Database) deleteIn(allowed *slots.Set, key []byte) error {
	if !allowed.Has(int(command.Slot(key))) {
		return errBatch
	}
	if ref, found := db.Find(key); found {
		db.Delete(ref)
	}
	return nil
}
