package machine_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/logitem"
)

// TestExpiryIsBounded lets many keys expire at once. Each entry removes only a thousand of them, in the order of
// their deadlines. Two machines must remove the same keys, although one of them is restored from snapshots
// meanwhile.
func TestExpiryIsBounded(t *testing.T) {
	t.Parallel()
	rnd := rand.New(rand.NewPCG(1, 5))
	a, b := machinetest.NewLog(t), machinetest.NewLog(t)
	const keys = 2*machinetest.ExpirePerEntry + 500
	order := rnd.Perm(keys)
	for _, i := range order {
		db := 0
		if i%5 == 0 {
			db = 1
		}
		at := strconv.FormatInt(a.Stamp+1000+int64(i/7), 10)
		item := logitem.Append(nil, db, [][]byte{[]byte("SET"), []byte(strconv.Itoa(i)), []byte("v"), []byte("PXAT"), []byte(at)})
		a.Apply(nil, item)
		b.Apply(nil, item)
	}
	if got, want := a.M.Due(), a.Stamp+1000; got != want {
		t.Errorf("Due: got %d, want %d", got, want)
	}
	a.Stamp += 1_000_000
	b.Stamp = a.Stamp
	left := [2]int{keys - keys/5, keys / 5}
	for range 4 {
		b.Restart()
		a.Apply(nil)
		b.Apply(nil)
		machinetest.RequireEqual(t, a, b)
		budget := machinetest.ExpirePerEntry
		for i := range left {
			n := min(left[i], budget)
			left[i] -= n
			budget -= n
			db := a.State().Databases[i]
			if db.Len() != left[i] {
				t.Fatalf("database %d: got %d keys after an entry, want %d", i, db.Len(), left[i])
			}
		}
	}
	if s := a.M.Stats(); s.Expired != keys || b.M.Stats().Expired != keys || a.M.Due() != 0 {
		t.Errorf("got %d and %d expired keys, want %d; next deadline %d", s.Expired, b.M.Stats().Expired, keys, a.M.Due())
	}
	a.Check()
	b.Check()
}

// TestExpiryOrder checks that an entry removes the keys with the earliest deadlines.
func TestExpiryOrder(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	const keys = machinetest.ExpirePerEntry + 100
	for _, i := range rand.New(rand.NewPCG(2, 5)).Perm(keys) {
		l.Ask("SET", strconv.Itoa(i), "v", "PXAT", strconv.FormatInt(l.Stamp+10_000+int64(i), 10))
	}
	l.Stamp += 1_000_000
	l.Apply(nil)
	db := l.State().Databases[0]
	for i := range keys {
		if _, ok := db.Find([]byte(strconv.Itoa(i))); ok != (i >= machinetest.ExpirePerEntry) {
			t.Fatalf("key %d exists: %v", i, ok)
		}
	}
}

