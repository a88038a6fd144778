package fsm_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/reply"
)

// A replySizeSink counts the bytes of strings in a reply, and keeps an error.
type replySizeSink struct {
	reply.Sink
	size int
	text string
}

func (s *replySizeSink) Bulk(b []byte) { s.size += len(b) }

func (s *replySizeSink) Text(b string) { s.size += len(b) }

func (s *replySizeSink) Error(text string) { s.text = text }

// replySize applies a command. It returns the size of the reply, the error if it is one, and the units of work
// that were counted.
func replySize(l *machinetest.Log, words ...string) (size int, failed string, units int64) {
	out := replySizeSink{Sink: reply.Discard}
	args := make([][]byte, len(words))
	for i, word := range words {
		args[i] = []byte(word)
	}
	db := 0
	if spec, _ := l.Commands().Lookup(args); len(spec.Keys) == 0 {
		db = 1 // because the command reads all keys
	}
	l.Apply([]reply.Sink{&out}, logitem.Append(nil, db, args))
	return out.size, out.text, l.Work()
}

// newUnevenValues returns a machine with a value of each type that has many short elements and a long one. The
// long one is the first, or has the key "long". Database 1 has a single key, which is also long.
func newUnevenValues(t *testing.T, level uint64) (l *machinetest.Log, long string) {
	l = machinetest.NewLog(t)
	l.Apply(nil, fsm.SetLevel(level))
	long = "!" + strings.Repeat("x", 1<<18)
	l.Ask("RPUSH", "list", long)
	l.Ask("HSET", "hash", "long", long)
	l.Ask("HSET", "short", "long", long)
	l.Ask("ZADD", "zset", "0", long)
	l.Ask("GEOADD", "geo", "0", "0", long)
	l.Ask("SADD", "set", long)
	l.Ask("XADD", "stream", "1-1", "f", long)
	l.Ask("XGROUP", "CREATE", "stream", "g", "0")
	l.Ask("XREADGROUP", "GROUP", "g", "c", "COUNT", "1", "STREAMS", "stream", ">")
	l.Apply(nil, logitem.Append(nil, 1, [][]byte{[]byte("SET"), []byte(long), []byte("v")}))
	for i := range 1000 {
		n := fmt.Sprint(i + 1)
		l.Ask("RPUSH", "list", n)
		l.Ask("HSET", "hash", n, n)
		l.Ask("ZADD", "zset", n, n)
		l.Ask("GEOADD", "geo", "1", "1", n)
		l.Ask("XADD", "stream", "2-"+n, "f", n)
	}
	return l, long
}

// TestRepliesCount runs commands that return long elements, if possible several times. Their bytes must count as
// work. Otherwise a transaction of such commands could use up the memory of the client's node.
func TestRepliesCount(t *testing.T) {
	t.Parallel()
	often := func(words string, last string) []string {
		return append(strings.Fields(words), slices.Repeat([]string{last}, 20)...)
	}
	l, long := newUnevenValues(t, fsm.NewestLevel)
	for _, words := range [][]string{
		{"RANDOMKEY"},
		{"KEYS", "*"},
		{"KEYS", "!*"},
		{"SCAN", "0", "COUNT", "100"},
		{"HGET", "hash", "long"},
		often("HMGET hash", "long"),
		often("HGETEX hash FIELDS 20", "long"),
		{"HGETDEL", "hash", "FIELDS", "1", "long"},
		{"LRANGE", "list", "0", "0"},
		{"LINDEX", "list", "0"},
		{"LPOP", "list"},
		{"ZRANGE", "zset", "0", "0"},
		{"ZRANGEBYSCORE", "zset", "0", "0"},
		{"ZPOPMIN", "zset"},
		{"GEORADIUS", "geo", "0", "0", "1", "m"},
		{"SRANDMEMBER", "set"},
		{"SRANDMEMBER", "set", "-20"},
		{"SPOP", "set"},
		{"XRANGE", "stream", "1", "1"},
		{"XREVRANGE", "stream", "1", "1", "COUNT", "1"},
		{"XREAD", "COUNT", "1", "STREAMS", "stream", "0"},
		{"XREADGROUP", "GROUP", "g", "c", "COUNT", "1", "STREAMS", "stream", "0"},
		often("XCLAIM stream g c 0", "1-1"),
		{"XAUTOCLAIM", "stream", "g", "c", "0", "0", "COUNT", "1"},
	} {
		size, failed, units := replySize(l, words...)
		if failed != "" || size < len(long) {
			t.Errorf("%q: got a reply of %d bytes, want at least the long element; got the error %q", words, size, failed)
		}
		if units < int64(size/call.BytesPerUnit) {
			t.Errorf("%q: counted %d units of work for a reply of %d bytes", words, units, size)
		}
	}
}

