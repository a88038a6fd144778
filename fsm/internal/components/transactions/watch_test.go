package transactions_test

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/components/transactions"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/internal/state"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/watch"
)

// watchesPerEntry is the maximum number of watched keys that an entry compares.
const watchesPerEntry = 5_000_000

// exec applies a transaction that sets a key, and reports whether it was executed. watched contains the watched
// keys, as vouch returns them.
func exec(l *machinetest.Log, watched []byte) bool {
	l.T.Helper()
	return machinetest.Replies(l, [][]byte{fsm.Transaction(nil, watched, [][]byte{l.ItemOf("SET", "done", "1")})}) == "*1\n  +OK\n"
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
		l := machinetest.NewLog(t)
		for _, line := range c.before {
			l.RunLine(line)
		}
		watched := l.Vouch("k", "unrelated")
		for _, line := range c.between {
			l.RunLine(line)
		}
		if done := exec(l, watched); done == c.fails {
			t.Errorf("%q, WATCH, %q: the transaction was executed: %v", c.before, c.between, done)
		}
	}
}

// TestWatchExpiredKey watches a key that has expired, but is not removed yet. Its removal must not abort the
// transaction, but a new value must.
func TestWatchExpiredKey(t *testing.T) {
	t.Parallel()
	for _, between := range []string{"", "DEL k", "FLUSHALL", "SET k 1"} {
		l := machinetest.NewLog(t)
		full := [][]byte{}
		for i := range machinetest.ExpirePerEntry + 1 { // one more than an entry removes, so that one key is left
			full = append(full, l.ItemOf("SET", fmt.Sprint("k", i), "v", "PX", "10"))
		}
		l.Apply(nil, full...)
		l.Stamp += 10
		l.Apply(nil)
		left := ""
		for i := range machinetest.ExpirePerEntry + 1 {
			if _, found := l.State().Databases[0].Find(fmt.Append(nil, "k", i)); found {
				left = fmt.Sprint("k", i)
			}
		}
		watched := l.Vouch(left)
		var w watch.Watcher
		l.M.Watch(&w, 0, machinetest.Args([]string{left}))
		if between != "" {
			l.RunLine(string(bytes.Replace([]byte(between), []byte("k"), []byte(left), 1)))
		}
		fails := between == "SET k 1"
		if l.M.Marked(&w) != fails || exec(l, watched) == fails {
			t.Errorf("%q: Marked returned %v, or the transaction had the wrong result", between, l.M.Marked(&w))
		}
	}
}

// TestWatchTooOld checks that a transaction is aborted if there were too many changes since its keys were watched.
// The machine keeps only the last watch.Capacity changes, so it cannot know whether these keys have changed.
func TestWatchTooOld(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	watched := l.Vouch("k")
	var items [][]byte
	for range watch.Capacity {
		items = append(items, l.ItemOf("SET", "other", "1"))
	}
	l.Apply(nil, items...)
	if !exec(l, watched) {
		t.Fatal("the transaction was aborted, although all changes since WATCH are known")
	}
	now := l.Vouch("k")
	if exec(l, watched) {
		t.Fatal("the transaction was executed, although not all changes since WATCH are known")
	}
	l.Restart()
	if !exec(l, now) || exec(l, watched) {
		t.Fatal("a restored machine makes other decisions")
	}
	if n := state.Of[watch.Changes](l.State()).Len(); n != watch.Capacity {
		t.Fatalf("got %d changes, want %d", n, watch.Capacity)
	}
	var restored watch.Changes
	if err := restored.Read(state.Of[watch.Changes](l.State()).Append(nil)); err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(restored.Append(nil), state.Of[watch.Changes](l.State()).Append(nil)) {
		t.Fatal("the changes differ after encoding and decoding them")
	}
}

