package keyspace

import (
	"crypto/sha1"
	"encoding/binary"
	"slices"
)

// Digest is a digest computed like Redis' DEBUG DIGEST: SHA-1 hashes, combined by XOR where their order does not matter, and by
// hashing again where it does. The zero Digest is the digest of no data.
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

// Xor merges another digest into s. The other digest must consist only of data whose order does not matter.
func (s *Digest) Xor(other []byte) {
	for i := range min(len(s), len(other)) {
		s[i] ^= other[i]
	}
}

// Mix adds data for which the order matters.
func (s *Digest) Mix(data []byte) {
	s.join(data)
	*s = sha1.Sum(s[:])
}

// AddTo adds all keys of the database, with their values, to a digest.
func (db *Database) AddTo(all *Digest) { Digester{}.AddAll(all, db) }

// DigestKey returns the digest of a key with its value.
func (db *Database) DigestKey(ref Ref) Digest { return Digester{}.key(db, ref) }

// DigestValue returns the digest of a value without its key.
func (db *Database) DigestValue(ref Ref) Digest { return Digester{}.Value(db, ref) }

// A Digester makes the digests of one version of Redis. The zero value is for Redis 7.0.
type Digester struct {
	AppendScore func(dst []byte, score float64) []byte // returns the text that is hashed for a score; nil for 17 digits
}

// AddAll adds all keys of a database, with their values, to a digest.
func (d Digester) AddAll(all *Digest, db *Database) {
	db.Each(func(ref Ref) {
		keyDigest := d.key(db, ref)
		all.join(keyDigest[:])
	})
}

func (d Digester) key(db *Database, ref Ref) Digest {
	var s Digest
	s.Mix(db.Key(ref))
	d.mixValue(&s, db, ref)
	return s
}

// Value returns the digest of a value without its key.
func (d Digester) Value(db *Database, ref Ref) Digest {
	var s Digest
	d.mixValue(&s, db, ref)
	return s
}

// mixValue adds a value, and whether it has a deadline.
func (d Digester) mixValue(s *Digest, db *Database, ref Ref) {
	s.Mix(binary.BigEndian.AppendUint32(nil, uint32(ref.Type())))
	if v := db.objects.load(ref.record); ref.Type() == TypeZSet && d.AppendScore != nil {
		digestScores(db, v, s, d.AppendScore)
	} else {
		codecOf(ref.Type()).digest(db, v, s)
	}
	if ref.Deadline() != 0 {
		s.join([]byte("!!expire!!"))
	}
}
