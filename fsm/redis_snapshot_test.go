package fsm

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
	"github.com/redraftdb/redraft/fsm/internal/testsize"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/reply"
)

// TestSnapshotInRedis checks a snapshot with many keys of all types. redis-check-rdb must accept it, and
// redis-server must load the same data. A machine must then load the same data from the file that redis-server
// writes.
func TestSnapshotInRedis(t *testing.T) {
	t.Parallel()
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	checker := redisTool(t, "redis-check-rdb")
	l := manyKeys(t, rand.New(rand.NewPCG(seed, 3)))
	dir := t.TempDir()
	file := filepath.Join(dir, "dump.rdb")
	if err := os.WriteFile(file, l.image(), 0o644); err != nil {
		t.Fatal(err)
	}
	out, err := exec.Command(checker, file).CombinedOutput()
	if err != nil || !bytes.Contains(out, []byte("RDB looks OK")) {
		t.Fatalf("redis-check-rdb: %v\n%s", err, out)
	}
	c := dialRedis(t, startRedis(t, dir))
	want := l.m.DebugDigest()
	if got := c.ask("DEBUG", "DIGEST"); got != "+"+want+"\n" {
		t.Fatalf("Redis has the digest %s, want %s", got, want)
	}
	sameKeys(t, l, c, true)
	if got := c.ask("SAVE"); got != "+OK\n" {
		t.Fatalf("SAVE: %s", got)
	}
	dump, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	back := newLog(t)
	if err := back.m.Restore(bytes.NewReader(dump)); err != nil {
		t.Fatal(err)
	}
	if got := back.m.DebugDigest(); got != want {
		t.Fatalf("restored from Redis' file: got digest %s, want %s", got, want)
	}
	back.stamp = l.stamp
	back.apply(nil)
	if got := back.m.DebugDigest(); got != want {
		t.Fatalf("the first entry after restoring Redis' file changed the digest from %s to %s", want, got)
	}
	sameKeys(t, back, c, false)
	back.check()
}

// manyKeys returns a machine with thousands of keys in three databases. Random commands have written most of them.
// There are also large values, long strings and long keys. All deadlines are far in the future.
func manyKeys(t *testing.T, rnd *rand.Rand) *testLog {
	l := newLog(t)
	l.stamp = time.Now().UnixMilli()
	specs := slices.DeleteFunc(dataCommands(l.m.table), func(s *command.Spec) bool {
		return !s.IsWrite() || unknownToRedis70(s) || strings.HasPrefix(s.Name, "flush") || strings.HasSuffix(s.Name, "del") || s.Name == "unlink"
	})
	wide := func(a *usage.Argument, spec *command.Spec) []byte {
		if a.Type == usage.Key {
			return fmt.Appendf(nil, "key:%d", rnd.IntN(4000))
		}
		b := differentialArgument(rnd, spec, a)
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
		l.apply(nil, items...)
	}
	for i := range 12 {
		l.db = i % 3
		for _, key := range []string{fmt.Sprintf("big:%d", i), strings.Repeat("long", 1000+10*i)} {
			words := []string{"HSET", key}
			for f := range 10 * i * i {
				words = append(words, "f"+strconv.Itoa(f), string(randomText(rnd)))
			}
			l.ask(append(words, "end", string(randomBytes(rnd, 20000*i)))...)
			words = []string{"ZADD", key + "^", "inf", "last"}
			for f := range 1 + 10*i*i {
				words = append(words, string(randomFloat(rnd)), "m"+strconv.Itoa(f))
			}
			l.ask(append(words, "1", string(randomBytes(rnd, 20000*i)))...)
			l.ask("SET", key+"$", string(randomBytes(rnd, 1<<i)))
			l.ask("APPEND", key+"#", "1")
			l.ask("APPEND", key+"#", "2")
		}
		longStream(l, rnd, fmt.Sprintf("events:%d", i), 20*i*i)
	}
	l.db = 0
	l.stamp++
	l.apply(nil) // removes keys that have expired
	return l
}

// longStream creates a stream of n entries, some of them deleted, with two groups that have read a part of it.
func longStream(l *testLog, rnd *rand.Rand, key string, n int) {
	l.ask("XGROUP", "CREATE", key, "a", "0", "MKSTREAM")
	l.ask("XGROUP", "CREATE", key, "b", "0")
	var ids []string
	for i := range n {
		id, _ := unquote(l.ask("XADD", key, "*", "f"+strconv.Itoa(rnd.IntN(10)/9), string(randomText(rnd)), "n", strconv.Itoa(i)))
		ids = append(ids, id)
	}
	for range n / 20 {
		l.ask("XDEL", key, ids[rnd.IntN(n)], ids[rnd.IntN(n)])
		for _, group := range []string{"a", "b"} {
			l.do(reply.Discard, "XREADGROUP", "GROUP", group, "c"+strconv.Itoa(rnd.IntN(5)), "COUNT", strconv.Itoa(rnd.IntN(20)), "STREAMS", key, ">")
		}
	}
}

// sameKeys compares the encodings and deadlines of all keys, and the details of streams, with redis-server. If
// lenient is set, redis-server may have more compact encodings, because it chooses them again when it loads a
// file.
func sameKeys(t *testing.T, l *testLog, c *redisClient, lenient bool) {
	t.Helper()
	for db := range 3 {
		l.db = db
		c.selectDB(db)
		var requests [][]string
		for _, line := range elements(l.ask("KEYS", "*"), 1) {
			key, _ := unquote(line)
			requests = append(requests, []string{"OBJECT", "ENCODING", key}, []string{"PEXPIRETIME", key},
				[]string{"XINFO", "STREAM", key, "FULL", "COUNT", "0"})
		}
		for i, theirs := range c.askAll(requests) {
			var out resp2
			l.do(&out, requests[i]...)
			ours := out.String()
			if ours != theirs && !(lenient && requests[i][0] == "OBJECT" && isMoreCompact(theirs, ours)) {
				t.Fatalf("%.80q: got %s, Redis replies %s", requests[i], ours, theirs)
			}
		}
	}
	l.db = 0
}

// isMoreCompact reports whether the reply a to OBJECT ENCODING names a more compact encoding of the same type than the reply b.
func isMoreCompact(a, b string) bool {
	a, _ = unquote(a)
	b, _ = unquote(b)
	compact := map[string][]string{"raw": {"embstr", "int"}, "embstr": {"int"}, "hashtable": {"listpack", "intset"}, "skiplist": {"listpack"}}
	return slices.Contains(compact[b], a)
}