// TestWatchAcrossARestore checks which clients are marked when their node restores a snapshot: only those with a
// watched key that has changed.
func TestWatchAcrossARestore(t *testing.T) {
	t.Parallel()
	leader, node := machinetest.NewLog(t), machinetest.NewLog(t)
	leader.Ask("SET", "a", "1")
	leader.Ask("SET", "b", "1")
	if err := node.M.Restore(bytes.NewReader(leader.Image())); err != nil {
		t.Fatal(err)
	}
	var a, b, both, none watch.Watcher
	node.M.Watch(&a, 0, machinetest.Args([]string{"a"}))
	node.M.Watch(&b, 0, machinetest.Args([]string{"b"}))
	node.M.Watch(&both, 0, machinetest.Args([]string{"b", "a"}))
	leader.Ask("SET", "a", "2")
	leader.Ask("SET", "c", "2")
	if err := node.M.Restore(bytes.NewReader(leader.Image())); err != nil {
		t.Fatal(err)
	}
	if !node.M.Marked(&a) || node.M.Marked(&b) || !node.M.Marked(&both) || node.M.Marked(&none) {
		t.Errorf("Marked: got %v %v %v %v, want true false true false", node.M.Marked(&a), node.M.Marked(&b), node.M.Marked(&both),
			node.M.Marked(&none))
	}
	if _, same := node.M.Vouch(&a); same {
		t.Error("Vouch: got true for a key that has changed")
	}
	node.M.Unwatch(&a)
	node.M.Unwatch(&b)
	node.M.Unwatch(&both)
	if transactions.Of(node.Core()).Watchers().Any() {
		t.Error("there are still watched keys after Unwatch")
	}
}

// TestConsistentReads checks that Consistent runs reads, and runs none after a watched key has changed.
func TestConsistentReads(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	var w watch.Watcher
	l.M.Watch(&w, 0, machinetest.Args([]string{"k"}))
	get, _ := l.Commands().Lookup(machinetest.Args([]string{"GET", "k"}))
	read := func() string {
		var out reply.Recorder
		if !l.M.Consistent(&w, 0, 1, []fsm.Call{{Spec: get, Args: machinetest.Args([]string{"GET", "k"}), Out: &out}}) {
			return "changed"
		}
		return out.String()
	}
	if got := read(); got != "_\n" {
		t.Errorf("got %s, want a null", got)
	}
	l.Ask("SET", "k", "1")
	if got := read(); got != "changed" {
		t.Errorf("after a change: got %s", got)
	}
}

// TestManyWatchedKeys swaps databases so often that comparing all watched keys each time would take too long. The
// machine then treats them as changed.
func TestManyWatchedKeys(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	var w watch.Watcher
	keys := make([][]byte, 1000)
	for i := range keys {
		keys[i] = fmt.Append(nil, i)
	}
	l.M.Watch(&w, l.DB, keys)
	swaps := func(n int) {
		l.Apply(nil, slices.Repeat([][]byte{l.ItemOf("SWAPDB", "0", "1")}, n)...)
	}
	swaps(100)
	if l.M.Marked(&w) {
		t.Error("keys that do not exist were treated as changed")
	}
	swaps(watchesPerEntry/len(keys)/2 + 1)
	if !l.M.Marked(&w) {
		t.Error("an entry compared more watched keys than the limit allows")
	}
}

// TestManyWatchedKeysExpire removes expired keys while a client watches very many of them. The time for an entry
// must not depend on the number of watched keys. Searching all keys of the client for each removed one would stop
// this node for seconds.
func TestManyWatchedKeysExpire(t *testing.T) {
	if machinetest.RaceDetector || machinetest.Poisoned {
		t.Skip("measures time")
	}
	const entries = 20
	l := machinetest.NewLog(t)
	keys := make([][]byte, (entries+1)*machinetest.ExpirePerEntry)
	items := make([][]byte, len(keys))
	for i := range keys {
		keys[i] = fmt.Append(nil, i)
		items[i] = l.ItemOf("SET", string(keys[i]), "v", "PX", "10")
	}
	l.Apply(nil, items...)
	l.Stamp += 10
	l.Apply(nil)
	var w watch.Watcher
	l.M.Watch(&w, 0, keys)
	if took := machinetest.MinCPUTime(entries/2, func() { l.Apply(nil) }); took > 4_000_000 { // searching takes five times as long
		t.Errorf("an entry that removes %[2]d keys took %[1]d ns, want at most 4,000,000", took, machinetest.ExpirePerEntry)
	}
	if l.M.Marked(&w) {
		t.Error("the removal of a key that had expired counts as a change")
	}
}

// TestWatchedKeysCount checks that the watched keys of a transaction count as work, because every node compares
// them.
func TestWatchedKeysCount(t *testing.T) {
	t.Parallel()
	const keys = 1000
	l := machinetest.NewLog(t)
	l.Apply(nil, fsm.SetLevel(fsm.NewestLevel))
	var names []string
	for i := range keys {
		names = append(names, fmt.Sprint("key:", i))
	}
	work := func(watched []byte) int64 {
		if !exec(l, watched) {
			t.Fatal("the transaction was aborted")
		}
		return l.Work()
	}
	if without, with := work(nil), work(l.Vouch(names...)); with < without+keys*call.WorkFind {
		t.Errorf("got %d units of work without watched keys, and %d with %d of them", without, with, keys)
	}
}
