package fsm

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/watch"
)

// exec applies a transaction that sets a key, and reports whether it was executed. watched contains the watched
// keys, as vouch returns them.
func (l *testLog) exec(watched []byte) bool {
	l.t.Helper()
	return replies(l, [][]byte{Transaction(nil, watched, [][]byte{l.itemOf("SET", "done", "1")})}) == "*1\n  +OK\n"
}

// vouch watches keys in their present state, and returns them in the form that a transaction needs. They are no
// longer watched on this machine after it.
func (l *testLog) vouch(keys ...string) []byte {
	l.t.Helper()
	var w watch.Watcher
	l.m.Watch(&w, l.db, bytesOf(keys))
	defer l.m.Unwatch(&w)
	watched, same := l.m.Vouch(&w)
	if !same {
		l.t.Fatal("a key has changed although no command has run")
	}
	return watched
}

// TestWatchGap changes watched keys between Vouch and the entry of the transaction. This can happen if another
// node becomes the leader meanwhile. All nodes must then decide in the same way whether the transaction is
// aborted.
func TestWatchGap(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		before, between []string
		fails           bool
	}{
		{nil, nil, false},
		{nil, []string{"SET other 1"}, false},
		{nil, []string{"SET k 1"}, true},
		{nil, []string{"SET k 1", "DEL k"}, true},
		{[]string{"SET k 1"}, []string{"DEL k"}, true},
		{[]string{"SET k 1"}, []string{"GETEX k"}, false},
		{[]string{"SET k 1"}, []string{"FLUSHDB"}, true},
		{[]string{"SET other 1"}, []string{"FLUSHALL"}, false},
		{[]string{"SET other 1"}, []string{"SWAPDB 0 1"}, true},
		{nil, []string{"SWAPDB 1 2"}, false},
		{[]string{"SET k 1 PX 100"}, []string{"wait"}, true},
		{[]string{"SET k 1 PX 100"}, []string{"SET other 1"}, false},
		{nil, []string{"COPY other k"}, false},
	} {
		l := newLog(t)
		for _, line := range c.before {
			l.line(line)
		}
		watched := l.vouch("k", "unrelated")
		for _, line := range c.between {
			l.line(line)
		}
		if done := l.exec(watched); done == c.fails {
			t.Errorf("%q, WATCH, %q: the transaction was executed: %v", c.before, c.between, done)
		}
	}
}

// line runs a command, or lets 100 ms pass for the line "wait".
func (l *testLog) line(line string) {
	if line == "wait" {
		l.stamp += 100
		return
	}
	l.ask(commandWords(line)...)
}

// TestWatchExpiredKey watches a key that has expired, but is not removed yet. Its removal must not abort the
// transaction, but a new value must.
func TestWatchExpiredKey(t *testing.T) {
	t.Parallel()
	for _, between := range []string{"", "DEL k", "FLUSHALL", "SET k 1"} {
		l := newLog(t)
		full := [][]byte{}
		for i := range expirePerEntry + 1 { // one more than an entry removes, so that one key is left
			full = append(full, l.itemOf("SET", fmt.Sprint("k", i), "v", "PX", "10"))
		}
		l.apply(nil, full...)
		l.stamp += 10
		l.apply(nil)
		left := ""
		for i := range expirePerEntry + 1 {
			if _, found := l.m.state.Databases[0].Find(fmt.Append(nil, "k", i)); found {
				left = fmt.Sprint("k", i)
			}
		}
		watched := l.vouch(left)
		var w watch.Watcher
		l.m.Watch(&w, 0, bytesOf([]string{left}))
		if between != "" {
			l.line(string(bytes.Replace([]byte(between), []byte("k"), []byte(left), 1)))
		}
		fails := between == "SET k 1"
		if l.m.Marked(&w) != fails || l.exec(watched) == fails {
			t.Errorf("%q: Marked returned %v, or the transaction had the wrong result", between, l.m.Marked(&w))
		}
	}
}

// TestWatchTooOld checks that a transaction is aborted if there were too many changes since its keys were watched.
// The machine keeps only the last watch.Capacity changes, so it cannot know whether these keys have changed.
func TestWatchTooOld(t *testing.T) {
	t.Parallel()
	l := newLog(t)
	watched := l.vouch("k")
	var items [][]byte
	for range watch.Capacity {
		items = append(items, l.itemOf("SET", "other", "1"))
	}
	l.apply(nil, items...)
	if !l.exec(watched) {
		t.Fatal("the transaction was aborted, although all changes since WATCH are known")
	}
	now := l.vouch("k")
	if l.exec(watched) {
		t.Fatal("the transaction was executed, although not all changes since WATCH are known")
	}
	l.restart()
	if !l.exec(now) || l.exec(watched) {
		t.Fatal("a restored machine makes other decisions")
	}
	if n := l.m.state.recent.Len(); n != watch.Capacity {
		t.Fatalf("got %d changes, want %d", n, watch.Capacity)
	}
	var restored watch.Changes
	if err := restored.Read(l.m.state.recent.Append(nil)); err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(restored.Append(nil), l.m.state.recent.Append(nil)) {
		t.Fatal("the changes differ after encoding and decoding them")
	}
}

