package fsm

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
)

// admit applies an item as the leader proposes it when the data may grow to limit bytes, and returns the reply. A node that has loaded a
// snapshot must get the same result.
func (l partsLog) admit(it []byte, limit int64) string {
	l.t.Helper()
	if l.m.NeedsLimit(it) {
		it = Limited(it, limit, "")
	}
	restored := l.twin()
	got, other := replies(l.testLog, [][]byte{it}), replies(restored.testLog, [][]byte{it})
	if got != other || l.m.worked != restored.m.worked || l.dataBytes() != restored.dataBytes() || !bytes.Equal(l.image(), restored.image()) {
		l.t.Errorf("%.60q: a restored node differs; the replies are %.200q and %.200q", it, got, other)
	}
	return got
}

// uniqueWords returns a text whose words no other document has.
func uniqueWords(document, words int) string { return repeated(fmt.Sprint(document, "r#"), words) }

// TestIndexGrowthIsRefused: a write gets OOM before the indexes pass the leader's limit, and searches keep working.
func TestIndexGrowthIsRefused(t *testing.T) {
	t.Parallel()
	var writes [][]byte
	for i := range 20 {
		writes = append(writes, item("HSET", fmt.Sprint("doc:", i), "text", uniqueWords(i, 500)))
	}
	long := uniqueWords(0, 8000)
	for name, it := range map[string][]byte{
		"transaction": Transaction(nil, nil, writes),
		"script":      ForScript("default", item("EVAL", "redis.call('hset', 'doc:1', 'text', ARGV[1])", "0", long)),
		"text":        item("HSET", "doc:1", "text", long),
		"tags":        item("HSET", "doc:1", "tags", strings.ReplaceAll(long, " ", ",")),
		"JSON":        item("JSON.SET", "doc:1", "$", `{"text":"`+long+`"}`),
		"RENAME":      item("RENAME", "outside", "doc:1"),
		"COPY":        item("COPY", "outside", "doc:1"),
	} {
		for _, level := range []uint64{LevelOnce, LevelProduction} {
			l := partsLog{newLog(t)}
			l.apply(nil, SetLevel(level), item("HSET", "outside", "text", long))
			l.says("OK", "FT.CREATE hashes PREFIX 1 doc: SCHEMA text TEXT NOSTEM tags TAG")
			l.says("OK", "FT.CREATE documents ON JSON PREFIX 1 doc: SCHEMA $.text TEXT")
			limit := l.dataBytes() + 500_000
			refused := strings.Contains(l.admit(it, limit), "OOM")
			if want := level == LevelProduction; refused != want || (l.dataBytes() <= limit) != want || l.m.BuildsIndexes() {
				t.Errorf("%s at level %d: refused is %t, with %d of %d bytes", name, level, refused, l.dataBytes(), limit)
			}
		}
	}
}

// TestTransactionLeavesRoomForGarbage: the kernel kills a node on which one item fills all the room with indexes.
func TestTransactionLeavesRoomForGarbage(t *testing.T) {
	t.Parallel()
	const room = 1_000_000
	l := newPartsLog(t)
	l.says("OK", "FT.CREATE i SCHEMA text TEXT NOSTEM")
	var writes [][]byte
	for i := range 100 {
		writes = append(writes, item("HSET", fmt.Sprint(i), "text", uniqueWords(i, 100)))
	}
	l.admit(Transaction(nil, nil, writes), room)
	if got := l.m.state.indexes.Bytes(); got < room/4 || got > room/2 {
		t.Errorf("the index takes %d of %d bytes", got, room)
	}
}

// TestCheapIndexedWritesAreAdmitted: only what an index has to add counts.
func TestCheapIndexedWritesAreAdmitted(t *testing.T) {
	t.Parallel()
	l, long := newPartsLog(t), uniqueWords(0, 8000)
	l.says("OK", "FT.CREATE i PREFIX 1 doc: SCHEMA text TEXT n NUMERIC")
	l.ask("HSET", "doc:large", "text", long)
	for _, it := range [][]byte{
		item("HSET", "outside", "text", long), item("HSET", "doc:1", "other", long), item("HSET", "doc:2", "text", repeated("word", 5000)),
		item("HINCRBY", "doc:large", "n", "1"), item("HDEL", "doc:large", "n"), item("DEL", "doc:large"),
	} {
		if got := l.admit(it, l.dataBytes()+200_000); got[0] == '-' || l.m.BuildsIndexes() {
			t.Errorf("%.40q: got %s, and building is %t", it, got, l.m.BuildsIndexes())
		}
	}
}

