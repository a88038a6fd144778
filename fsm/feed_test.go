package fsm

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/changefeed"
	"github.com/redraftdb/redraft/fsm/logitem"
)

// A feedLog is a testLog that keeps its change feed. It is the changefeed.Sink.
type feedLog struct {
	*testLog
	frames []byte // since the last call of take
	head   changefeed.Head
	syncs  int
}

func newFeedLog(t *testing.T, settings ...Setting) *feedLog {
	return newFeedLogAt(t, NewestLevel, settings...)
}

func newFeedLogAt(t *testing.T, level uint64, settings ...Setting) *feedLog {
	l := &feedLog{testLog: newLog(t)}
	ChangeFeedOf(l.m).SetSink(l)
	l.apply(nil, SetLevel(level), SetParameters(append([]Setting{{paramFeedBytes, "1gb"}}, settings...)...))
	return l
}

func (l *feedLog) Append(_, offset uint64, frames []byte) {
	if len(changefeed.Intact(offset, frames)) != len(frames) {
		l.t.Errorf("the frames at offset %d are damaged", offset)
	}
	l.frames = append(l.frames, frames...)
}

func (l *feedLog) Publish(h changefeed.Head) { l.head = h }
func (l *feedLog) Sync()                     { l.syncs++ }

func (l *feedLog) take() []changefeed.Record {
	defer func() { l.frames = nil }()
	return recordsIn(l.t, l.frames)
}

func recordsIn(t testing.TB, frames []byte) (all []changefeed.Record) {
	for joined := []byte(nil); len(frames) > 0; {
		f, size := changefeed.NextFrame(frames)
		joined, frames = append(joined, f.Piece...), frames[size:]
		if f.Last || size == 0 {
			var r changefeed.Record
			if !r.Decode(joined) {
				t.Fatalf("invalid record %.200q", joined)
			}
			all, joined = append(all, r), nil
		}
	}
	return all
}

func commandsOf(r *changefeed.Record) (all [][][]byte) {
	for words, rest := r.Commands.Next(nil); words != nil; words, rest = rest.Next(nil) {
		all = append(all, words)
	}
	return all
}

// text takes the changes. "," separates the commands of a change, "&" the changes of a unit, and ";" units.
func (l *feedLog) text() (text string) {
	for i, r := range l.take() {
		if r.Back > 0 {
			text += " & "
		} else if i > 0 {
			text += "; "
		}
		if r.Kind != changefeed.Write {
			text += r.Kind.String() + " "
		}
		if r.DB != 0 {
			text += fmt.Sprint("db", r.DB, " ")
		}
		var commands []string
		for _, words := range commandsOf(&r) {
			if string(words[0]) == "RESTORE" {
				words = words[:3]
			}
			commands = append(commands, string(bytes.Join(words, []byte(" "))))
		}
		text += strings.Join(commands, ", ")
	}
	return text
}

