package keyspace

import (
	"bytes"
	"iter"
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/snapshot"
)

// LinksAt returns the keys that the value at ref names (module.Linked), whether or not they name it in turn. ref need not refer to a key.
// The caller must not change the result.
func (db *Database) LinksAt(ref Ref) []string {
	if v, ok := db.ModuleAt(ref).(module.Linked); ok {
		return v.Links()
	}
	return nil
}

// LinksOf is like LinksAt, but takes a key. It does not look the key up if the database has never had a value that may have links.
func (db *Database) LinksOf(key []byte) []string {
	if !db.objects.hadLinked {
		return nil
	}
	ref, _ := db.Find(key)
	return db.LinksAt(ref)
}

// OnUnlink sets the function that is called with each key that a value names when the value is deleted, replaced or moved. f may be nil.
func (db *Database) OnUnlink(f func(key string)) { db.onUnlink = f }

// reportUnlinked must be called before the key at ref loses its value v.
func (db *Database) reportUnlinked(ref Ref, v any) {
	if ref.Type() != TypeModule {
		return
	}
	linked, ok := v.(module.Linked)
	if !ok {
		return
	}
	if db.keepsRemoved && module.Feeds(linked) {
		db.removed = append(db.removed, Removed{bytes.Clone(db.Key(ref)), linked.Clone()})
	}
	if db.onUnlink != nil {
		for _, key := range linked.Links() {
			db.onUnlink(key)
		}
	}
}

// A Removed is a value that feeds other keys (module.Feeds), and that its key has lost. The key may have got it back since.
type Removed struct {
	Key   []byte
	Value module.Linked // a clone, because RENAME changes the original unless a view sees it
}

// KeepRemoved makes the database collect Removed values from now on. Its owner must call TakeRemoved regularly.
func (db *Database) KeepRemoved() { db.keepsRemoved = true }

// Removed returns what TakeRemoved would return.
func (db *Database) Removed() []Removed { return db.removed }

// TakeRemoved returns the values that were removed since the last call, in order.
func (db *Database) TakeRemoved() []Removed {
	removed := db.removed
	db.removed = nil
	return removed
}

// LinksTo reports whether the value of the key from names the key to.
func (db *Database) LinksTo(from, to string) bool {
	ref, _ := db.Find([]byte(from))
	return slices.Contains(db.LinksAt(ref), to)
}

// Relink calls module.Linked.Relink on the value of a key, if the key exists and has links.
func (db *Database) Relink(key []byte, rename func(key string) (_ string, keep bool)) {
	ref, _ := db.Find(key)
	if len(db.LinksAt(ref)) == 0 {
		return
	}
	db.WritableModule(ref).(module.Linked).Relink(rename)
	ref, _ = db.Find(key)
	db.Resized(ref)
}

// AppendRelinkedPayload is like AppendPayload, but for the value as it would be after Relink. The value at ref must have links.
func (db *Database) AppendRelinkedPayload(dst []byte, ref Ref, version int, rename func(key string) (_ string, keep bool)) []byte {
	v := db.ModuleAt(ref).(module.Linked).Clone()
	v.Relink(rename)
	return snapshot.AppendPayload(dst, version, func(out *snapshot.Writer) { out.ModuleKey(nil, v.Codec().ID(), v.Save) })
}

// LinksAcrossSlots yields the ends of the links that a sharded cluster cannot keep. The database must not change meanwhile.
func (db *Database) LinksAcrossSlots() iter.Seq2[string, string] {
	return func(yield func(from, to string) bool) {
		db.EachTagged(module.TagLinked, func(from string) bool {
			ref, _ := db.Find([]byte(from))
			for _, to := range db.LinksAt(ref) {
				if command.Slot([]byte(to)) != ref.slot && db.LinksTo(to, from) && !yield(from, to) {
					return false
				}
			}
			return true
		})
	}
}
