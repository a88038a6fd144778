package feed_test

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/changefeed"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/logitem"
)

func newFeedLog(t *testing.T, settings ...fsm.Setting) *machinetest.FeedLog {
	return newFeedLogAt(t, fsm.NewestLevel, settings...)
}

func newFeedLogAt(t *testing.T, level uint64, settings ...fsm.Setting) *machinetest.FeedLog {
	l := &machinetest.FeedLog{Log: machinetest.NewLog(t)}
	fsm.ChangeFeedOf(l.M).SetSink(l)
	l.Apply(nil, fsm.SetLevel(level), fsm.SetParameters(append([]fsm.Setting{{Name: "changes-keep-bytes", Value: "1gb"}}, settings...)...))
	return l
}

// TestFeedFormat holds the changes of commands. All nodes must record the same, so a line changes only with a feature level.
func TestFeedFormat(t *testing.T) {
	t.Parallel()
	l := newFeedLog(t)
	l.ExpectOutput(l.Text, `
		SET s 1; SET s 2 NX; DEL none; PUBLISH c m → SET s 1
		SET s 3 EX 10; INCR s → SET s 3, PEXPIREAT s 1700000010000; INCR s
		EXPIRE s 5 → PEXPIREAT s 1700000005000
		EXPIRE s 6 → SET s 4, PEXPIREAT s 1700000006000
		PERSIST s; EXPIRE s 1; +1000 → SET s 4; PEXPIREAT s 1700000001000; expire DEL s
		MSET a 1 b 2; DEL a none b → SET a 1 & SET b 2; DEL a & DEL b
		RPUSH l a b c; BLPOP none l 0 → RPUSH l a b c; LPOP l
		LMOVE l m LEFT RIGHT; LMOVE l m LEFT RIGHT → LPOP l & RPUSH m b; DEL l & RPUSH m c
		RENAME m l → DEL m & DEL l, RPUSH l b c
		MOVE l 1 → DEL l & db1 DEL l, RPUSH l b c
		SADD e 1 2; SMOVE e f 1; SUNIONSTORE g e f; SPOP e → SADD e 1 2; SREM e 1 & SADD f 1; DEL g, SADD g 1 2; DEL e
		ZADD z 0.1 a -inf b; COPY z y → ZADD z 0.1 a -inf b; DEL y, ZADD y -inf b 0.1 a
		HSET h f 1 g 2; HEXPIRE h 1 FIELDS 1 f → HSET h f 1 g 2; HSET h f 1, HPEXPIREAT h 1700000002000 FIELDS 1 f
		COPY h i → DEL i, HSET i f 1 g 2, HPEXPIREAT i 1700000002000 FIELDS 1 f
		DEL i; +1000 → DEL i; expire HDEL h f
		XADD x * f v; RENAME x w → XADD x 1700000002000-0 f v; DEL x & DEL w, RESTORE w 0
		JSON.SET j $ {"a":1}; JSON.NUMINCRBY j $.a 2; COPY j k → JSON.SET j $ {"a":1}; JSON.NUMINCRBY j $.a 2; DEL k, JSON.SET k $ {"a":3}
		EVAL redis.call('incr','a')redis.call('incr','b') 0 → INCR a & INCR b
		SWAPDB 1 2; SWAPDB 1 1; SWAPDB 3 4; FLUSHALL → swap db1 SWAPDB 1 2; flush FLUSHDB & flush db2 FLUSHDB`)
}

// A late consumer may have lost a hash with its last field, and would create it again without the deadline of the key.
func TestFeedRepeatsTheDeadlineOfAHashWithExpiringFields(t *testing.T) {
	t.Parallel()
	l := newFeedLog(t)
	l.ExpectOutput(l.Text, `
		HSET h a 1; EXPIRE h 9; HSET h a 2 → HSET h a 1; PEXPIREAT h 1700000009000; HSET h a 2
		HEXPIRE h 1 FIELDS 1 a → HSET h a 2, HPEXPIREAT h 1700000001000 FIELDS 1 a
		HSET h b 1 → HSET h b 1, PEXPIREAT h 1700000009000
		EXPIRE h 8 → PEXPIREAT h 1700000008000
		HSET h a 3; HSET h a 4 → HSET h a 3, PEXPIREAT h 1700000008000; HSET h a 4
		HSET g a 1; HEXPIRE g 1 FIELDS 1 a; HSET g b 1 → HSET g a 1; HSET g a 1, HPEXPIREAT g 1700000001000 FIELDS 1 a; HSET g b 1`)
}

