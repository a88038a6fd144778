package capture

import (
	"bytes"
	"strconv"

	"github.com/redraftdb/redraft/fsm/changefeed"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/fsm/value/number"
	"github.com/redraftdb/redraft/snapshot"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// A command gets no further element once it has so many words or bytes. A change gets no further command once it has so many bytes.
const (
	batchWords = 1000
	batchBytes = 32 << 10
)

// longKey is the length in bytes up to which a key may be repeated for each element.
const longKey = 1 << 10

// A valueWriter turns a whole value into the commands that create it. They are ordinary ones wherever Redis has them, so that consumers
// need not read RDB. A large collection takes several changes.
type valueWriter struct {
	write func(*changefeed.Record)

	change changefeed.Record
	words  [][]byte // the arguments of the next command, beginning with the key
	text   []byte   // their storage
}

// replacesValue reports whether commands begin with a SET, whose result does not depend on what the key has had.
func replacesValue(c changefeed.Commands) bool { return bytes.HasPrefix(c, []byte("\x03\x03SET")) }

// deleted writes that a key does not exist.
func (w *valueWriter) deleted(kind changefeed.Kind, db int, key []byte) {
	w.begin(kind, db, key)
	w.command("DEL", key)
	w.end()
}

// whole writes the key at ref, with its deadline.
func (w *valueWriter) whole(kind changefeed.Kind, number int, db *keyspace.Database, ref keyspace.Ref) {
	key := db.Key(ref)
	if w.begin(kind, number, key); ref.Type() != keyspace.TypeString {
		w.command("DEL", key)
	}
	switch ref.Type() {
	case keyspace.TypeString:
		w.command("SET", key, db.TextAt(ref, nil).Bytes())
	case keyspace.TypeList:
		l := db.ListAt(ref, value.ListLimits{})
		l.Each(0, false, func(v value.Value) bool { return w.element("RPUSH", v) })
		w.endElements("RPUSH")
	case keyspace.TypeSet:
		s := db.SetAt(ref, 0)
		s.Each(func(v value.Value) bool { return w.element("SADD", v) })
		w.endElements("SADD")
	case keyspace.TypeZSet:
		w.sortedSet(db.ZSetAt(ref))
	case keyspace.TypeHash:
		if len(key) > longKey && db.FieldDeadlines(ref) > 0 { // each deadline would repeat the key
			w.command("RESTORE", key, []byte("0"), db.AppendPayload(nil, ref, snapshot.VersionFieldDeadlines))
		} else {
			w.hash(key, db.HashAt(ref))
		}
	default:
		w.other(key, db, ref)
	}
	if at := ref.Deadline(); at != 0 {
		w.command("PEXPIREAT", key, call.Decimal(at))
	}
	w.end()
}

func (w *valueWriter) sortedSet(z value.ZSet) {
	var digits []byte
	z.Range(0, z.Len(), false, func(member value.Value, score float64) bool {
		digits = number.AppendShortest(digits[:0], score)
		return w.element("ZADD", value.Text(digits), member)
	})
	w.endElements("ZADD")
}

func (w *valueWriter) hash(key []byte, h value.Hash) {
	h.Each(func(field, v value.Value) bool { return w.element("HSET", field, v) })
	if w.endElements("HSET"); h.Deadlines() == 0 {
		return
	}
	var digits []byte
	h.Each(func(field, _ value.Value) bool {
		name := field.Bytes(nil)
		if at, _ := h.Deadline(name); at != 0 {
			digits = strconv.AppendInt(digits[:0], at, 10)
			w.command("HPEXPIREAT", key, digits, []byte("FIELDS"), []byte("1"), name)
		}
		return true
	})
}

// other writes a stream or the value of a module. A payload has the oldest version of RDB that keeps the data.
func (w *valueWriter) other(key []byte, db *keyspace.Database, ref keyspace.Ref) {
	version := snapshot.Version
	if ref.Type() == keyspace.TypeStream {
		if !db.StreamAt(ref).Producers.IsZero() {
			version = snapshot.VersionProducers
		}
	} else if v, ok := db.ModuleAt(ref).(module.Creatable); ok {
		name, args := v.CreateCommand(key)
		w.command(name, args...)
		return
	}
	w.command("RESTORE", key, []byte("0"), db.AppendPayload(nil, ref, version))
}

func (w *valueWriter) begin(kind changefeed.Kind, db int, key []byte) {
	w.change.Kind, w.change.DB, w.change.Key, w.words = kind, db, key, append(w.words[:0], key)
}

// element adds the words of an element to the next command. It returns true, so that an iteration goes on.
func (w *valueWriter) element(name string, words ...value.Value) bool {
	var digits [24]byte
	for _, v := range words {
		start := len(w.text)
		w.text = bigcopy.Append(w.text, v.Bytes(digits[:0]))
		w.words = append(w.words, w.text[start:])
	}
	// Each command repeats the key. A long one must not multiply the size of the value.
	if len(w.text) >= len(w.change.Key) && (len(w.words) > batchWords || len(w.text) >= batchBytes) {
		w.endElements(name)
	}
	return true
}

func (w *valueWriter) endElements(name string) {
	if len(w.words) > 1 {
		w.command(name, w.words...)
		clear(w.words[1:])
		w.words, w.text = w.words[:1], emptied(w.text)
	}
}

func (w *valueWriter) command(name string, args ...[]byte) {
	if len(w.change.Commands) >= batchBytes {
		w.write(&w.change)
		w.change.Commands = w.change.Commands[:0]
	}
	w.change.Commands = w.change.Commands.Append(name, args...)
}

func (w *valueWriter) end() {
	w.write(&w.change)
	w.change, w.words[0] = changefeed.Record{Commands: emptied(w.change.Commands)}, nil
}
