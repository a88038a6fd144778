package keyspace

import (
	"slices"

	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// Offer lets the database keep v without a copy, if exactly these bytes are stored as a value before the next call. v may then be
// changed in place, so nothing else may keep it. Offer(nil) withdraws the offer.
func (db *Database) Offer(v []byte) { db.objects.offered = v }

// own returns bytes that are equal to v and belong to the database.
func (o *objects) own(v []byte) []byte {
	if len(v) > 0 && len(v) == len(o.offered) && &v[0] == &o.offered[0] {
		kept := slices.Clip(o.offered) // returning v would move every caller's buffer to the heap
		o.offered = nil
		return kept
	}
	return bigcopy.Append([]byte{}, v)
}