// TestIndexWaitsForRoom: a stored key whose terms do not fit stays out of the index, which is incomplete until there is room.
func TestIndexWaitsForRoom(t *testing.T) {
	t.Parallel()
	l := newPartsLog(t)
	l.says("OK", "FT.CREATE i FILTER @public==1 SCHEMA text TEXT NOSTEM public NUMERIC")
	l.ask("HSET", "doc", "text", uniqueWords(0, 30_000), "public", "0")
	limit := l.dataBytes() + 100_000
	for _, it := range [][]byte{item("HSET", "doc", "public", "1"), item("FT.CREATE", "j", "SCHEMA", "text", "TEXT"), BuildIndexes()} {
		l.admit(it, limit)
		if l.dataBytes() > limit {
			t.Fatalf("%q: the data takes %d of %d bytes", it, l.dataBytes(), limit)
		}
	}
	l.expect("-OOM", Limited(BuildIndexes(), limit, ""))
	l.says("TRYAGAIN", "FT.SEARCH i 0r7 NOCONTENT")
	for l.m.BuildsIndexes() {
		l.expect("OK", Limited(BuildIndexes(), 1<<30, ""))
	}
	l.says("doc", "FT.SEARCH i 0r7 NOCONTENT")
	l.says("doc", "FT.SEARCH j 0r7 NOCONTENT")
}

func TestDefinitionsCountAsMemory(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("x", 4000)
	for line, least := range map[string]int64{
		"FT.CREATE j PREFIX 50" + repeated(long+"#", 50) + " SCHEMA t TEXT":    200_000,
		"FT.CREATE j STOPWORDS 50" + repeated(long+"#", 50) + " SCHEMA t TEXT": 200_000,
		"FT.CREATE j ON JSON SCHEMA $" + strings.Repeat(".a", 2000) + " TEXT":  100_000,
		`FT.CREATE j ON JSON SCHEMA $[?@=~"(abcdefgh){999}"] TEXT`:             300_000,
		"FT.ALTER i SCHEMA ADD" + repeated(long+"# AS field# NUMERIC", 50):     200_000,
		"FT.ALIASADD " + long + " i":                                           4000,
	} {
		for _, level := range []uint64{LevelOnce, LevelProduction} {
			l, it := partsLog{newLog(t)}, item(strings.Fields(line)...)
			l.apply(nil, SetLevel(level), item("FT.CREATE", "i", "SCHEMA", "t", "TEXT"))
			used, replicated, counts := l.m.Used(), l.dataBytes(), level == LevelProduction
			if got := l.admit(it, replicated+least/2); strings.Contains(got, "OOM") != counts {
				t.Errorf("%.40s at level %d, without room: got %s", line, level, got)
			}
			l.admit(it, 1<<30)
			if l.m.Used()-used < least || (l.dataBytes()-replicated >= least) != counts {
				t.Errorf("%.40s at level %d: %d bytes count, and %d for Apply", line, level, l.m.Used()-used, l.dataBytes()-replicated)
			}
		}
	}
}

// TestIndexOverheadCountsAsWork: commands pay for indexes that do not cover their keys.
func TestIndexOverheadCountsAsWork(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("x", 640)
	for _, level := range []uint64{LevelOnce, LevelProduction} {
		l := partsLog{newLog(t)}
		l.apply(nil, SetLevel(level))
		l.says("OK", "FT.CREATE i PREFIX 1000"+repeated(long+"#", 1000)+" SCHEMA"+repeated("f# NUMERIC", 1000))
		l.ask("SCRIPT", "LOAD", "redis.call(unpack(ARGV))") // or the first command would pay for compiling it
		for line, least := range map[string]int64{"SET k 1": 1000, "SET " + long + "key 1": 10_000, "DEL a b c": 3000, "SWAPDB 0 1": 10_000} {
			l.admit(ForScript("default", item(strings.Fields("EVAL redis.call(unpack(ARGV)) 0 "+line)...)), 1<<30)
			if (l.m.worked >= least) != (level == LevelProduction) {
				t.Errorf("%.20s at level %d: %d units", line, level, l.m.worked)
			}
		}
	}
}

// TestWorkingMemoryIsLimited: what a command needs only while it runs must fit too, because every node runs it.
func TestWorkingMemoryIsLimited(t *testing.T) {
	t.Parallel()
	for _, level := range []uint64{LevelOnce, LevelProduction} {
		l := partsLog{newLog(t)}
		l.apply(nil, SetLevel(level))
		l.says("OK", "FT.CREATE i ON JSON PREFIX 1 wide SCHEMA $.n NUMERIC")
		l.says("OK", `JSON.SET wide $ ["`+strings.Repeat("x", 100_000)+`"]`)
		l.says("OK", "JSON.SET deep $ "+strings.Repeat("[", 13)+strings.Repeat("]", 13))
		copies := " $[0" + strings.Repeat(",0", 15) + "]"
		items := [][]byte{item("JSON.DEL", "deep", "$"+strings.Repeat("[0,0]", 12))}
		for _, line := range []string{"JSON.GET wide" + copies, "JSON.MGET wide" + copies, "JSON.RESP wide" + copies,
			"FT.AGGREGATE i * LOAD 48" + repeated("$[0] AS a#", 16), "FT.SEARCH i * DIALECT 3 RETURN 1" + copies} {
			items = append(items, Transaction(nil, nil, [][]byte{item(strings.Fields(line)...)}))
		}
		for _, it := range items {
			if got := l.admit(it, l.dataBytes()+1<<20); strings.Contains(got, "OOM") != (level == LevelProduction) {
				t.Errorf("%.60q at level %d: got %.100s", it, level, got)
			}
		}
	}
}
