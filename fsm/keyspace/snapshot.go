package keyspace

import (
	"fmt"

	"github.com/redraftdb/redraft/fsm/internal/idempotence"
	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/snapshot"
)

// A codec writes, reads and digests the values of one data type.
type codec struct {
	// write writes a key and its value in the format of Redis 7.0. A View calls it while the database changes, so it must read cells only
	// through the cells argument, which then belongs to the View.
	write func(out *snapshot.Writer, key []byte, v content, cells value.Cells)
	// read reads the value of a key, in any of the type's RDB formats, and puts it into the database.
	read func(db *Database, rd *snapshot.Reader, e snapshot.Entry, o ReadOptions) error
	// digest adds a value to a digest as DEBUG DIGEST does.
	digest func(db *Database, v content, into *Digest)
}

func codecOf(t Type) codec {
	switch t {
	case TypeList:
		return codec{writeList, readList, digestList}
	case TypeSet:
		return codec{writeSet, readSet, digestSet}
	case TypeHash:
		return codec{writeHash, readHash, digestHash}
	case TypeZSet:
		return codec{writeZSet, readZSet, digestZSet}
	case TypeModule:
		return codec{writeModule, readModule, digestModule}
	case TypeStream:
		return codec{writeStream, readStream, digestStream}
	default:
		return codec{writeString, readString, digestString}
	}
}

// typeInFile returns the data type for an RDB type that snapshot.Reader.CheckType has accepted.
func typeInFile(t snapshot.Type) Type {
	switch t.Kind() {
	case snapshot.KindList:
		return TypeList
	case snapshot.KindSet:
		return TypeSet
	case snapshot.KindHash:
		return TypeHash
	case snapshot.KindZSet:
		return TypeZSet
	case snapshot.KindStream:
		return TypeStream
	case snapshot.KindString:
		return TypeString
	default:
		return TypeModule
	}
}

// Limits say how large aggregates may be in their compact encodings.
type Limits struct {
	Hash   value.HashLimits
	List   value.ListLimits
	Intset int // maximum number of elements
	ZSet   value.ZSetLimits
	Set    value.SetLimits

	// Producers says how many records of idempotent producers a new stream keeps, and for how long. Zero means the default.
	Producers idempotence.Retention
}

// ReadOptions control how the values of a snapshot are read, and which encodings they get in memory.
type ReadOptions struct {
	Limits Limits
	// Foreign is set for a snapshot from another server: values get the encodings that Redis gives them. Values from
	// our own snapshots keep their encodings.
	Foreign bool
	// StreamExtras keeps the stream.Extras of streams from another server; see stream.DecodeAll. It needs feature level 9.
	StreamExtras bool
	// Modules are the module types that may be read; see fsm.ModuleCodecs.
	Modules module.Codecs
}

// ErrEmpty is the error of ReadKey for a value without elements. The key is not added, and reading can continue.
var ErrEmpty = value.ErrEmpty

// ReadKey reads the value of a key from an RDB file or a DUMP payload of any version, and adds the key. The key must not exist yet.
// e.ExpireMS may be snapshot.NoExpiry. Expired keys and expired hash fields are added like any others. An error names the key, its type
// and the offset.
func (db *Database) ReadKey(rd *snapshot.Reader, e snapshot.Entry, o ReadOptions) error {
	if e.Type == snapshot.TypeModule2 {
		rd.AcceptModules(o.Modules.Accepts) // needed for a DUMP payload, whose type has not been checked yet
	}
	if err := rd.CheckType(e.Type, e.Key); err != nil {
		return err
	}
	at := rd.Offset()
	var err error
	if _, found := db.Find(e.Key); found {
		err = fmt.Errorf("%w: the key comes twice", snapshot.ErrFormat)
	} else {
		e.ExpireMS = max(0, e.ExpireMS)
		err = codecOf(typeInFile(e.Type)).read(db, rd, e, o)
	}
	if err != nil {
		return fmt.Errorf("key %.64q, a %v at byte %d: %w", e.Key, e.Type, at, err)
	}
	return nil
}

// IsKeyAux reports whether an auxiliary field of a snapshot belongs to the key before it.
func IsKeyAux(name string) bool { return name == AuxFields || name == AuxStream }

// ReadKeyAux reads an auxiliary field for which IsKeyAux is true. key is the key that was read before it.
func (db *Database) ReadKeyAux(key []byte, name string, b []byte) error {
	if name == AuxStream {
		return db.readStreamExtras(key, b)
	}
	return db.ReadFieldDeadlines(key, b)
}

// AppendPayload appends the DUMP payload of the value at ref, in an RDB version that snapshot.NewWriterFor accepts. Versions below
// snapshot.VersionFieldDeadlines leave out the deadlines of hash fields; FieldDeadlines tells how many would be lost.
func (db *Database) AppendPayload(dst []byte, ref Ref, version int) []byte {
	return snapshot.AppendPayload(dst, version, func(out *snapshot.Writer) {
		codecOf(ref.Type()).write(out, nil, db.objects.load(ref.record), db.mem.Arena)
	})
}

// StreamPayload is like AppendPayload, but passes the payload to emit in pieces. A piece is valid only until emit returns.
func (db *Database) StreamPayload(emit func([]byte), ref Ref, version int) {
	snapshot.StreamPayload(emit, version, func(out *snapshot.Writer) {
		codecOf(ref.Type()).write(out, nil, db.objects.load(ref.record), db.mem.Arena)
	})
}

// FieldDeadlines returns the number of fields with a deadline in the value at ref. It is 0 for types other than hashes.
func (db *Database) FieldDeadlines(ref Ref) int {
	if !ref.Encoding().expiring() {
		return 0
	}
	h := db.HashAt(ref)
	return h.Deadlines()
}
