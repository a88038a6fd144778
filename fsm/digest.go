package fsm

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/keyspace"
)

// digest is the result of RAFT DIGEST: a checksum of all data, and the index of the entry at which it was calculated.
type digest struct {
	index uint64
	hex   string
	// ofState is the result of stateDigest. It is not replicated, and no reply contains it, so it needs no feature level.
	ofState string
}

func digestCommand(ctx *commandContext) {
	s := ctx.state.sum()
	for _, source := range ctx.state.functions.Sources() {
		s.Mix([]byte(source))
	}
	if indexes := &ctx.state.indexes; len(indexes.All()) > 0 {
		s.Mix(indexes.Encode())
		indexes.SaveContents(s.Mix)
	}
	ctx.state.digest = digest{index: ctx.state.index, hex: hex.EncodeToString(s[:])}
	ctx.state.digest.ofState = stateDigest(ctx.state)
	ctx.Out.Array(2)
	ctx.Out.Int(int64(ctx.state.digest.index))
	ctx.Out.Text(ctx.state.digest.hex)
}

// Digest returns the result of the last RAFT DIGEST: the index of its entry, 0 if there was none, and the digest.
func (m *Machine) Digest() (index uint64, hex string) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.state.digest.index, m.state.digest.hex
}

// StateDigest is Machine.Digest for all replicated state, including TTLs, users and tokens. The digest is empty if the machine has loaded a
// snapshot since the last RAFT DIGEST. Different versions of redraft may calculate different digests.
func StateDigest(m *Machine) (index uint64, hex string) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.state.digest.index, m.state.digest.ofState
}

// stateDigest hashes the snapshot of a state, so it covers whatever snapshots contain. It adds the size of the data, which Apply depends on
// and each node calculates for itself. The hash is cryptographic because the state has passwords. The caller holds the write lock.
func stateDigest(st *state) string {
	sum, v := sha256.New(), st.freeze()
	defer v.releaseLocked()
	err := v.write(sum)
	if err != nil {
		return "" // the next snapshot reports the error
	}
	if st.Level >= call.LevelSizes {
		sum.Write(binary.BigEndian.AppendUint64(nil, uint64(st.dataBytes())))
	}
	return hex.EncodeToString(sum.Sum(nil))
}

// sum returns the digest of the keys of all databases.
func (st *state) sum() keyspace.Digest { return st.sumFrom(0, keyspace.Digest{}) }

// sumFrom adds the keys of the databases from first on to a digest.
func (st *state) sumFrom(first int, all keyspace.Digest) keyspace.Digest {
	for i, db := range st.Databases {
		if i >= first && db.Len() > 0 {
			all.Mix(binary.BigEndian.AppendUint32(nil, uint32(i)))
			st.digester().AddAll(&all, db)
		}
	}
	return all
}

// digester returns what makes the digests of the version of Redis that the cluster answers as.
func (st *state) digester() keyspace.Digester {
	return keyspace.Digester{AppendScore: st.parameters.data.Version.Dialect().SortedSets.AppendDigested}
}
