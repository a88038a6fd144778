package keyspace

import (
	"errors"
	"strconv"

	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/fsm/value/stream"
	"github.com/redraftdb/redraft/snapshot"
)

// StreamAt returns the stream at ref. To change it, the caller must first store its Writable form with PutStream, and must call
// Resized afterwards.
func (db *Database) StreamAt(ref Ref) *stream.Stream { return streamOf(db.objects.load(ref.record)) }

func streamOf(v content) *stream.Stream { return v.large.(*stream.Stream) }

// PutStream makes s the value of key. The database takes ownership of s.
func (db *Database) PutStream(key []byte, s *stream.Stream, deadline int64) {
	db.putObject(key, encodingStream, s, deadline)
}

// changeStream calls change with the Writable form of the stream at ref, and returns that form. It does not count as an access to the key.
func (db *Database) changeStream(key []byte, ref Ref, change func(*stream.Stream)) *stream.Stream {
	old := db.StreamAt(ref)
	access := ref.Access()
	s := old.Writable(&db.mem)
	change(s)
	if s == old {
		db.Resized(ref)
		return s
	}
	db.PutStream(key, s, ref.Deadline())
	ref, _ = db.Find(key)
	ref.SetAccess(access)
	return s
}

func readStream(db *Database, rd *snapshot.Reader, e snapshot.Entry, o ReadOptions) (err error) {
	var s *stream.Stream
	if o.Foreign && o.StreamExtras {
		s, err = stream.DecodeAll(rd, e.Type, &db.mem, o.Limits.Producers)
	} else {
		s, err = stream.Decode(rd, e.Type, &db.mem)
	}
	if err == nil {
		db.PutStream(e.Key, s, e.ExpireMS)
	}
	return err
}

// AuxStream is the name of the auxiliary field of a snapshot that holds a piece of the stream.Extras of the preceding stream.
const AuxStream = "redraft-stream"

func writeStream(out *snapshot.Writer, key []byte, v content, _ value.Cells) {
	streamOf(v).EncodeKey(out, key)
	if !out.IsSnapshot() {
		return
	}
	var piece []byte
	for extras := streamOf(v).Extras(); extras.More(); {
		piece = extras.Append(piece[:0], fieldsChunk)
		out.Aux(AuxStream, piece)
	}
}

// readStreamExtras reads an auxiliary field with the name AuxStream. key is the key that was read before it.
func (db *Database) readStreamExtras(key, piece []byte) (err error) {
	ref, found := db.Find(key)
	if !found || ref.Type() != TypeStream {
		return errors.New("it is not behind a stream")
	}
	db.changeStream(key, ref, func(s *stream.Stream) { err = s.ReadExtras(&db.mem, piece) })
	return err
}

func digestStream(_ *Database, v content, into *Digest) {
	streamOf(v).Range(stream.ID{}, stream.MaxID(), false, func(e *stream.Entry) bool {
		id := strconv.AppendUint(nil, e.ID.MS, 10)
		into.Mix(strconv.AppendUint(append(id, '.'), e.ID.Seq, 10))
		e.Each(func(field, v value.Value) {
			into.Mix(field.Bytes(nil))
			into.Mix(v.Bytes(nil))
		})
		return true
	})
}
