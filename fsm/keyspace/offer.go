package keyspace

import "github.com/redraftdb/redraft/snapshot/bigcopy"

// Offer lets the database keep v without a copy, if exactly these bytes are stored as a value before the next call. v may then be changed
// in place, so nobody else may keep it. Offer(nil) withdraws the offer.
func (db *Database) Offer(v []byte) { db.objects.offered = v }

// own returns bytes that are equal to v and belong to the database.
func (o *objects) own(v []byte) []byte {
	if len(v) > 0 && len(v) == len(o.offered) && &v[0] == &o.offered[0] {
		o.offered = nil
		return v[:len(v):len(v)]
	}
	return bigcopy.Append([]byte{}, v)
}
