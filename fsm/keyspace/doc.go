// Package keyspace stores the keys of a database: their values, deadlines and access times.
//
// Find looks up a key and returns a Ref, which gives the key's type, deadline and access time. Methods such as HashAt and ListAt
// return the value as a type from package value, which commands read and change. Methods such as PutHash and PutList store the
// changed value:
//
//	ref, found := db.Find(key)
//	h := db.HashAt(ref)
//	h.Set(field, v, limits)
//	db.PutHash(key, h, ref.Deadline())
//
// # Order
//
// Keys have a canonical order: by hash slot, then by a seeded hash, then by their bytes. It depends on the keys and the seed
// alone, so replicas with the same keys agree when they scan them, pick the n-th key or write a snapshot.
//
// # Storage
//
// A key and its value form a record, one cell of an arena that the garbage collector does not scan (record.go). The value of a
// record that would be too large is an object outside the arena (objects.go). A table for each hash slot maps a key to its
// record.
//
// # Time
//
// A Database has no clock. It keeps an index of deadlines, and Expire removes what has expired at the time that the caller
// gives it. Until then Find returns such a key like any other.
//
// # Views
//
// Freeze returns a View of the database as it is at that moment. Another goroutine can read it while the database
// changes. Anything that the View can see is copied before it is changed, and is not freed until the View is released. To tell what
// a View can see, records, objects, large values and parts of tables store the epoch in which they were created (value.Memory).
package keyspace
