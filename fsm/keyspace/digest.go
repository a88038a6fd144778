package keyspace

import (
	"crypto/sha1"
	"encoding/binary"
	"slices"
)

// Digest is a digest by the algorithm of Redis' DEBUG DIGEST: SHA-1 hashes of parts, combined by exclusive or where their order
// does not matter, and by hashing again where it does. The zero Digest is that of no data.
type Digest [sha1.Size]byte

// join adds data for which the order does not matter.
func (s *Digest) join(data []byte) {
	h := sha1.New()
	for piece := range slices.Chunk(data, 1<<20) { // the assembly code cannot be preempted; see package bigcopy
		h.Write(piece)
	}
	var sum Digest
	s.Xor(h.Sum(sum[:0]))
}

// Xor adds the bytes of another digest, to which only data in no order were added.
func (s *Digest) Xor(other []byte) {
	for i := range min(len(s), len(other)) {
		s[i] ^= other[i]
	}
}

// Mix adds data after what was added before.
func (s *Digest) Mix(data []byte) {
	s.join(data)
	*s = sha1.Sum(s[:])
}

// AddTo adds all keys of the database, with their values, to a digest.
func (db *Database) AddTo(all *Digest) {
	db.Each(func(ref Ref) {
		one := db.DigestKey(ref)
		all.join(one[:])
	})
}

// DigestKey returns the digest of a key with its value.
func (db *Database) DigestKey(ref Ref) Digest {
	var s Digest
	s.Mix(db.Key(ref))
	db.mixValue(&s, ref)
	return s
}

// DigestValue returns the digest of a value, whatever its key.
func (db *Database) DigestValue(ref Ref) Digest {
	var s Digest
	db.mixValue(&s, ref)
	return s
}

// mixValue adds a value, and whether it has a deadline.
func (db *Database) mixValue(s *Digest, ref Ref) {
	s.Mix(binary.BigEndian.AppendUint32(nil, uint32(ref.Type())))
	codecOf(ref.Type()).digest(db, db.objects.load(ref.record), s)
	if ref.Deadline() != 0 {
		s.join([]byte("!!expire!!"))
	}
}
