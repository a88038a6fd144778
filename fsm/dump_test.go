package fsm

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/testsize"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/snapshot"
)

// bulk returns the string in a recorded reply. ok is false if the reply is not a string.
func bulk(answer string) (s string, ok bool) {
	if !strings.HasPrefix(answer, `"`) {
		return "", false
	}
	s, err := strconv.Unquote(strings.TrimSpace(answer))
	return s, err == nil
}

// TestDumpAndRedis moves values of all types from the machine to redis-server and back with DUMP and RESTORE. The
// values must remain the same, and both servers must choose the same encodings for them.
func TestDumpAndRedis(t *testing.T) {
	t.Parallel()
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	c := dialRedis(t, startRedis(t, t.TempDir()))
	l := manyKeys(t, rand.New(rand.NewPCG(seed, 21)))
	for i := range 60 { // hashes that were large and have become small
		words := []string{"HSET", "big:less:" + strconv.Itoa(i)}
		for f := range 600 {
			words = append(words, "f"+strconv.Itoa(f), string(randomBytes(rand.New(rand.NewPCG(seed, uint64(f))), f%(2+i))))
		}
		l.ask(words...)
		for f := 10 * i; f < 600; f++ {
			l.ask("HDEL", words[1], "f"+strconv.Itoa(f))
		}
	}
	back := newLog(t)
	back.stamp = l.stamp
	for _, key := range keySample(l, testsize.Of(500, 1500)) {
		l.ask("PERSIST", key)
		payload, ok := bulk(l.ask("DUMP", key))
		if !ok {
			t.Fatalf("DUMP %.80q: %s", key, l.ask("DUMP", key))
		}
		if got := c.ask("RESTORE", key, "0", payload, "REPLACE"); got != "+OK\n" {
			t.Fatalf("%.80q: Redis refuses the payload %.100q: %s", key, payload, got)
		}
		theirs, _ := bulk(c.ask("DUMP", key))
		if got := back.ask("RESTORE", key, "0", theirs); got != "+OK\n" {
			t.Fatalf("got an error for Redis' payload %.100q of %.80q: %s", theirs, key, got)
		}
		ref, _ := l.m.state.Databases[0].Find([]byte(key))
		f, _ := back.m.state.Databases[0].Find([]byte(key))
		want, got := l.m.state.Databases[0].DigestValue(ref), back.m.state.Databases[0].DigestValue(f)
		if want != got {
			t.Fatalf("%.80q: the value has changed", key)
		}
		if a, b := back.ask("OBJECT", "ENCODING", key), c.ask("OBJECT", "ENCODING", key); a != b {
			t.Fatalf("%.80q: got encoding %s, Redis has %s", key, a, b)
		}
	}
	back.check()
	for i, db := range back.m.state.Databases {
		back.db = i
		if db.Len() > 0 && back.ask("FLUSHDB") != "+OK\n" {
			t.Fatal("FLUSHDB failed")
		}
	}
}

// keySample returns about n keys of database 0, including all large ones.
func keySample(l *testLog, n int) (keys []string) {
	every := max(1, l.m.state.Databases[0].Len()/n)
	i := 0
	l.m.state.Databases[0].Each(func(ref keyspace.Ref) {
		key := string(l.m.state.Databases[0].Key(ref))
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
	l := newLog(f)
	l.ask("SET", "int", "12")
	l.ask("SET", "text", "some text")
	l.ask("HSET", "h", "f", "v", "n", "7")
	l.ask("HSET", "large", "f", strings.Repeat("v", 100), "g", "1")
	l.ask("PFADD", "hll", "a", "b")
	for _, key := range []string{"int", "text", "h", "large", "hll"} {
		payload, _ := bulk(l.ask("DUMP", key))
		f.Add([]byte(payload[:len(payload)-10]))
	}
	f.Add([]byte("\x00\xc3\x05\x10\x00a\xe0\x04\x00"))
	f.Add([]byte("\x04\x81\xff\xff\xff\xff\xff\xff\xff\xff\x01f\x01v"))
	f.Fuzz(func(t *testing.T, value []byte) {
		m := &testLog{t: t, m: New(), stamp: 1_700_000_000_000}
		m.ask("SET", "before", "value")
		m.ask("HSET", "hash", "f", "v")
		payload := binary.LittleEndian.AppendUint16(bytes.Clone(value), snapshot.Version)
		payload = binary.LittleEndian.AppendUint64(payload, snapshot.Checksum(0, payload))
		want := m.m.DebugDigest()
		args := [][]byte{[]byte("RESTORE"), []byte("key"), []byte("0"), payload}
		problem := m.m.CheckItem(logitem.Append(nil, 0, args))
		answer := m.ask("RESTORE", "key", "0", string(payload))
		if (problem == nil) != (answer == "+OK\n") {
			t.Fatalf("CheckItem returned error %v, RESTORE replied %s", problem, answer)
		}
		if problem != nil {
			if m.m.DebugDigest() != want {
				t.Fatal("an invalid payload has changed the data")
			}
			m.check()
			return
		}
		m.check()
		again, _ := bulk(m.ask("DUMP", "key"))
		if got := m.ask("RESTORE", "copy", "0", again); got != "+OK\n" {
			t.Fatalf("RESTORE of the payload %q, which DUMP returned: got %s", again, got)
		}
		digest := m.m.DebugDigest()
		m.restart()
		if m.m.DebugDigest() != digest {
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
		l := newLog(t)
		for i, want := range []string{c.before, c.since} {
			l.apply(nil, SetLevel(call.LevelFailover+uint64(i)))
			if got := l.ask("RESTORE", "k", "0", c.payload); got != want+"\n" {
				t.Errorf("level %d, payload %q: got %s, want %s", call.LevelFailover+i, c.payload, got, want)
			}
		}
	}
}