// TestDueKeysAreAbsent checks commands on keys that have expired but are not removed yet. Reads do not find them,
// and writes treat them as missing. DBSIZE counts them, and snapshots contain them.
func TestDueKeysAreAbsent(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	const extra = machinetest.ExpirePerEntry + 50
	for i := range machinetest.ExpirePerEntry + extra {
		kind := []string{"SET", "HSET"}[i%2]
		words := []string{kind, fmt.Sprintf("k%d", i), "f", "v"}[:3+i%2]
		l.Ask(words...)
		l.Ask("PEXPIRE", words[1], "1000")
	}
	l.Stamp += 5000
	l.Apply(nil)
	db := func() *keyspace.Database { return l.State().Databases[0] }
	var key, hash string
	db().Each(func(ref keyspace.Ref) {
		if ref.Type() == keyspace.TypeHash {
			hash = string(db().Key(ref))
		} else {
			key = string(db().Key(ref))
		}
	})
	reads := func(when string) {
		for line, want := range map[string]string{
			"GET " + key: "_", "EXISTS " + key: ":0", "TYPE " + key: "+none", "TTL " + key: ":-2", "PTTL " + key: ":-2",
			"EXPIRETIME " + key: ":-2", "OBJECT ENCODING " + key: "_", "STRLEN " + key: ":0", "MGET " + key: "*1\n  _",
			"GETRANGE " + key + " 0 -1": `""`, "LCS " + key + " " + key: `""`, "TOUCH " + key: ":0", "GET " + hash: "_",
			"HGET " + hash + " f": "_", "HGETALL " + hash: "%0", "HLEN " + hash: ":0", "HRANDFIELD " + hash: "_",
			"HSCAN " + hash + " 0": "*2\n  \"0\"\n  *0", "SCAN 0 COUNT 10000": "*2\n  \"0\"\n  *0", "KEYS *": "*0",
			"RANDOMKEY": "_", "DBSIZE": fmt.Sprintf(":%d", extra),
		} {
			if got := l.Ask(strings.Fields(line)...); got != want+"\n" {
				t.Errorf("%s: %s: got %s, want %s", when, line, got, want)
			}
		}
	}
	reads("before")
	l.Restart()
	reads("after a restore")
	// The next entry first removes a thousand keys, but not the last ones, which these commands use.
	for line, want := range map[string]string{
		"SETNX " + key + " new": ":1", "HSETNX " + hash + " g w": ":1", "HSET " + key + " f v": ":1", "APPEND " + hash + " x": ":1",
		"SET " + key + " v XX": "_", "DEL " + key + " " + hash: ":0", "PERSIST " + key: ":0",
		"GETDEL " + hash: "_", "EXPIRE " + key + " 100": ":0", "INCR " + hash: ":1", "SET " + hash + " v GET": "_",
		"MSETNX " + key + " 1 " + hash + " 2": ":1", "COPY " + key + " other": ":0", "MOVE " + key + " 1": ":0", "RENAME " + hash + " other": "-ERR no such key",
		"SET " + key + " v KEEPTTL": "+OK", "HDEL " + hash + " f": ":0", "HINCRBY " + hash + " f 3": ":3", "GETEX " + key + " PERSIST": "_",
		"HINCRBYFLOAT " + hash + " f 3": `"3"`, "SETRANGE " + key + " 1 x": ":2", "GETSET " + key + " v": "_",
	} {
		copied := &machinetest.Log{T: t, M: fsm.New(), Index: l.Index, Stamp: l.Stamp + 1}
		if err := copied.M.Restore(bytes.NewReader(l.Image())); err != nil {
			t.Fatal(err)
		}
		words := strings.Fields(line)
		if got := copied.Ask(words...); got != want+"\n" {
			t.Errorf("%s: got %s, want %s", line, got, want)
		}
		for _, k := range words[1:] {
			if ref, found := copied.State().Databases[0].Find([]byte(k)); found && ref.Deadline() != 0 {
				t.Errorf("%s: %s still has the deadline %d", line, k, ref.Deadline())
			}
		}
		copied.Check()
	}
}

// TestExpiryTurnedOff disables active expiry. Keys that have expired are then missing for commands, but are
// removed only when a command finds them. Due must return only deadlines in the future.
func TestExpiryTurnedOff(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	l.Apply(nil, fsm.SetParameters(fsm.Setting{Name: fsm.ParamActiveExpire, Value: "0"}))
	l.Ask("SET", "a", "v", "PX", "10")
	l.Ask("SET", "b", "v", "PX", "20")
	l.Ask("SET", "c", "v", "PX", "20")
	first := l.Stamp + 10
	if got := l.M.Due(); got != first {
		t.Fatalf("Due: got %d, want %d", got, first)
	}
	l.Stamp = first
	l.Apply(nil)
	if got := l.M.Due(); got != first+10 {
		t.Fatalf("Due after the first deadline: got %d, want %d", got, first+10)
	}
	l.Stamp += 100
	l.Apply(nil)
	if got := l.M.Due(); got != 0 {
		t.Fatalf("Due after the last deadline: got %d, want 0", got)
	}
	if got := l.Ask("DBSIZE"); got != ":3\n" {
		t.Fatalf("DBSIZE: got %s, want :3", got)
	}
	if got := l.Ask("MGET", "a", "b"); got != "*2\n  _\n  _\n" {
		t.Fatalf("MGET: %s", got)
	}
	if got := l.Ask("DBSIZE"); got != ":1\n" {
		t.Fatalf("DBSIZE after MGET: got %s, want :1", got)
	}
	l.Restart()
	l.Apply(nil, fsm.SetParameters(fsm.Setting{Name: fsm.ParamActiveExpire, Value: "1"}))
	l.Apply(nil)
	if got := l.Ask("DBSIZE"); got != ":0\n" {
		t.Fatalf("DBSIZE after active expiry was enabled: got %s, want :0", got)
	}
	l.Check()
}
