package fsm_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/internal/state"
	"github.com/redraftdb/redraft/fsm/watch"
)

// TestLongKeyIsHashedOnce runs commands that make several changes under one key. The key must be hashed only a few
// times, and not for each change. Otherwise a million members under a key of 15 MB would stop all nodes for
// minutes. Below the feature level that introduced this, each change must still be recorded for WATCH, as in
// earlier versions.
func TestLongKeyIsHashedOnce(t *testing.T) {
	t.Parallel()
	for level := uint64(0); level <= fsm.NewestLevel; level++ {
		l := machinetest.NewLog(t)
		l.Apply(nil, fsm.SetLevel(level))
		for _, c := range []struct {
			changes int
			words   []string
		}{
			{3, []string{"ZADD", "z", "1", "a", "2", "b", "3", "c"}},
			{2, []string{"ZREM", "z", "a", "b", "x"}},
			{4, []string{"ZADD", "z", "1", "a", "2", "b", "4", "c", "5", "d"}},
			{4, []string{"ZPOPMIN", "z", "9"}},
			{3, []string{"HSET", "h", "a", "1", "b", "2", "c", "3"}},
			{2, []string{"HDEL", "h", "a", "b", "x"}},
			{4, []string{"PFADD", "p", "a", "b", "c"}}, // the key is new, which counts too
			{3, []string{"BITFIELD", "b", "SET", "u8", "0", "1", "SET", "u8", "8", "1", "SET", "u8", "16", "1"}},
			{3, []string{"GEOADD", "g", "1", "1", "a", "2", "2", "b", "3", "3", "c"}},
			{3, []string{"GEOSEARCHSTORE", "d", "g", "FROMLONLAT", "2", "2", "BYRADIUS", "9999", "km"}},
		} {
			tracker := &machinetest.RecordingTracker{Keys: map[string]bool{}}
			l.M.Track(tracker)
			before, remembered := l.M.Stats().Changes, state.Of[watch.Changes](l.State()).Len()
			l.Ask(c.words...)
			if n := len(tracker.Lines) - 1; n > 2 { // the last line is the end of the entry
				t.Errorf("level %d: %q called the Tracker for %d changes of its key", level, c.words, n)
			}
			if n := l.M.Stats().Changes - before; n != uint64(c.changes) {
				t.Errorf("level %d: %q: counted %d changes, want %d", level, c.words, n, c.changes)
			}
			if n := state.Of[watch.Changes](l.State()).Len() - remembered; level < call.LevelAllWork && n != c.changes {
				t.Errorf("level %d: %q: recorded %d changes, want %d", level, c.words, n, c.changes)
			}
		}
	}
}

// units applies a command and returns the units of work that it counted.
func units(l *machinetest.Log, words ...string) int64 {
	l.Apply(nil, l.ItemOf(words...))
	return l.Work()
}

// TestSortCountsBytes runs SORT with long texts or long patterns. Each element of the list reads, stores or hashes
// all of the text, which must count as work. Otherwise a list of a million elements and a text of 512 MB would
// stop all nodes for weeks.
func TestSortCountsBytes(t *testing.T) {
	t.Parallel()
	const elements, size = 50, 64 << 10
	const copied = elements * size / call.BytesPerUnit
	long := strings.Repeat("1", size)
	for _, c := range []struct {
		what  string
		least int64
		words []string
	}{
		{"numbers of many digits", elements * size / call.DigitsPerUnit, []string{"SORT", "l", "BY", "w*"}},
		{"a long pattern of BY", copied, []string{"SORT", "l", "BY", long + "*"}},
		{"a long pattern of GET", copied, []string{"SORT", "l", "GET", long + "*"}},
		{"a long field", copied, []string{"SORT", "l", "GET", "h*->" + long}},
		{"a long listpack", copied, []string{"SORT", "l", "GET", "h*->other"}},
		{"a long text to store", 8 * copied, []string{"SORT", "l", "GET", "w*", "STORE", "d"}},
	} {
		for level := uint64(call.LevelBoundedWork); level <= fsm.NewestLevel; level++ {
			l := machinetest.NewLog(t)
			l.Apply(nil, fsm.SetLevel(level), fsm.SetParameters(fsm.Setting{Name: "hash-max-listpack-value", Value: fmt.Sprint(size)}))
			l.Ask(append([]string{"RPUSH", "l"}, slices.Repeat([]string{"1"}, elements)...)...)
			l.Ask("SET", "w1", long)
			l.Ask("HSET", "h1", "f", long)
			counted := units(l, c.words...)
			if all := counted >= c.least; all != (level >= call.LevelAllWork) {
				t.Errorf("level %d, %s: counted %d units of work; its full work is %d", level, c.what, counted, c.least)
			}
		}
	}
}

// TestBitfieldCountsItsKey runs BITFIELD with many operations on a long key. Each operation searches the key,
// which must count as work.
func TestBitfieldCountsItsKey(t *testing.T) {
	t.Parallel()
	const operations, size = 50, 64 << 10
	words := []string{"BITFIELD", strings.Repeat("k", size)}
	for range operations {
		words = append(words, "SET", "u8", "0", "1")
	}
	for level := uint64(call.LevelBoundedWork); level <= fsm.NewestLevel; level++ {
		l := machinetest.NewLog(t)
		l.Apply(nil, fsm.SetLevel(level))
		if n := units(l, words...); (n > operations*size/call.BytesPerUnit) != (level >= call.LevelAllWork) {
			t.Errorf("level %d: counted %d units of work", level, n)
		}
	}
}
