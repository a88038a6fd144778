package fsm_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/snapshot"
)

// timedHash creates a hash with n fields f0, f1, and so on. The deadline of field i is at + i.
func timedHash(l *machinetest.Log, key string, n int, at int64) {
	words := []string{"HSET", key}
	for i := range n {
		words = append(words, "f"+strconv.Itoa(i), "v")
	}
	l.Ask(words...)
	for i := range n {
		l.Ask("HPEXPIREAT", key, strconv.FormatInt(at+int64(i), 10), "FIELDS", "1", "f"+strconv.Itoa(i))
	}
}

// TestFieldExpiryIsBounded lets many fields and keys expire at once. Each entry removes only a limited number. Two
// machines must remove the same ones, although one of them is restored from snapshots meanwhile. The remaining
// fields are missing for all reads except HLEN, as in Redis.
func TestFieldExpiryIsBounded(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	const keys, small, large = 300, 100, 1500
	timedHash(l, "small", small, l.Stamp+10_000)
	timedHash(l, "large", large, l.Stamp+10_000)
	l.Ask("HSET", "large", "stays", "1")
	for i := range keys {
		l.Ask("SET", strconv.Itoa(i), "v", "PX", "10000")
	}
	if got, want := l.M.Due(), l.Stamp+10_000; got != want {
		t.Fatalf("Due: got %d, want %d", got, want)
	}
	other := &machinetest.Log{T: t, M: l.M, Index: l.Index, Stamp: l.Stamp}
	other.Restart()
	l.Stamp += 1_000_000
	for round := range 3 {
		other.Stamp = l.Stamp
		l.Apply(nil)
		other.Apply(nil)
		machinetest.RequireEqual(t, l, other)
		l.Check()
		removed := min(keys+small+large, (round+1)*machinetest.ExpirePerEntry)
		left := keys + small + large - removed
		fields := 0
		for _, key := range []string{"small", "large"} {
			fields += asInt(t, l.Ask("HLEN", key))
		}
		if fields != left+1 || l.State().Databases[0].Len() != 1 {
			t.Fatalf("round %d: got %d fields, want %d; got %d keys, want 1", round, fields, left+1, l.State().Databases[0].Len())
		}
		for line, want := range map[string]string{
			"HGETALL large": "%1\n  \"stays\"\n  \"1\"\n", "HKEYS large": "*1\n  \"stays\"\n", "HVALS large": "*1\n  \"1\"\n",
			"HRANDFIELD large": "\"stays\"\n", "HRANDFIELD large -2": "*2\n  \"stays\"\n  \"stays\"\n", "HRANDFIELD large 5": "*1\n  \"stays\"\n",
			"HGET large f1499": "_\n", "HMGET large f1499 stays": "*2\n  _\n  \"1\"\n", "HEXISTS large f1499": ":0\n",
			"HSTRLEN large f1499": ":0\n", "HTTL large FIELDS 2 f1499 stays": "*2\n  :-2\n  :-1\n",
			"HSCAN large 0 COUNT 10000": "*2\n  \"0\"\n  *2\n    \"stays\"\n    \"1\"\n",
		} {
			if got := l.Ask(strings.Fields(line)...); got != want {
				t.Errorf("round %d: %s: got %s, want %s", round, line, got, want)
			}
		}
		other.Restart()
	}
	if due := l.M.Due(); due != 0 {
		t.Errorf("Due: got %d, want 0", due)
	}
}