// TestWatchAcrossARestore checks which clients are marked when their node restores a snapshot: only those with a
// watched key that has changed.
func TestWatchAcrossARestore(t *testing.T) {
	t.Parallel()
	leader, node := newLog(t), newLog(t)
	leader.ask("SET", "a", "1")
	leader.ask("SET", "b", "1")
	if err := node.m.Restore(bytes.NewReader(leader.image())); err != nil {
		t.Fatal(err)
	}
	var a, b, both, none watch.Watcher
	node.m.Watch(&a, 0, bytesOf([]string{"a"}))
	node.m.Watch(&b, 0, bytesOf([]string{"b"}))
	node.m.Watch(&both, 0, bytesOf([]string{"b", "a"}))
	leader.ask("SET", "a", "2")
	leader.ask("SET", "c", "2")
	if err := node.m.Restore(bytes.NewReader(leader.image())); err != nil {
		t.Fatal(err)
	}
	if !node.m.Marked(&a) || node.m.Marked(&b) || !node.m.Marked(&both) || node.m.Marked(&none) {
		t.Errorf("Marked: got %v %v %v %v, want true false true false", node.m.Marked(&a), node.m.Marked(&b), node.m.Marked(&both), node.m.Marked(&none))
	}
	if _, same := node.m.Vouch(&a); same {
		t.Error("Vouch: got true for a key that has changed")
	}
	node.m.Unwatch(&a)
	node.m.Unwatch(&b)
	node.m.Unwatch(&both)
	if node.m.watchers.Any() {
		t.Error("there are still watched keys after Unwatch")
	}
}

// TestConsistentReads checks that Consistent runs reads, and runs none after a watched key has changed.
func TestConsistentReads(t *testing.T) {
	t.Parallel()
	l := newLog(t)
	var w watch.Watcher
	l.m.Watch(&w, 0, bytesOf([]string{"k"}))
	get, _ := l.m.table.Lookup(bytesOf([]string{"GET", "k"}))
	read := func() string {
		var out reply.Recorder
		if !l.m.Consistent(&w, 0, 1, []Call{{Spec: get, Args: bytesOf([]string{"GET", "k"}), Out: &out}}) {
			return "changed"
		}
		return out.String()
	}
	if got := read(); got != "_\n" {
		t.Errorf("got %s, want a null", got)
	}
	l.ask("SET", "k", "1")
	if got := read(); got != "changed" {
		t.Errorf("after a change: got %s", got)
	}
}

// TestManyWatchedKeys swaps databases so often that comparing all watched keys each time would take too long. The
// machine then treats them as changed.
func TestManyWatchedKeys(t *testing.T) {
	t.Parallel()
	l := newLog(t)
	var w watch.Watcher
	keys := make([][]byte, 1000)
	for i := range keys {
		keys[i] = fmt.Append(nil, i)
	}
	l.m.Watch(&w, l.db, keys)
	swaps := func(n int) {
		l.apply(nil, slices.Repeat([][]byte{l.itemOf("SWAPDB", "0", "1")}, n)...)
	}
	swaps(100)
	if l.m.Marked(&w) {
		t.Error("keys that do not exist were treated as changed")
	}
	swaps(watchesPerEntry/len(keys)/2 + 1)
	if !l.m.Marked(&w) {
		t.Error("an entry compared more watched keys than the limit allows")
	}
}

// TestManyWatchedKeysExpire removes expired keys while a client watches very many of them. The time for an entry
// must not depend on the number of watched keys. Searching all keys of the client for each removed one would stop
// this node for seconds.
func TestManyWatchedKeysExpire(t *testing.T) {
	if raceDetector || poisoned {
		t.Skip("measures time")
	}
	const entries = 20
	l := newLog(t)
	keys := make([][]byte, (entries+1)*expirePerEntry)
	items := make([][]byte, len(keys))
	for i := range keys {
		keys[i] = fmt.Append(nil, i)
		items[i] = l.itemOf("SET", string(keys[i]), "v", "PX", "10")
	}
	l.apply(nil, items...)
	l.stamp += 10
	l.apply(nil)
	var w watch.Watcher
	l.m.Watch(&w, 0, keys)
	if took := leastTime(entries/2, func() { l.apply(nil) }); took > 4_000_000 { // searching takes five times as long
		t.Errorf("an entry that removes %[2]d keys took %[1]d ns, want at most 4,000,000", took, expirePerEntry)
	}
	if l.m.Marked(&w) {
		t.Error("the removal of a key that had expired counts as a change")
	}
}

// TestWatchedKeysCount checks that the watched keys of a transaction count as work, because every node compares
// them.
func TestWatchedKeysCount(t *testing.T) {
	t.Parallel()
	const keys = 1000
	l := newLog(t)
	l.apply(nil, SetLevel(NewestLevel))
	var names []string
	for i := range keys {
		names = append(names, fmt.Sprint("key:", i))
	}
	work := func(watched []byte) int64 {
		if !l.exec(watched) {
			t.Fatal("the transaction was aborted")
		}
		return l.m.worked
	}
	if without, with := work(nil), work(l.vouch(names...)); with < without+keys*call.WorkFind {
		t.Errorf("got %d units of work without watched keys, and %d with %d of them", without, with, keys)
	}
}
