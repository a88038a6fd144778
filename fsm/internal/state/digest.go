package state

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/keyspace"
)

// A Digest is the result of RAFT DIGEST: a checksum of all data, and the index of the entry at which it was calculated.
type Digest struct {
	Index uint64
	Hex   string
	// OfState is the result of State.HashSnapshot. It is not replicated, and no reply contains it, so it needs no feature level.
	OfState string
}

// HashSnapshot hashes the snapshot of the state, so it covers whatever snapshots contain. The hash also covers DataBytes: each node
// calculates that figure itself, and Apply depends on it, so a mismatch must be detected. The hash is cryptographic because the state has
// passwords. The caller holds the write lock.
func (st *State) HashSnapshot() string {
	v := st.Freeze()
	defer v.ReleaseAll()
	sum := sha256.New()
	if err := v.Write(sum); err != nil {
		return "" // the next snapshot reports the error
	}
	if st.Level >= call.LevelSizes {
		sum.Write(binary.BigEndian.AppendUint64(nil, uint64(st.DataBytes())))
	}
	return hex.EncodeToString(sum.Sum(nil))
}

// Sum returns the digest of the keys of all databases.
func (st *State) Sum() keyspace.Digest { return st.SumFrom(0, keyspace.Digest{}) }

// SumFrom returns digest with the keys of database firstDB and all higher databases mixed in.
func (st *State) SumFrom(firstDB int, digest keyspace.Digest) keyspace.Digest {
	for i, db := range st.Databases {
		if i >= firstDB && db.Len() > 0 {
			digest.Mix(binary.BigEndian.AppendUint32(nil, uint32(i)))
			st.Digester().AddAll(&digest, db)
		}
	}
	return digest
}

// Digester returns a Digester that calculates digests as the version of Redis in the parameter redis-version does.
func (st *State) Digester() keyspace.Digester {
	return keyspace.Digester{AppendScore: st.Settings.Data.Version.Dialect().SortedSets.AppendDigested}
}