// A late consumer has deleted a key at its old deadline. The feed repeats a large value before that time, once for all renewals.
func TestFeedRepeatsALargeRenewedValue(t *testing.T) {
	t.Parallel()
	l := newFeedLog(t)
	large := strings.Repeat("x", 20_000)
	text := func() string { return strings.ReplaceAll(l.Text(), large, "large") }
	l.Ask("HSET", "h", "f", large)
	l.Take()
	l.ExpectOutput(text, `
		EXPIRE h 10; EXPIRE h 20; EXPIRE h 30 → PEXPIREAT h 1700000010000; PEXPIREAT h 1700000020000; PEXPIREAT h 1700000030000
		+4999; SWAPDB 0 1 → swap SWAPDB 0 1`)
	l.Restart()
	fsm.ChangeFeedOf(l.M).SetSink(l)
	if due := l.M.Due(); due != 1700000005000 {
		t.Errorf("the machine is due at %d", due)
	}
	l.ExpectOutput(text, `
		+1 → db1 DEL h, HSET h f large, PEXPIREAT h 1700000030000
		SWAPDB 0 1; PERSIST h; +20000 → swap SWAPDB 0 1; PERSIST h; DEL h, HSET h f large
		EXPIRE h 1; EXPIRE h 2; DEL h; +1000 → PEXPIREAT h 1700000026000; PEXPIREAT h 1700000027000; DEL h`)
}

// The group that takes a key does not know that it was renewed.
func TestRenewedValueIsRepeatedBeforeItMoves(t *testing.T) {
	t.Parallel()
	l := newFeedLog(t)
	l.Ask("SET", "k", strings.Repeat("x", 20_000), "EX", "100")
	l.Ask("PERSIST", "k")
	l.Take()
	machinetest.MoveSlots(l.Log, machinetest.NewDataLog(l.Log, 1), machinetest.SlotsOf("k"))
	if records := l.Take(); len(records) != 2 || string(records[0].Key) != "k" || records[1].Kind != changefeed.Gave {
		t.Errorf("the feed has %d records, want the value and the marker of the move", len(records))
	}
}

func TestRenewalIsRolledBack(t *testing.T) {
	t.Parallel()
	l := newFeedLog(t, fsm.Setting{Name: "lua-max-steps", Value: "100000"})
	l.Ask("SET", "k", strings.Repeat("x", 20_000), "EX", "10")
	l.Ask("EVAL", "redis.call('PERSIST', 'k') while true do end", "0")
	if due := l.M.Due(); due < l.Stamp+10_000 {
		t.Errorf("the machine is due in %d ms", due-l.Stamp)
	}
}

type failingSink struct{ *machinetest.FeedLog }

func (failingSink) TrySync() error { return io.ErrShortWrite }

// After a snapshot the log is deleted, and nothing could produce the changes again.
func TestSnapshotNeedsADurableFeed(t *testing.T) {
	t.Parallel()
	l := newFeedLog(t)
	fsm.ChangeFeedOf(l.M).SetSink(failingSink{l})
	write, release, err := l.M.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	defer release()
	if err := write(io.Discard); !errors.Is(err, io.ErrShortWrite) {
		t.Errorf("the snapshot has ended with %v", err)
	}
}

func TestFeedBytes(t *testing.T) {
	t.Parallel()
	l := newFeedLogAt(t, fsm.LevelOnce)
	expect := func(want string) {
		t.Helper()
		l.Frames = nil
		l.Ask("SET", "k", "v")
		if got := hex.EncodeToString(l.Frames); got != want {
			t.Errorf("the feed has %s, want %s", got, want)
		}
	}
	expect("04d9c00c1400010080d095ffbc3100016b0303534554016b0176")
	l.Apply(nil, fsm.SetLevel(fsm.LevelProduction))
	expect("b48e1bcb1800813f74df7d0080d095ffbc3100016b0303534554016b0176")
	l.Restart()
	fsm.ChangeFeedOf(l.M).SetSink(l)
	expect("ab33b31b18008143b5154c0080d095ffbc3100016b0303534554016b0176")
}