// TestFeedFormat holds the changes of commands. All nodes must record the same, so a line changes only with a feature level.
func TestFeedFormat(t *testing.T) {
	t.Parallel()
	l := newFeedLog(t)
	l.expectOutput(l.text, `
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
	l.expectOutput(l.text, `
		HSET h a 1; EXPIRE h 9; HSET h a 2 → HSET h a 1; PEXPIREAT h 1700000009000; HSET h a 2
		HEXPIRE h 1 FIELDS 1 a → HSET h a 2, HPEXPIREAT h 1700000001000 FIELDS 1 a
		HSET h b 1 → HSET h b 1, PEXPIREAT h 1700000009000
		EXPIRE h 8 → PEXPIREAT h 1700000008000
		HSET h a 3; HSET h a 4 → HSET h a 3, PEXPIREAT h 1700000008000; HSET h a 4
		HSET g a 1; HEXPIRE g 1 FIELDS 1 a; HSET g b 1 → HSET g a 1; HSET g a 1, HPEXPIREAT g 1700000001000 FIELDS 1 a; HSET g b 1`)
}

func TestFeedBytes(t *testing.T) {
	t.Parallel()
	l := newFeedLogAt(t, LevelOnce)
	expect := func(want string) {
		t.Helper()
		l.frames = nil
		l.ask("SET", "k", "v")
		if got := hex.EncodeToString(l.frames); got != want {
			t.Errorf("the feed has %s, want %s", got, want)
		}
	}
	expect("04d9c00c1400010080d095ffbc3100016b0303534554016b0176")
	l.apply(nil, SetLevel(LevelProduction))
	expect("b48e1bcb1800813f74df7d0080d095ffbc3100016b0303534554016b0176")
	l.restart()
	ChangeFeedOf(l.m).SetSink(l)
	expect("ab33b31b18008143b5154c0080d095ffbc3100016b0303534554016b0176")
}

func TestFeedHasEvictionsAndServedCommands(t *testing.T) {
	t.Parallel()
	l := newFeedLog(t, Setting{ParamPolicy, "allkeys-lru"})
	l.apply(nil, Blocking(logitem.Origin{Node: "n", Request: 1}, 0, bytes.Fields([]byte("BLPOP l 0"))))
	l.apply(nil, item("RPUSH", "l", "a", "b"), Evict(0, [][]byte{[]byte("l")}))
	if got, want := l.text(), "RPUSH l a b; LPOP l; evict DEL l"; got != want {
		t.Errorf("the feed has %s, want %s", got, want)
	}
}

func TestFeedRecordsALargeKeyOnceForAScript(t *testing.T) {
	t.Parallel()
	l := newFeedLog(t)
	const size = 2 << 20
	l.ask("SET", "a", strings.Repeat("x", size))
	mirror := newMirror(t)
	mirror.follow(l.take())
	l.ask("EVAL", `for i = 1, 101 do
		redis.call('rename', 'a', 'b') redis.call('append', 'b', 'y') redis.call('rename', 'b', 'a')
		redis.call('swapdb', 0, 1) redis.call('select', i % 2) end`, "0")
	if len(l.frames) < size || len(l.frames) > size+size/10 {
		t.Errorf("the script has added %d bytes to the feed", len(l.frames))
	}
	mirror.follow(l.take())
	compareMirror(t, l.m, mirror.m)
}

func TestFeedRetention(t *testing.T) {
	t.Parallel()
	const keep = 16_000
	l := newFeedLog(t, Setting{paramFeedBytes, fmt.Sprint(keep)}, Setting{paramFeedSeconds, "160"})
	for range 2000 {
		l.ask("INCR", "n")
	}
	if kept := l.head.End - l.head.Start; kept < keep || kept > keep+keep/10 {
		t.Errorf("%d bytes are kept", kept)
	}
	recent := l.head.End
	l.stamp += 100_000
	l.ask("INCR", "n")
	l.restart()
	if l.syncs != 1 {
		t.Errorf("the snapshot has synced the feed %d times", l.syncs)
	}
	ChangeFeedOf(l.m).SetSink(l)
	for _, want := range []uint64{recent, l.head.End} {
		l.stamp = l.m.Due()
		l.apply(nil)
		if l.head.Start != want {
			t.Errorf("at %d the feed starts at %d, want %d", l.stamp, l.head.Start, want)
		}
	}
	if l.stamp != newLog(t).stamp+260_000 || l.m.Due() != 0 {
		t.Errorf("the last change was dropped at %d, and the machine is due at %d", l.stamp, l.m.Due())
	}
}

func TestGapsInTheFeedInvalidateCursors(t *testing.T) {
	t.Parallel()
	l := newFeedLog(t)
	cursor := l.head.End
	l.apply(nil, SetParameters(Setting{paramFeedBytes, "0"}))
	l.apply(nil, item("SET", "k", "v"), SetParameters(Setting{paramFeedBytes, "1mb"}))
	if l.head.Start <= cursor || len(l.frames) > 0 {
		t.Errorf("after it was off, the feed has %+v and %q", l.head, l.frames)
	}
	cursor = l.head.End
	l.m.Skip(l.index+1, 1, "entry")
	if l.head.Start <= cursor {
		t.Errorf("after a skipped entry, the feed has %+v", l.head)
	}
}

func TestFeedNeedsItsLevel(t *testing.T) {
	t.Parallel()
	l := newLog(t)
	l.apply(nil, SetLevel(LevelOnce-1), SetParameters(Setting{paramFeedBytes, "1mb"}), item("SET", "k", "v"))
	if ChangeFeedOf(l.m).Position().On || bytes.Contains(l.image(), []byte("changes")) {
		t.Error("the feed is on, or is in the snapshot")
	}
}
