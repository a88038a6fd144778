package fsm_test

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/internal/testsize"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/snapshot"
)

const (
	errBadData = "ERR Bad data format"
	errPayload = "ERR DUMP payload version or checksum are wrong"
)

// TestDumpAndRedis moves values of all types from the machine to redis-server and back with DUMP and RESTORE. The
// values must remain the same, and both servers must choose the same encodings for them.
func TestDumpAndRedis(t *testing.T) {
	t.Parallel()
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	c := machinetest.DialRedis(t, machinetest.StartRedis(t, t.TempDir()))
	l := manyKeys(t, rand.New(rand.NewPCG(seed, 21)))
	for i := range 60 { // hashes that were large and have become small
		words := []string{"HSET", "big:less:" + strconv.Itoa(i)}
		for f := range 600 {
			words = append(words, "f"+strconv.Itoa(f), string(machinetest.RandomBytes(rand.New(rand.NewPCG(seed, uint64(f))), f%(2+i))))
		}
		l.Ask(words...)
		for f := 10 * i; f < 600; f++ {
			l.Ask("HDEL", words[1], "f"+strconv.Itoa(f))
		}
	}
	back := machinetest.NewLog(t)
	back.Stamp = l.Stamp
	for _, key := range keySample(l, testsize.Of(500, 1500)) {
		l.Ask("PERSIST", key)
		payload, ok := machinetest.Bulk(l.Ask("DUMP", key))
		if !ok {
			t.Fatalf("DUMP %.80q: %s", key, l.Ask("DUMP", key))
		}
		if got := c.Ask("RESTORE", key, "0", payload, "REPLACE"); got != "+OK\n" {
			t.Fatalf("%.80q: Redis refuses the payload %.100q: %s", key, payload, got)
		}
		theirs, _ := machinetest.Bulk(c.Ask("DUMP", key))
		if got := back.Ask("RESTORE", key, "0", theirs); got != "+OK\n" {
			t.Fatalf("got an error for Redis' payload %.100q of %.80q: %s", theirs, key, got)
		}
		ref, _ := l.State().Databases[0].Find([]byte(key))
		f, _ := back.State().Databases[0].Find([]byte(key))
		want, got := l.State().Databases[0].DigestValue(ref), back.State().Databases[0].DigestValue(f)
		if want != got {
			t.Fatalf("%.80q: the value has changed", key)
		}
		if a, b := back.Ask("OBJECT", "ENCODING", key), c.Ask("OBJECT", "ENCODING", key); a != b {
			t.Fatalf("%.80q: got encoding %s, Redis has %s", key, a, b)
		}
	}
	back.Check()
	for i, db := range back.State().Databases {
		back.DB = i
		if db.Len() > 0 && back.Ask("FLUSHDB") != "+OK\n" {
			t.Fatal("FLUSHDB failed")
		}
	}
}

// keySample returns about n keys of database 0, including all large ones.
func keySample(l *machinetest.Log, n int) (keys []string) {
	every := max(1, l.State().Databases[0].Len()/n)
	i := 0
	l.State().Databases[0].Each(func(ref keyspace.Ref) {
		key := string(l.State().Databases[0].Key(ref))
		i++
		if i%every == 0 || strings.HasPrefix(key, "big") || len(key) > 1000 {
			keys = append(keys, key)
		}
	})
	return keys
}

// FuzzPayload runs RESTORE with arbitrary payloads that have a valid checksum. CheckItem and RESTORE must agree
// whether a payload is valid. An invalid one must not change anything.
func FuzzPayload(f *testing.F) {
	l := machinetest.NewLog(f)
	l.Ask("SET", "int", "12")
	l.Ask("SET", "text", "some text")
	l.Ask("HSET", "h", "f", "v", "n", "7")
	l.Ask("HSET", "large", "f", strings.Repeat("v", 100), "g", "1")
	l.Ask("PFADD", "hll", "a", "b")
	for _, key := range []string{"int", "text", "h", "large", "hll"} {
		payload, _ := machinetest.Bulk(l.Ask("DUMP", key))
		f.Add([]byte(payload[:len(payload)-10]))
	}
	f.Add([]byte("\x00\xc3\x05\x10\x00a\xe0\x04\x00"))
	f.Add([]byte("\x04\x81\xff\xff\xff\xff\xff\xff\xff\xff\x01f\x01v"))
	f.Fuzz(func(t *testing.T, value []byte) {
		m := &machinetest.Log{T: t, M: fsm.New(), Stamp: 1_700_000_000_000}
		m.Ask("SET", "before", "value")
		m.Ask("HSET", "hash", "f", "v")
		payload := binary.LittleEndian.AppendUint16(bytes.Clone(value), snapshot.Version)
		payload = binary.LittleEndian.AppendUint64(payload, snapshot.Checksum(0, payload))
		want := m.M.DebugDigest()
		args := [][]byte{[]byte("RESTORE"), []byte("key"), []byte("0"), payload}
		problem := m.M.CheckItem(logitem.Append(nil, 0, args))
		answer := m.Ask("RESTORE", "key", "0", string(payload))
		if (problem == nil) != (answer == "+OK\n") {
			t.Fatalf("CheckItem returned error %v, RESTORE replied %s", problem, answer)
		}
		if problem != nil {
			if m.M.DebugDigest() != want {
				t.Fatal("an invalid payload has changed the data")
			}
			m.Check()
			return
		}
		m.Check()
		again, _ := machinetest.Bulk(m.Ask("DUMP", "key"))
		if got := m.Ask("RESTORE", "copy", "0", again); got != "+OK\n" {
			t.Fatalf("RESTORE of the payload %q, which DUMP returned: got %s", again, got)
		}
		digest := m.M.DebugDigest()
		m.Restart()
		if m.M.DebugDigest() != digest {
			t.Fatal("the restored value is different after a restart")
		}
	})
}

// TestRestoreSinceLevel4 has the payloads for which the reply is no longer that of Redis 7.0: values of modules, and version 11.
func TestRestoreSinceLevel4(t *testing.T) {
	t.Parallel()
	const module = errBadData + ": redraft has no place for a value of the module type AAAAAAAAA"
	for _, c := range []struct{ payload, before, since string }{
		{"\x06\x01x\n\x00fNP\x06\x84\xb5Rn", "-" + errBadData, "-" + module + " (type 6)"},
		{"\a\x01x\n\x00x\x93\xf6\x9d\x0fPV[", "-" + errBadData, "-" + module + " (type 7)"},
		{"\x00\x01x\v\x00K_;,@w\xa1Y", "-" + errPayload, "+OK"},
	} {
		l := machinetest.NewLog(t)
		for i, want := range []string{c.before, c.since} {
			l.Apply(nil, fsm.SetLevel(call.LevelFailover+uint64(i)))
			if got := l.Ask("RESTORE", "k", "0", c.payload); got != want+"\n" {
				t.Errorf("level %d, payload %q: got %s, want %s", call.LevelFailover+i, c.payload, got, want)
			}
		}
	}
}