func TestFeedHasEvictionsAndServedCommands(t *testing.T) {
	t.Parallel()
	l := newFeedLog(t, fsm.Setting{Name: fsm.ParamPolicy, Value: "allkeys-lru"})
	l.Apply(nil, fsm.Blocking(logitem.Origin{Node: "n", Request: 1}, 0, bytes.Fields([]byte("BLPOP l 0"))))
	l.Apply(nil, machine.Item("RPUSH", "l", "a", "b"), fsm.Evict(0, [][]byte{[]byte("l")}))
	if got, want := l.Text(), "RPUSH l a b; LPOP l; evict DEL l"; got != want {
		t.Errorf("the feed has %s, want %s", got, want)
	}
}

func TestFeedRecordsALargeKeyOnceForAScript(t *testing.T) {
	t.Parallel()
	l := newFeedLog(t)
	const size = 2 << 20
	l.Ask("SET", "a", strings.Repeat("x", size))
	mirror := newMirror(t)
	mirror.follow(l.Take())
	l.Ask("EVAL", `for i = 1, 101 do
		redis.call('rename', 'a', 'b') redis.call('append', 'b', 'y') redis.call('rename', 'b', 'a')
		redis.call('swapdb', 0, 1) redis.call('select', i % 2) end`, "0")
	if len(l.Frames) < size || len(l.Frames) > size+size/10 {
		t.Errorf("the script has added %d bytes to the feed", len(l.Frames))
	}
	mirror.follow(l.Take())
	compareMirror(t, l.M, mirror.M)
}

func TestFeedRetention(t *testing.T) {
	t.Parallel()
	const keep = 16_000
	l := newFeedLog(t, fsm.Setting{Name: "changes-keep-bytes", Value: fmt.Sprint(keep)},
		fsm.Setting{Name: "changes-keep-seconds", Value: "160"})
	for range 2000 {
		l.Ask("INCR", "n")
	}
	if kept := l.Head.End - l.Head.Start; kept < keep || kept > keep+keep/10 {
		t.Errorf("%d bytes are kept", kept)
	}
	recent := l.Head.End
	l.Stamp += 100_000
	l.Ask("INCR", "n")
	l.Restart()
	if l.Syncs != 1 {
		t.Errorf("the snapshot has synced the feed %d times", l.Syncs)
	}
	fsm.ChangeFeedOf(l.M).SetSink(l)
	for _, want := range []uint64{recent, l.Head.End} {
		l.Stamp = l.M.Due()
		l.Apply(nil)
		if l.Head.Start != want {
			t.Errorf("at %d the feed starts at %d, want %d", l.Stamp, l.Head.Start, want)
		}
	}
	if l.Stamp != machinetest.NewLog(t).Stamp+260_000 || l.M.Due() != 0 {
		t.Errorf("the last change was dropped at %d, and the machine is due at %d", l.Stamp, l.M.Due())
	}
}

func TestGapsInTheFeedInvalidateCursors(t *testing.T) {
	t.Parallel()
	l := newFeedLog(t)
	cursor := l.Head.End
	l.Apply(nil, fsm.SetParameters(fsm.Setting{Name: "changes-keep-bytes", Value: "0"}))
	l.Apply(nil, machine.Item("SET", "k", "v"), fsm.SetParameters(fsm.Setting{Name: "changes-keep-bytes", Value: "1mb"}))
	if l.Head.Start <= cursor || len(l.Frames) > 0 {
		t.Errorf("after it was off, the feed has %+v and %q", l.Head, l.Frames)
	}
	cursor = l.Head.End
	l.M.Skip(l.Index+1, 1, "entry")
	if l.Head.Start <= cursor {
		t.Errorf("after a skipped entry, the feed has %+v", l.Head)
	}
}

func TestFeedNeedsItsLevel(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	l.Apply(nil, fsm.SetLevel(fsm.LevelOnce-1), fsm.SetParameters(fsm.Setting{Name: "changes-keep-bytes", Value: "1mb"}),
		machine.Item("SET", "k", "v"))
	if fsm.ChangeFeedOf(l.M).Position().On || bytes.Contains(l.Image(), []byte("changes")) {
		t.Error("the feed is on, or is in the snapshot")
	}
}
