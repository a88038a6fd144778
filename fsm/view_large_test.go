package fsm

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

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
		l, plain := newLog(t), newLog(t)
		for _, l := range []*testLog{l, plain} {
			r := rand.New(rand.NewPCG(seed, uint64(round)))
			fillHashes(l, r)
			fillListsAndSets(l, r)
			fillZSets(l, r)
		}
		want := l.image()
		write, release, err := l.m.Snapshot()
		if err != nil {
			t.Fatal(err)
		}
		out := &pausingWriter{next: make(chan struct{})}
		done := make(chan error, 1)
		go func() { done <- write(out) }()
		for ended := false; !ended; {
			db, line := rnd.IntN(2), changeOfLarge(rnd)
			l.db, plain.db = db, db
			if a, b := l.ask(line...), plain.ask(line...); a != b {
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
		compare(t, l, plain)
		l.check()
		l.apply(nil)
		if again := l.view()(); bytes.Equal(again, want) {
			t.Fatal("the commands have not changed anything")
		}
	}
}

// fillHashes creates hashes and strings. Some hashes are so large that a view writes them in several parts.
func fillHashes(l *testLog, rnd *rand.Rand) {
	for i := range 10 {
		words := []string{"HSET", fmt.Sprintf("h%d", i)}
		for f := range []int{3, 600, 3000}[i%3] {
			words = append(words, strconv.Itoa(f), string(randomBytes(rnd, rnd.IntN(60))))
		}
		l.db = i % 2
		l.ask(append(words, "long", strings.Repeat("x", 20000))...)
		if i%2 == 0 {
			l.ask("HEXPIRE", words[1], "1000", "FIELDS", "4", words[2], words[4], words[6], "long")
		}
		l.ask("SET", fmt.Sprintf("s%d", i), string(randomBytes(rnd, 30000)))
	}
}

// fillListsAndSets creates lists and sets, some of them large.
func fillListsAndSets(l *testLog, rnd *rand.Rand) {
	for i := range 10 {
		list, set := []string{"RPUSH", fmt.Sprintf("l%d", i)}, []string{"SADD", fmt.Sprintf("t%d", i)}
		for f := range []int{3, 600, 3000}[i%3] {
			list = append(list, string(randomBytes(rnd, rnd.IntN(60))))
			set = append(set, strconv.Itoa(f))
		}
		l.db = i % 2
		l.ask(append(list, strings.Repeat("x", 20000))...)
		l.ask(set...)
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
func fillZSets(l *testLog, rnd *rand.Rand) {
	for i := range 10 {
		words := []string{"ZADD", fmt.Sprintf("z%d", i), "7", strings.Repeat("x", 20000)}
		for f := range []int{3, 600, 3000}[i%3] {
			words = append(words, strconv.Itoa(rnd.IntN(1000)), strconv.Itoa(f))
		}
		l.db = i % 2
		l.ask(words...)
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
	l := newLog(t)
	fillHashes(l, rand.New(rand.NewPCG(1, 9)))
	other := newLog(t)
	other.ask("SET", "key", "value")
	l.db = 0
	want, changes := l.m.DebugDigest(), l.m.Stats().Changes
	write := l.view()
	if err := l.m.Restore(bytes.NewReader(other.image())); err != nil {
		t.Fatal(err)
	}
	l.ask("SET", "one", "change")
	before := New()
	if err := before.Restore(bytes.NewReader(write())); err != nil || before.DebugDigest() != want {
		t.Errorf("the view does not contain the previous data; error %v", err)
	}
	if n := l.m.Stats().Changes; n != 1 {
		t.Errorf("got %d changes since the restore, want 1; before it there were %d", n, changes)
	}
	l.check()
	if l.ask("GET", "key") != "\"value\"\n" {
		t.Error("the restored key is missing")
	}
}

// TestRenameDuringView renames large values and then changes them. The view must keep them as they were.
func TestRenameDuringView(t *testing.T) {
	t.Parallel()
	l, rnd := newLog(t), rand.New(rand.NewPCG(1, 10))
	fillHashes(l, rnd)
	fillListsAndSets(l, rnd)
	fillZSets(l, rnd)
	l.db = 0
	l.ask("HSET", "plain", "1", strings.Repeat("x", 100))
	want, write := l.image(), l.view()
	for key, remove := range map[string]string{"h2": "HDEL", "plain": "HDEL", "l2": "LPOP", "t2": "SREM", "z2": "ZREM"} {
		l.ask("RENAME", key, "renamed")
		before := l.m.DebugDigestValue(0, []byte("renamed"))
		if got := l.ask(remove, "renamed", "1"); l.m.DebugDigestValue(0, []byte("renamed")) == before {
			t.Errorf("%s has not changed the value of %s: %s", remove, key, got)
		}
	}
	if !bytes.Equal(write(), want) {
		t.Error("the view contains changes that were made after it was taken")
	}
	l.check()
}