// TestRepeatedElementsInReply runs commands that would return the same long element 20 times, with a work limit
// that is enough for a few. The limit must stop them before the reply begins. A client could also ask for 100,000
// copies, which would use up the memory of its node.
func TestRepeatedElementsInReply(t *testing.T) {
	t.Parallel()
	l, _ := newUnevenValues(t, fsm.NewestLevel)
	l.Apply(nil, fsm.SetParameters(fsm.Setting{Name: "max-command-work", Value: "50000"}, fsm.Setting{Name: "lua-max-steps", Value: "50000"}))
	repeat := func(word string) string { return strings.Repeat(" "+word, 20) }
	for _, words := range []string{
		"HMGET hash" + repeat("long"),
		"HGETEX hash FIELDS 20" + repeat("long"),
		"HGETEX hash PERSIST FIELDS 20" + repeat("long"),
		"HRANDFIELD short -20 WITHVALUES",
		"SRANDMEMBER set -20",
		"XREAD COUNT 1 STREAMS" + repeat("stream") + repeat("0"),
		"XREADGROUP GROUP g c COUNT 1 STREAMS" + repeat("stream") + repeat("0"),
		"XCLAIM stream g c 0" + repeat("1-1"),
	} {
		if size, failed, _ := replySize(l, strings.Fields(words)...); size != 0 || !machinetest.IsTooMuchWork(failed) {
			t.Errorf("%.60s: got a reply of %d bytes and the error %q, want only an error about too much work", words, size, failed)
		}
	}
}

// TestLookupsOfLongMembersCount runs set operations in which the same set occurs 20 times. The set has a long
// member, which is hashed and compared each time. That must count as work. With a million names and a member of 15
// MB it would take most of an hour, on every node.
func TestLookupsOfLongMembersCount(t *testing.T) {
	t.Parallel()
	for _, level := range []uint64{call.LevelBoundedWork, fsm.NewestLevel} {
		l, long := newUnevenValues(t, level)
		l.Ask("SADD", "numbers", "1", "2", "3")
		l.Ask("ZADD", "one", "1", long)
		for _, c := range []struct {
			words    string
			again    string // 20 times
			released int64  // the units in earlier versions, which must be the same below the new feature level
		}{
			{"SINTERSTORE d", "set", 4517},
			{"SINTERCARD 20", "set", 4477},
			{"SDIFFSTORE d set", "numbers", 4536},
			{"ZINTERSTORE d 20", "one", 12718},
			{"ZINTERCARD 20", "one", 4477},
			{"ZDIFFSTORE d 21 one", "numbers", 12737},
		} {
			_, failed, units := replySize(l, append(strings.Fields(c.words), slices.Repeat([]string{c.again}, 20)...)...)
			least, most := int64(20*len(long)/call.BytesPerUnit), int64(1<<62)
			if level == call.LevelBoundedWork {
				least, most = c.released, c.released
			}
			if failed != "" || units < least || units > most {
				t.Errorf("level %d, %s %s …: counted %d units of work, want %d; got the error %q", level, c.words, c.again, units, least, failed)
			}
		}
	}
}
