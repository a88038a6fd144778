package fsm_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/command/usage"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/internal/testsize"
	"github.com/redraftdb/redraft/fsm/logitem"
)

// TestSnapshotInRedis checks a snapshot with many keys of all types. redis-check-rdb must accept it, and
// redis-server must load the same data. A machine must then load the same data from the file that redis-server
// writes.
func TestSnapshotInRedis(t *testing.T) {
	t.Parallel()
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	checker := machinetest.RedisTool(t, "redis-check-rdb")
	l := manyKeys(t, rand.New(rand.NewPCG(seed, 3)))
	dir := t.TempDir()
	file := filepath.Join(dir, "dump.rdb")
	if err := os.WriteFile(file, l.Image(), 0o644); err != nil {
		t.Fatal(err)
	}
	out, err := exec.Command(checker, file).CombinedOutput()
	if err != nil || !bytes.Contains(out, []byte("RDB looks OK")) {
		t.Fatalf("redis-check-rdb: %v\n%s", err, out)
	}
	c := machinetest.DialRedis(t, machinetest.StartRedis(t, dir))
	want := l.M.DebugDigest()
	if got := c.Ask("DEBUG", "DIGEST"); got != "+"+want+"\n" {
		t.Fatalf("Redis has the digest %s, want %s", got, want)
	}
	sameKeys(t, l, c, true)
	if got := c.Ask("SAVE"); got != "+OK\n" {
		t.Fatalf("SAVE: %s", got)
	}
	dump, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	back := machinetest.NewLog(t)
	if err := back.M.Restore(bytes.NewReader(dump)); err != nil {
		t.Fatal(err)
	}
	if got := back.M.DebugDigest(); got != want {
		t.Fatalf("restored from Redis' file: got digest %s, want %s", got, want)
	}
	back.Stamp = l.Stamp
	back.Apply(nil)
	if got := back.M.DebugDigest(); got != want {
		t.Fatalf("the first entry after restoring Redis' file changed the digest from %s to %s", want, got)
	}
	sameKeys(t, back, c, false)
	back.Check()
}

// manyKeys returns a machine with thousands of keys in three databases. Random commands have written most of them.
// There are also large values, long strings and long keys. All deadlines are far in the future.
func manyKeys(t *testing.T, rnd *rand.Rand) *machinetest.Log {
	l := machinetest.NewLog(t)
	l.Stamp = time.Now().UnixMilli()
	specs := slices.DeleteFunc(dataCommands(l.Commands()), func(s *command.Spec) bool {
		return !s.IsWrite() || machinetest.UnknownToRedis70(s) || strings.HasPrefix(s.Name, "flush") || strings.HasSuffix(s.Name, "del") ||
			s.Name == "unlink"
	})
	wide := func(a *usage.Argument, spec *command.Spec) []byte {
		if a.Type == usage.Key {
			return fmt.Appendf(nil, "key:%d", rnd.IntN(4000))
		}
		b := machinetest.DifferentialArgument(rnd, spec, a)
		if string(b) == "-0" {
			return b[1:] // Redis changes the score -0 to 0 when it loads a small sorted set as a listpack
		}
		return b
	}
	for range testsize.Of(250, 1000) {
		var items [][]byte
		for range 20 {
			spec := specs[rnd.IntN(len(specs))]
			args := spec.Random(rnd.IntN, func(a *usage.Argument) []byte { return wide(a, spec) })
			items = append(items, logitem.Append(nil, rnd.IntN(3), args))
		}
		l.Apply(nil, items...)
	}
	for i := range 12 {
		l.DB = i % 3
		for _, key := range []string{fmt.Sprintf("big:%d", i), strings.Repeat("long", 1000+10*i)} {
			words := []string{"HSET", key}
			for f := range 10 * i * i {
				words = append(words, "f"+strconv.Itoa(f), string(machinetest.RandomText(rnd)))
			}
			l.Ask(append(words, "end", string(machinetest.RandomBytes(rnd, 20000*i)))...)
			words = []string{"ZADD", key + "^", "inf", "last"}
			for f := range 1 + 10*i*i {
				words = append(words, string(machinetest.RandomFloat(rnd)), "m"+strconv.Itoa(f))
			}
			l.Ask(append(words, "1", string(machinetest.RandomBytes(rnd, 20000*i)))...)
			l.Ask("SET", key+"$", string(machinetest.RandomBytes(rnd, 1<<i)))
			l.Ask("APPEND", key+"#", "1")
			l.Ask("APPEND", key+"#", "2")
		}
		machinetest.LongStream(l, rnd, fmt.Sprintf("events:%d", i), 20*i*i)
	}
	l.DB = 0
	l.Stamp++
	l.Apply(nil) // removes keys that have expired
	return l
}

// sameKeys compares the encodings and deadlines of all keys, and the details of streams, with redis-server. If
// lenient is set, redis-server may have more compact encodings, because it chooses them again when it loads a
// file.
func sameKeys(t *testing.T, l *machinetest.Log, c *machinetest.RedisClient, lenient bool) {
	t.Helper()
	for db := range 3 {
		l.DB = db
		selectDB(c, db)
		var requests [][]string
		for _, line := range elements(l.Ask("KEYS", "*"), 1) {
			key, _ := machinetest.Unquote(line)
			requests = append(requests, []string{"OBJECT", "ENCODING", key}, []string{"PEXPIRETIME", key},
				[]string{"XINFO", "STREAM", key, "FULL", "COUNT", "0"})
		}
		for i, theirs := range askAll(c, requests) {
			var out resp2
			l.Do(&out, requests[i]...)
			ours := out.String()
			if ours != theirs && !(lenient && requests[i][0] == "OBJECT" && isMoreCompact(theirs, ours)) {
				t.Fatalf("%.80q: got %s, Redis replies %s", requests[i], ours, theirs)
			}
		}
	}
	l.DB = 0
}

// isMoreCompact reports whether the reply a to OBJECT ENCODING names a more compact encoding of the same type than the reply b.
func isMoreCompact(a, b string) bool {
	a, _ = machinetest.Unquote(a)
	b, _ = machinetest.Unquote(b)
	compact := map[string][]string{"raw": {"embstr", "int"}, "embstr": {"int"}, "hashtable": {"listpack", "intset"}, "skiplist": {"listpack"}}
	return slices.Contains(compact[b], a)
}
