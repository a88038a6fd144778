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
	"github.com/redraftdb/redraft/fsm/internal/testsize"
)

// pausingWriter is a writer that waits before each Write until it may continue.
type pausingWriter struct {
	bytes.Buffer
	next chan struct{}
}

func (g *pausingWriter) Write(b []byte) (int, error) {
	<-g.next
	return g.Buffer.Write(b)
}

// TestViewOfLargeValues changes large hashes, lists, sets and sorted sets while a view is written, one change for
// each part that is written. The view must contain the data as they were when it was taken. The machine must have
// the same data as another one without a view.
func TestViewOfLargeValues(t *testing.T) {
	t.Parallel()
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	rnd := rand.New(rand.NewPCG(seed, 8))
	for round := range testsize.Of(2, 6) {
		l, plain := machinetest.NewLog(t), machinetest.NewLog(t)
		for _, l := range []*machinetest.Log{l, plain} {
			r := rand.New(rand.NewPCG(seed, uint64(round)))
			fillHashes(l, r)
			fillListsAndSets(l, r)
			fillZSets(l, r)
		}
		want := l.Image()
		write, release, err := l.M.Snapshot()
		if err != nil {
			t.Fatal(err)
		}
		out := &pausingWriter{next: make(chan struct{})}
		done := make(chan error, 1)
		go func() { done <- write(out) }()
		for ended := false; !ended; {
			db, line := rnd.IntN(2), changeOfLarge(rnd)
			l.DB, plain.DB = db, db
			if a, b := l.Ask(line...), plain.Ask(line...); a != b {
				t.Fatalf("%.100q: got %s while there is a view, %s without", line, a, b)
			}
			select {
			case out.next <- struct{}{}:
			case err := <-done:
				if err != nil {
					t.Fatal(err)
				}
				ended = true
			}
		}
		release()
		if !bytes.Equal(out.Bytes(), want) {
			t.Fatal("the view contains changes that were made after it was taken")
		}
		machinetest.RequireEqual(t, l, plain)
		l.Check()
		l.Apply(nil)
		if again := l.BeginSnapshot()(); bytes.Equal(again, want) {
			t.Fatal("the commands have not changed anything")
		}
	}
}

// fillHashes creates hashes and strings. Some hashes are so large that a view writes them in several parts.
func fillHashes(l *machinetest.Log, rnd *rand.Rand) {
	for i := range 10 {
		words := []string{"HSET", fmt.Sprintf("h%d", i)}
		for f := range []int{3, 600, 3000}[i%3] {
			words = append(words, strconv.Itoa(f), string(machinetest.RandomBytes(rnd, rnd.IntN(60))))
		}
		l.DB = i % 2
		l.Ask(append(words, "long", strings.Repeat("x", 20000))...)
		if i%2 == 0 {
			l.Ask("HEXPIRE", words[1], "1000", "FIELDS", "4", words[2], words[4], words[6], "long")
		}
		l.Ask("SET", fmt.Sprintf("s%d", i), string(machinetest.RandomBytes(rnd, 30000)))
	}
}

// fillListsAndSets creates lists and sets, some of them large.
func fillListsAndSets(l *machinetest.Log, rnd *rand.Rand) {
	for i := range 10 {
		list, set := []string{"RPUSH", fmt.Sprintf("l%d", i)}, []string{"SADD", fmt.Sprintf("t%d", i)}
		for f := range []int{3, 600, 3000}[i%3] {
			list = append(list, string(machinetest.RandomBytes(rnd, rnd.IntN(60))))
			set = append(set, strconv.Itoa(f))
		}
		l.DB = i % 2
		l.Ask(append(list, strings.Repeat("x", 20000))...)
		l.Ask(set...)
	}
}

// changeOfLarge returns a random command that changes a large value.
func changeOfLarge(rnd *rand.Rand) []string {
	switch rnd.IntN(3) {
	case 0:
		return changeOfListOrSet(rnd)
	case 1:
		return changeOfZSet(rnd)
	}
	key := func() string { return fmt.Sprintf("%c%d", "hhhsltz"[rnd.IntN(7)], rnd.IntN(10)) }
	field := func() string { return strconv.Itoa(rnd.IntN(3500)) }
	all := [][]string{
		{"SWAPDB", "0", "1"}, {"MOVE", key(), "1"}, {"MOVE", key(), "0"}, {"COPY", key(), key(), "REPLACE"},
		{"COPY", key(), key(), "DB", "1", "REPLACE"}, {"RENAME", key(), key()}, {"RENAMENX", key(), "new"}, {"DEL", key()},
		{"EXPIRE", key(), "100"}, {"PERSIST", key()}, {"HSET", key(), field(), "v", field(), "w"}, {"HSET", key(), "long", "short"},
		{"HSET", key(), field(), strings.Repeat("y", 10000)}, {"HDEL", key(), field(), field(), "long"}, {"HINCRBY", key(), "n", "1"},
		{"APPEND", key(), "tail"}, {"SETRANGE", key(), "5", "middle"}, {"SET", key(), "short"}, {"GETDEL", key()}, {"EXPIRE", key(), "0"},
		{"HSET", key(), field(), "1"}, {"HINCRBYFLOAT", key(), field(), "1.5"},
		{"HEXPIRE", key(), "100", "FIELDS", "3", field(), field(), "long"}, {"HPERSIST", key(), "FIELDS", "2", field(), field()},
		{"HGETEX", key(), "EXAT", "1", "FIELDS", "1", field()}, {"HSETEX", key(), "EX", "50", "FIELDS", "2", field(), "v", field(), "w"},
	}
	if rnd.IntN(30) == 0 {
		return []string{[]string{"FLUSHALL", "FLUSHDB"}[rnd.IntN(2)]}
	}
	return all[rnd.IntN(len(all))]
}

