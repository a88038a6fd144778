package keyspace

import (
	"errors"
	"fmt"
)

// Check looks for violated invariants: keys that are not where a lookup finds them, and indexes or counts that do not
// agree with the keys. It visits all keys, and is meant for tests.
func (db *Database) Check() error {
	var errs []error
	report := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	keys := 0
	expires := 0
	objects := 0
	expiringHashes := 0
	bytes := int64(0)
	expiringBytes := int64(0)
	db.eachStored(func(ref Ref) {
		keys++
		key := db.Key(ref)
		if p := db.positionOf(key); p != ref.position {
			report("key %q is at %v, not %v", key, ref.position, p)
		}
		if found, ok := db.Find(key); !ok || !found.Same(ref) {
			report("key %q is not found where it is", key)
		}
		if at := ref.Deadline(); at != 0 {
			expires++
			expiringBytes += int64(len(ref.record)) + tableEntrySize + deadlineSize
			if ref.has(flagObject) {
				expiringBytes += db.objects.items[ref.object()].sizeWithCells()
			}
			if !db.indexed(deadline{at, ref.position, ref.cell}, false) {
				report("key %q has a deadline that the index does not have", key)
			}
		}
		bytes += db.Size(ref)
		switch at := db.nextFieldDue(ref.record, 0); {
		case at != 0:
			expiringHashes++
			if !db.indexed(deadline{at, ref.position, ref.cell}, true) || db.fields.at[ref.cell] != at {
				report("a field of %q expires at %d, which the index does not have", key, at)
			}
		case ref.Encoding().expiring():
			bytes -= fieldIndexSize
		}
		if len(db.LinksOf(key)) != len(db.LinksAt(ref)) {
			report("the links of %q are not found by its name", key)
		}
		if ref.has(flagObject) {
			objects++
			if db.objects.items[ref.object()].value == nil {
				report("key %q has no object", key)
			}
		}
	})
	if bytes != db.DataBytes() {
		report("the keys take %d bytes, counted as %+v", bytes, db.MemoryUse())
	}
	if expiringBytes != db.ExpiringBytes() {
		report("the keys with a deadline take %d bytes, counted as %d", expiringBytes, db.ExpiringBytes())
	}
	inBlocks := 0
	for _, n := range db.blocks {
		inBlocks += n
	}
	if keys != db.keys || db.Len() != inBlocks || expires != db.storedExpires() {
		report("%d keys counted as %d and %d, %d deadlines as %d", keys, db.keys, inBlocks, expires, db.storedExpires())
	}
	if expiringHashes != db.fields.len() || expiringHashes != len(db.fields.at) {
		report("%d hashes with deadlines counted as %d and %d", expiringHashes, db.fields.len(), len(db.fields.at))
	}
	if live := len(db.objects.items) - len(db.objects.free) - db.objects.retired; live != objects {
		report("%d objects for %d records", live, objects)
	}
	return errors.Join(append(errs, db.checkVisible(), db.checkProducers(), db.checkTags())...)
}

// checkProducers compares the index of idempotent producers with the streams.
func (db *Database) checkProducers() (err error) {
	streams := 0
	db.eachStored(func(ref Ref) {
		var at int64
		if ref.Type() == TypeStream {
			at = db.StreamAt(ref).Producers.NextDeadline()
		}
		if at != 0 {
			streams++
		}
		if indexed := db.producers.of(ref.cell); indexed != at {
			err = fmt.Errorf("a record of a producer of %q expires at %d, and the index has %d", db.Key(ref), at, indexed)
		}
	})
	if err == nil && (streams != db.producers.len() || streams != len(db.producers.at)) {
		err = fmt.Errorf("%d streams with producers counted as %d and %d", streams, db.producers.len(), len(db.producers.at))
	}
	return err
}

// checkVisible compares the counts of visible keys with the keys.
func (db *Database) checkVisible() error {
	keys, expires := 0, 0
	db.Each(func(ref Ref) {
		keys++
		if ref.Deadline() != 0 {
			expires++
		}
	})
	if keys != db.Len() || expires != db.Expires() {
		return fmt.Errorf("%d visible keys counted as %d, %d deadlines as %d", keys, db.Len(), expires, db.Expires())
	}
	return nil
}

// eachStored is like Each, but includes hidden keys.
func (db *Database) eachStored(visit func(Ref)) {
	for slot := range db.slots {
		db.scanStored(slot, 0, db.keys, visit)
	}
}

// indexed reports whether the deadline of a key, or of a field, is in its index. In a paused slot it may be parked (see partition).
func (db *Database) indexed(d deadline, field bool) bool {
	index := db.deadlines
	if field {
		index = db.fields.order
	}
	if _, ok := index.Get(d); ok || !db.pauses(d.slot) {
		return ok
	}
	index = db.partition.parked
	if field {
		index = db.fields.parked
	}
	_, ok := index.Get(d)
	return ok
}

// len returns the number of elements, parked ones included.
func (x *fieldIndex) len() int {
	if x.parked == nil {
		return x.order.Len()
	}
	return x.order.Len() + x.parked.Len()
}

// checkTags compares the index of tags with the values.
func (db *Database) checkTags() (err error) {
	keys, elements := 0, 0
	db.eachStored(func(ref Ref) {
		tags := tagsOf(db.objects.load(ref.record).large)
		keys += min(1, len(tags))
		elements += len(tags)
		for _, tag := range tags {
			if db.tags.order == nil {
				err = fmt.Errorf("key %q has tags, and there is no index", db.Key(ref))
			} else if _, found := db.tags.order.Get(taggedKey{tag, string(db.Key(ref))}); !found {
				err = fmt.Errorf("key %q has the tag %q, which the index does not have", db.Key(ref), tag)
			}
		}
	})
	if db.tags.order != nil && (keys != len(db.tags.byKey) || elements != db.tags.order.Len()) {
		err = fmt.Errorf("%d keys with %d tags are indexed as %d with %d", keys, elements, len(db.tags.byKey), db.tags.order.Len())
	}
	return err
}
