package keyspace

import "github.com/redraftdb/redraft/fsm/slots"

// Rename moves the value at ref to newKey, which may already exist, and deletes the old key. The deadline and the access word move with
// the value. A value that is stored as an object, outside its record, stays there even if it would fit into the new record; see Inline.
func (db *Database) Rename(ref Ref, newKey []byte) {
	at := ref.Deadline()
	access := ref.Access()
	if ref.has(flagObject) {
		db.putObject(newKey, ref.Encoding(), db.takeObject(ref), at)
	} else {
		db.put(newKey, ref.Encoding(), ref.inline(), at)
	}
	db.Delete(ref)
	ref, _ = db.Find(newKey)
	ref.SetAccess(access)
	if db.needsNoObject(ref) {
		db.renamed.Add(int(ref.slot))
	}
}

// needsNoObject reports whether a value is an object although it fits into its record. Only Rename to a shorter key causes that.
func (db *Database) needsNoObject(ref Ref) bool {
	v := db.objects.load(ref.record)
	return ref.has(flagObject) && v.large == nil && fits(db.Key(ref), len(v.bytes))
}

// Inline moves the value of a renamed key into its record, if it fits. A node that loads a snapshot stores the value in the record right
// away, so Size may differ between nodes until Inline is called.
func (db *Database) Inline(key []byte) {
	if ref, found := db.Find(key); found && db.needsNoObject(ref) {
		access := ref.Access()
		db.put(key, ref.Encoding(), db.objects.load(ref.record).bytes, ref.Deadline())
		ref, _ = db.Find(key)
		ref.SetAccess(access)
	}
}

// InlineAll calls Inline for all keys that need it.
func (db *Database) InlineAll() {
	var keys []string
	for slot := range db.renamed.Slots() {
		db.scanStored(slot, 0, db.keys, func(ref Ref) {
			if db.needsNoObject(ref) {
				keys = append(keys, string(db.Key(ref)))
			}
		})
	}
	for _, key := range keys {
		db.Inline([]byte(key))
	}
	db.renamed = slots.Set{}
}