// fillZSets creates sorted sets, some of them large.
func fillZSets(l *machinetest.Log, rnd *rand.Rand) {
	for i := range 10 {
		words := []string{"ZADD", fmt.Sprintf("z%d", i), "7", strings.Repeat("x", 20000)}
		for f := range []int{3, 600, 3000}[i%3] {
			words = append(words, strconv.Itoa(rnd.IntN(1000)), strconv.Itoa(f))
		}
		l.DB = i % 2
		l.Ask(words...)
	}
}

// changeOfZSet is changeOfLarge for sorted sets.
func changeOfZSet(rnd *rand.Rand) []string {
	key := func() string { return fmt.Sprintf("z%d", rnd.IntN(10)) }
	number := func() string { return strconv.Itoa(rnd.IntN(3500)) }
	from := rnd.IntN(1000)
	low, high := strconv.Itoa(from), strconv.Itoa(from+rnd.IntN(60))
	all := [][]string{
		{"ZADD", key(), number(), number(), number(), "x" + number()}, {"ZADD", key(), "GT", number(), number()},
		{"ZADD", key(), "5", strings.Repeat("y", 10000)}, {"ZINCRBY", key(), "-1.5", number()}, {"ZREM", key(), number(), number()},
		{"ZPOPMIN", key(), "3"}, {"ZPOPMAX", key()}, {"ZREMRANGEBYSCORE", key(), low, high}, {"ZREMRANGEBYRANK", key(), low, high},
		{"ZRANGESTORE", key(), key(), low, high}, {"ZUNIONSTORE", key(), "2", key(), key()}, {"ZDIFFSTORE", key(), "2", key(), key()},
		{"ZADD", key(), "1", strings.Repeat("x", 20000)}, {"ZADD", key(), low, number(), high, number()},
	}
	return all[rnd.IntN(len(all))]
}

// changeOfListOrSet is changeOfLarge for lists and sets.
func changeOfListOrSet(rnd *rand.Rand) []string {
	list := func() string { return fmt.Sprintf("l%d", rnd.IntN(10)) }
	set := func() string { return fmt.Sprintf("t%d", rnd.IntN(10)) }
	number := func() string { return strconv.Itoa(rnd.IntN(3500)) }
	all := [][]string{
		{"LPUSH", list(), "a", "b"}, {"RPUSH", list(), "c", strings.Repeat("y", 10000)}, {"LPOP", list(), "3"}, {"RPOP", list()},
		{"LSET", list(), number(), "changed"}, {"LSET", list(), "-1", strings.Repeat("z", 9000)}, {"LINSERT", list(), "AFTER", "changed", "x"},
		{"LINSERT", list(), "BEFORE", "a", strings.Repeat("w", 5000)}, {"LREM", list(), "-2", "a"}, {"LREM", list(), "0", "x"},
		{"LTRIM", list(), "2", "-3"}, {"LTRIM", list(), number(), number()}, {"LMOVE", list(), list(), "LEFT", "RIGHT"},
		{"LMOVE", list(), list(), "RIGHT", "LEFT"}, {"SADD", set(), number(), "x"}, {"SREM", set(), number(), number()},
		{"SPOP", set()}, {"SPOP", set(), number()}, {"SMOVE", set(), set(), number()}, {"SUNIONSTORE", set(), set(), set()},
		{"SDIFFSTORE", set(), set(), set()}, {"SINTERSTORE", set(), set(), set()},
	}
	return all[rnd.IntN(len(all))]
}

// TestRestoreDuringView restores another snapshot while there is a view. The view must keep its data, and the
// number of changes must start again.
func TestRestoreDuringView(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	fillHashes(l, rand.New(rand.NewPCG(1, 9)))
	other := machinetest.NewLog(t)
	other.Ask("SET", "key", "value")
	l.DB = 0
	want, changes := l.M.DebugDigest(), l.M.Stats().Changes
	write := l.BeginSnapshot()
	if err := l.M.Restore(bytes.NewReader(other.Image())); err != nil {
		t.Fatal(err)
	}
	l.Ask("SET", "one", "change")
	before := fsm.New()
	if err := before.Restore(bytes.NewReader(write())); err != nil || before.DebugDigest() != want {
		t.Errorf("the view does not contain the previous data; error %v", err)
	}
	if n := l.M.Stats().Changes; n != 1 {
		t.Errorf("got %d changes since the restore, want 1; before it there were %d", n, changes)
	}
	l.Check()
	if l.Ask("GET", "key") != "\"value\"\n" {
		t.Error("the restored key is missing")
	}
}

// TestRenameDuringView renames large values and then changes them. The view must keep them as they were.
func TestRenameDuringView(t *testing.T) {
	t.Parallel()
	l, rnd := machinetest.NewLog(t), rand.New(rand.NewPCG(1, 10))
	fillHashes(l, rnd)
	fillListsAndSets(l, rnd)
	fillZSets(l, rnd)
	l.DB = 0
	l.Ask("HSET", "plain", "1", strings.Repeat("x", 100))
	want, write := l.Image(), l.BeginSnapshot()
	for key, remove := range map[string]string{"h2": "HDEL", "plain": "HDEL", "l2": "LPOP", "t2": "SREM", "z2": "ZREM"} {
		l.Ask("RENAME", key, "renamed")
		before := l.M.DebugDigestValue(0, []byte("renamed"))
		if got := l.Ask(remove, "renamed", "1"); l.M.DebugDigestValue(0, []byte("renamed")) == before {
			t.Errorf("%s has not changed the value of %s: %s", remove, key, got)
		}
	}
	if !bytes.Equal(write(), want) {
		t.Error("the view contains changes that were made after it was taken")
	}
	l.Check()
}
