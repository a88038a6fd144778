package keyspace

import (
	"slices"

	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// Offer lets the database keep v instead of copying it, if this same slice is stored as a value before the next call to Offer. The database
// may then change v in place, so nothing else may keep it. Offer(nil) withdraws the offer.
func (db *Database) Offer(v []byte) { db.objects.offered = v }

// own returns a slice that the database may keep: the offered slice if v is that slice, and otherwise a copy of v.
func (o *objects) own(v []byte) []byte {
	if len(v) > 0 && len(v) == len(o.offered) && &v[0] == &o.offered[0] {
		kept := slices.Clip(o.offered) // returning v would move every caller's buffer to the heap
		o.offered = nil
		return kept
	}
	return bigcopy.Append([]byte{}, v)
}
