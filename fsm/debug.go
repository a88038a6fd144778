package fsm

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"

	"github.com/redraftdb/redraft/fsm/hll"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/snapshot"
)

// This file contains the parts of the DEBUG command that need the data.

// DebugDigest returns the digest of all keys, as DEBUG DIGEST does, in hexadecimal.
func (m *Machine) DebugDigest() string {
	m.mu.RLock()
	defer m.mu.RUnlock()
	s := m.state.sum()
	return hex.EncodeToString(s[:])
}

// DebugDigestPart returns what the keys in the machine's slots of database 0 add to the digest of all keys.
func (m *Machine) DebugDigestPart() []byte {
	m.mu.RLock()
	defer m.mu.RUnlock()
	var part keyspace.Digest
	m.state.digester().AddAll(&part, m.state.Databases[0])
	return part[:]
}

// DebugDigestWith is DebugDigest for a cluster whose database 0 is in several groups. parts are their results of DebugDigestPart. The
// digest does not depend on where the slots are.
func (m *Machine) DebugDigestWith(parts [][]byte) string {
	var keys, all keyspace.Digest
	for _, part := range parts {
		keys.Xor(part)
	}
	if keys != all {
		all.Mix(make([]byte, 4)) // the number of the database
		all.Xor(keys[:])
	}
	m.mu.RLock()
	defer m.mu.RUnlock()
	all = m.state.sumFrom(1, all)
	return hex.EncodeToString(all[:])
}

// DebugDigestValue returns the digest of the value at a key, as DEBUG DIGEST-VALUE does: zeros if the key does not exist.
func (m *Machine) DebugDigestValue(db int, key []byte) string {
	var s keyspace.Digest
	m.look(db, key, func(in *keyspace.Database, ref keyspace.Ref) { s = m.state.digester().Value(in, ref) })
	return hex.EncodeToString(s[:])
}

// DebugObject describes the value at a key, as DEBUG OBJECT does. found is false if the key does not exist. In the text, the
// address is the position of the record in this node's arena. lru has the format of Redis: seconds since the epoch in 24 bits or,
// with an LFU policy, minutes in 16 bits and the counter in 8.
func (m *Machine) DebugObject(db int, key []byte, elapsed int64) (text string, found bool) {
	found = m.look(db, key, func(in *keyspace.Database, ref keyspace.Ref) {
		const tail = 2 + 8 // bytes at the end of a payload that Redis does not count
		size := len(in.AppendPayload(nil, ref, snapshot.Version)) - tail - 1
		now := m.state.Clock + elapsed
		idle := ref.Access().Idle(now)
		lru := uint64(now-idle) / 1000 & (1<<24 - 1)
		if word := ref.Access(); word.IsLFU() {
			lru = uint64(word & (1<<24 - 1))
		}
		text = fmt.Sprintf("Value at:0x%x refcount:1 encoding:%s serializedlength:%d lru:%d lru_seconds_idle:%d",
			ref.Address(), m.state.parameters.data.EncodingName(in, ref), size, lru, idle/1000)
	})
	return text, found
}

// look calls visit with a key, under the read lock, and reports whether the key exists. An expired key exists until it is
// deleted. INFO does not count the lookup.
func (m *Machine) look(db int, key []byte, visit func(in *keyspace.Database, ref keyspace.Ref)) (found bool) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	in := m.state.Databases[db]
	ref, found := in.Find(key)
	found = found && !in.Hidden(ref)
	if found {
		visit(in, ref)
	}
	return found
}

// ErrReloadTwice is returned by Reload if the state is not empty and was to be kept.
var ErrReloadTwice = errors.New("the snapshot has keys or libraries that are there already")

// Reload writes the state to a snapshot in memory, and replaces the state by what it reads from the snapshot, as DEBUG RELOAD
// does. It is for tests: this must not change any data, just as a restart must not. It holds the lock all the time.
//
// If keep is set, the snapshot is to be added to the present state, as by DEBUG RELOAD NOFLUSH. This is ErrReloadTwice unless the
// state is empty, because everything in the snapshot exists already.
func (m *Machine) Reload(keep bool) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if keep && !m.state.isEmpty() {
		return ErrReloadTwice
	}
	if err := m.checkFreeze(); err != nil {
		return err
	}
	v := m.state.freeze()
	var image bytes.Buffer
	err := v.write(&image)
	for _, db := range v.databases {
		for db.Release(releaseAtOnce) {
		}
	}
	if err != nil {
		return err
	}
	st, err := readState(&image)
	if err != nil {
		return err
	}
	st.parameters.version = m.state.parameters.version + 1
	m.state = st
	m.publish()
	return nil
}

// isEmpty reports whether there are neither keys nor function libraries.
func (st *state) isEmpty() bool {
	for _, db := range st.Databases {
		if db.Len() > 0 {
			return false
		}
	}
	return len(st.functions.All()) == 0
}

// DebugProtocol answers with a value of a type, as DEBUG PROTOCOL does. Attributes and push messages need a connection, so
// they are errors here.
func DebugProtocol(kind string, out reply.Sink) {
	switch kind {
	case "string":
		out.Text("Hello World")
	case "integer":
		out.Int(12345)
	case "double":
		out.Double(3.141)
	case "bignum":
		out.BigNumber("1234567999999999999999999999999999999")
	case "null":
		out.Null()
	case "array":
		out.Array(3)
		writeCount(out, 3)
	case "set":
		out.Set(3)
		writeCount(out, 3)
	case "map":
		out.Map(3)
		for i := range 3 {
			out.Int(int64(i))
			out.Bool(i == 1)
		}
	case "verbatim":
		out.Verbatim("txt", "This is a verbatim\nstring")
	case "true", "false":
		out.Bool(kind == "true")
	case "push":
		out.Error("ERR RESP2 is not supported by this command")
	default:
		out.Error("ERR Wrong protocol type name. Please use one of the following: string|integer|double|bignum|null|array|set|map|attrib|push|verbatim|true|false")
	}
}

func writeCount(out reply.Sink, n int) {
	for i := range n {
		out.Int(int64(i))
	}
}

// TestSketches executes PFSELFTEST with elements that depend on seed. The error is the answer.
func (m *Machine) TestSketches(seed uint64) error {
	return hll.SelfTest(seed, m.parameters.Load().data.HLLSparse)
}