// asInt returns the integer in a recorded reply.
func asInt(t *testing.T, answer string) int {
	t.Helper()
	n, err := strconv.Atoi(strings.Trim(answer, ":\n"))
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// TestWritesToExpiredFields writes to fields that have expired but are not removed yet. The commands must treat
// them as missing.
func TestWritesToExpiredFields(t *testing.T) {
	t.Parallel()
	for _, large := range []bool{false, true} {
		l := machinetest.NewLog(t)
		timedHash(l, "a", machinetest.ExpirePerEntry+400, l.Stamp+10_000) // these fields are removed first
		l.Ask("HSET", "h", "due", "5", "stays", "7")
		if large {
			l.Ask("HSET", "h", "long", strings.Repeat("x", 100))
		}
		l.Ask("HPEXPIRE", "h", "50000", "FIELDS", "1", "due")
		l.Stamp += 1_000_000
		for line, want := range map[string]string{
			"HSET h due 1": ":1", "HSETNX h due 1": ":1", "HINCRBY h due 1": ":1", "HINCRBYFLOAT h due 1": `"1"`, "HDEL h due": ":0",
			"HPERSIST h FIELDS 1 due": "*1\n  :-2", "HEXPIRE h 10 FIELDS 1 due": "*1\n  :-2", "HGETDEL h FIELDS 1 due": "*1\n  _",
			"HGETEX h EX 10 FIELDS 1 due": "*1\n  _", "HSETEX h FNX FIELDS 1 due 1": ":1", "HSETEX h FXX FIELDS 1 due 1": ":0",
			"HSETEX h KEEPTTL FIELDS 1 due 1": ":1", "COPY h copy": ":1", "RENAME h other": "+OK", "PERSIST h": ":0",
		} {
			m := &machinetest.Log{T: t, M: fsm.New(), Index: l.Index, Stamp: l.Stamp}
			if err := m.M.Restore(bytes.NewReader(l.Image())); err != nil {
				t.Fatal(err)
			}
			words := strings.Fields(line)
			if got := m.Ask(words...); got != want+"\n" {
				t.Errorf("large %v: %s: got %s, want %s", large, line, got, want)
			}
			m.Check()
			if set := strings.HasPrefix(line, "HSET") && want == ":1" || strings.HasPrefix(line, "HINCR"); set {
				if got := m.Ask("HTTL", "h", "FIELDS", "1", "due"); got != "*1\n  :-1\n" {
					t.Errorf("large %v: after %s, the field has a deadline: %s", large, line, got)
				}
			}
			m.Apply(nil)
			m.Check()
		}
	}
}

// TestFieldEvents checks the keyspace events of commands on fields, and of fields that expire. Redis publishes the
// same ones in the same order.
func TestFieldEvents(t *testing.T) {
	t.Parallel()
	l, got := machinetest.NewLog(t), ""
	l.M.Observe(machinetest.ObserveAll(func(class fsm.EventClass, event string, db int, key []byte) {
		got += fmt.Sprintf(" %c:%s:%d:%s", class, event, db, key)
	}))
	for _, step := range []struct{ line, want string }{
		{"HSETEX h FIELDS 5 a 1 b 2 c 3 d 4 e 5", " n:new:0:h h:hset:0:h"},
		{"HEXPIRE h 100 FIELDS 2 a b", " h:hexpire:0:h"},
		{"HEXPIRE h 100 NX FIELDS 2 a none", ""},
		{"HPERSIST h FIELDS 2 a c", " h:hpersist:0:h"},
		{"HPERSIST h FIELDS 2 a c", ""},
		{"HGETEX h FIELDS 1 a", ""},
		{"HGETEX h EX 100 FIELDS 2 a none", " h:hexpire:0:h"},
		{"HGETEX h PERSIST FIELDS 1 a", " h:hpersist:0:h"},
		{"HGETEX h PXAT 1 FIELDS 1 a", " h:hdel:0:h"},
		{"HGETDEL h FIELDS 2 b none", " h:hdel:0:h"},
		{"HSETEX h FXX EX 100 FIELDS 1 c 3", " h:hset:0:h h:hexpire:0:h"},
		{"HSETEX h FNX EX 100 FIELDS 1 c 3", ""},
		{"HSETEX h PXAT 1 FIELDS 1 x 3", " h:hset:0:h h:hdel:0:h"},
		{"HEXPIREAT h 1 FIELDS 1 d", " h:hdel:0:h"},
		{"HPEXPIRE h 1000 FIELDS 2 c e", " h:hexpire:0:h"},
		{"", " h:hexpired:0:h g:del:0:h"},
		{"HSETEX h EX 10 FIELDS 2 a 1 b 2", " n:new:0:h h:hset:0:h h:hexpire:0:h"},
		{"HPERSIST h FIELDS 1 b", " h:hpersist:0:h"},
		{"", " h:hexpired:0:h"},
		{"HGETDEL h FIELDS 1 b", " h:hdel:0:h g:del:0:h"},
		{"HSETEX h PXAT 1 FIELDS 1 a 1", " h:hset:0:h h:hdel:0:h g:del:0:h"},
	} {
		got = ""
		if step.line == "" {
			l.Stamp += 100_000
			l.Apply(nil)
		} else {
			l.Ask(strings.Fields(step.line)...)
		}
		if got != step.want {
			t.Errorf("%q: got events%s, want%s", step.line, got, step.want)
		}
	}
	l.Check()
}

// TestFieldChanges checks that commands on fields count as many changes as in Redis.
func TestFieldChanges(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	for _, step := range []struct {
		line string
		want uint64
	}{
		{"HSETEX h FIELDS 3 a 1 b 2 c 3", 3}, {"HSETEX h FNX FIELDS 1 a 1", 0}, {"HEXPIRE h 10 FIELDS 3 a b none", 2},
		{"HPERSIST h FIELDS 2 a b", 1}, {"HGETEX h EX 10 FIELDS 2 a b", 2}, {"HGETEX h FIELDS 1 a", 0}, {"HGETDEL h FIELDS 3 a b none", 2},
	} {
		before := l.M.Stats().Changes
		l.Ask(strings.Fields(step.line)...)
		if n := l.M.Stats().Changes - before; n != step.want {
			t.Errorf("%s: got %d changes, want %d", step.line, n, step.want)
		}
	}
}

// TestFieldsInRedis loads a snapshot with deadlines of fields into redis-server. Redis 7.0 does not know such
// deadlines, and must load all fields without them. A restored machine must have both.
func TestFieldsInRedis(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	timedHash(l, "small", 20, 4_000_000_000_000)
	timedHash(l, "large", 3000, 4_000_000_000_000)
	timedHash(l, "long field", 200, 4_000_000_000_000)
	l.Ask("HSETEX", "long field", "EXAT", "4000000000", "FIELDS", "1", strings.Repeat("y", 64<<10), "v")
	l.Ask("HSETEX", "persisted", "EXAT", "4000000000", "FIELDS", "1", "f", "v")
	l.Ask("HPERSIST", "persisted", "FIELDS", "1", "f")
	l.Ask("EXPIREAT", "small", "5000000000")
	l.Ask("SET", "string", "v")
	l.DB = 3
	timedHash(l, "last", 20, 4_000_000_000_000)
	image := l.Image()
	if n := bytes.Count(image, []byte(keyspace.AuxFields)); n < 7 {
		t.Fatalf("the snapshot has %d records of deadlines, want at least 7", n)
	}
	b := &machinetest.Log{T: t, M: l.M, Index: l.Index, Stamp: l.Stamp}
	b.Restart()
	machinetest.RequireEqual(t, l, b)
	b.Check()

	dir := t.TempDir()
	file := filepath.Join(dir, "dump.rdb")
	if err := os.WriteFile(file, image, 0o644); err != nil {
		t.Fatal(err)
	}
	out, err := exec.Command(machinetest.RedisTool(t, "redis-check-rdb"), file).CombinedOutput()
	if err != nil || !bytes.Contains(out, []byte("RDB looks OK")) {
		t.Fatalf("redis-check-rdb: %v\n%s", err, out)
	}
	c := machinetest.DialRedis(t, machinetest.StartRedis(t, dir))
	for _, db := range []int{0, 3} {
		l.DB = db
		selectDB(c, db)
		keys := elements(l.Ask("KEYS", "*"), 1)
		if got := elements(c.Ask("KEYS", "*"), 1); !slices.Equal(got, keys) {
			t.Errorf("Redis has the keys %q, want %q", got, keys)
		}
		for _, line := range keys {
			key, _ := machinetest.Unquote(line)
			var ours resp2
			l.Do(&ours, "HGETALL", key)
			if theirs := c.Ask("HGETALL", key); key != "string" && !sameSet(ours.String(), theirs, 2) {
				t.Errorf("%s: Redis has\n%.300s\nwant\n%.300s", key, theirs, ours.String())
			}
			if a, b := l.Ask("PEXPIRETIME", key), c.Ask("PEXPIRETIME", key); a != b {
				t.Errorf("%s: deadline %s, in Redis %s", key, a, b)
			}
			payload, _ := machinetest.Unquote(l.Ask("DUMP", key))
			if got := c.Ask("RESTORE", key, "0", payload, "REPLACE"); got != "+OK\n" {
				t.Errorf("RESTORE of %s: Redis replies %s", key, got)
			}
			if theirs := c.Ask("HGETALL", key); key != "string" && !sameSet(ours.String(), theirs, 2) {
				t.Errorf("%s: after RESTORE, Redis has\n%.300s", key, theirs)
			}
		}
	}
}

// TestFieldDeadlinesOfOtherKeys restores snapshots with invalid deadlines of fields, such as those that do not
// follow their hash. Restore must return an error.
func TestFieldDeadlinesOfOtherKeys(t *testing.T) {
	t.Parallel()
	record := func(field string, at uint64) []byte {
		b := binary.AppendUvarint(nil, at)
		b = binary.AppendUvarint(b, uint64(len(field)))
		return append(b, field...)
	}
	write := func(before bool, typ snapshot.Type, v []byte) error {
		var b bytes.Buffer
		w := snapshot.NewWriter(&b)
		w.Header()
		w.SelectDB(0)
		if before {
			w.Aux(keyspace.AuxFields, v)
		}
		w.Key(typ, []byte("key"))
		if typ == snapshot.TypeHash {
			w.Length(1)
			w.Text("f")
		}
		w.Text("v")
		w.Aux(keyspace.AuxFields, v)
		if err := w.Close(); err != nil {
			t.Fatal(err)
		}
		m := fsm.New()
		err := m.Restore(&b)
		if err == nil && m.Due() != 7 {
			t.Errorf("Due: got %d, want 7", m.Due())
		}
		return err
	}
	if err := write(false, snapshot.TypeHash, record("f", 7)); err != nil {
		t.Errorf("valid deadlines: got error %v", err)
	}
	for i, err := range []error{
		write(true, snapshot.TypeHash, record("f", 7)), write(false, snapshot.TypeString, record("f", 7)),
		write(false, snapshot.TypeHash, record("g", 7)), write(false, snapshot.TypeHash, record("f", 0)),
		write(false, snapshot.TypeHash, record("f", value.MaxDeadline+1)), write(false, snapshot.TypeHash, record("f", 7)[:2]),
		write(false, snapshot.TypeHash, append(record("f", 7), record("f", 7)...)), write(false, snapshot.TypeHash, []byte{0xff}),
	} {
		if err == nil {
			t.Errorf("case %d: got no error", i)
		}
	}
}

// TestFieldsMove copies and moves hashes whose fields have deadlines to other keys and databases. Then it changes
// the seed of the hash tables, which must not change the data.
func TestFieldsMove(t *testing.T) {
	t.Parallel()
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	rnd := rand.New(rand.NewPCG(seed, 12))
	l := machinetest.NewLog(t)
	for i := range 300 {
		timedHash(l, fmt.Sprintf("h%d", i), 3, l.Stamp+1_000_000)
	}
	timedHash(l, "h0", 2000, l.Stamp+1_000_000)
	l.Ask("HSET", "h1", "long", strings.Repeat("x", 20000))
	for range 3000 {
		key, other := fmt.Sprintf("h%d", rnd.IntN(300)), fmt.Sprintf("h%d", rnd.IntN(300))
		all := [][]string{
			{"COPY", key, other, "REPLACE"}, {"COPY", key, other, "DB", "1", "REPLACE"}, {"RENAME", key, other}, {"MOVE", key, "1"},
			{"EXPIRE", key, "100000"}, {"PERSIST", key}, {"SET", key, "v"}, {"DEL", key}, {"HDEL", key, "f0", "f1", "f2"}, {"APPEND", key, "x"},
		}
		l.DB = rnd.IntN(2)
		l.Ask(all[rnd.IntN(len(all))]...)
	}
	l.Check()
	want := l.M.DebugDigest()
	l.State().Reseed(12345)
	l.Check()
	if got := l.M.DebugDigest(); got != want {
		t.Errorf("after a change of the seed: got digest %s, want %s", got, want)
	}
	l.Stamp += 1_000_000_000
	for n := 0; l.M.Due() != 0 && n < 1000; n++ { // the copies of h0 have so many fields that it takes several entries to remove them
		l.Apply(nil)
	}
	l.Check()
	if due := l.M.Due(); due != 0 {
		t.Errorf("Due: got %d, want 0", due)
	}
}

// TestFieldsStayWithoutActiveExpiry disables active expiry. Fields that have expired are then missing for
// commands, but stay in their hash. Due must return only deadlines in the future, also for fields of the same
// hash.
func TestFieldsStayWithoutActiveExpiry(t *testing.T) {
	t.Parallel()
	for _, n := range []int{20, 2000} {
		l := machinetest.NewLog(t)
		at := l.Stamp + 10_000
		timedHash(l, "h", n, at)
		l.Apply(nil, fsm.SetParameters(fsm.Setting{Name: fsm.ParamActiveExpire, Value: "0"}))
		l.Stamp = at + 5
		l.Apply(nil)
		if got := asInt(t, l.Ask("HLEN", "h")); got != n {
			t.Errorf("HLEN: got %d, want %d", got, n)
		}
		if got := l.Ask("HMGET", "h", "f5", "f6"); got != "*2\n  _\n  \"v\"\n" {
			t.Errorf("HMGET of an expired field and of another: got %s", got)
		}
		if due := l.M.Due(); due != at+6 {
			t.Errorf("Due: got %d, want %d", due, at+6)
		}
		l.Stamp = at + int64(n)
		l.Apply(nil)
		if due := l.M.Due(); due != 0 {
			t.Errorf("Due after the last deadline: got %d, want 0", due)
		}
		l.Check()
	}
}
