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

// TestSmallWriteKeepsIndexComplete: a write that adds nothing to an index needs no room, however large its key is.
func TestSmallWriteKeepsIndexComplete(t *testing.T) {
	t.Parallel()
	for name, fields := range map[string][]string{
		"too many words": {"text", uniqueWords(0, 1<<18+1)},
		"too many tags":  {"tags", strings.Repeat("a,", 1<<18+1)},
		"invalid number": {"text", uniqueWords(0, 8000), "n", "none"},
		"repeated tags":  {"tags", strings.Repeat("a,b,", 5000)},
	} {
		l := newPartsLog(t)
		l.says("OK", "FT.CREATE i SCHEMA text TEXT NOSTEM tags TAG n NUMERIC")
		l.ask(append([]string{"HSET", "doc"}, fields...)...)
		before := l.m.state.indexes.Bytes()
		got := l.admit(Transaction(nil, nil, [][]byte{item("HSET", "doc", "views", "1")}), l.dataBytes()+100_000)
		if strings.Contains(got, "OOM") || l.m.BuildsIndexes() || l.m.state.indexes.Bytes() != before {
			t.Errorf("%s: got %q, and building is %t", name, got, l.m.BuildsIndexes())
		}
	}
}

// TestEstimateFollowsFieldTypes: the numbers of a vector are not terms, but those of a NUMERIC field are.
func TestEstimateFollowsFieldTypes(t *testing.T) {
	t.Parallel()
	const vector = "$.v VECTOR FLAT 6 TYPE FLOAT32 DIM 1536 DISTANCE_METRIC L2"
	numbers := "[" + strings.Join(strings.Fields(repeated("0.#1", 1536)), ",") + "]"
	for fields, want := range map[string]string{
		vector: "OK", vector + " $.t TEXT $.n NUMERIC": "OK", "$.t TEXT": "OK", "$.v NUMERIC": "OOM",
	} {
		l := newPartsLog(t)
		l.says("OK", "FT.CREATE i ON JSON SCHEMA "+fields)
		l.says("OK", "JSON.SET doc $ {}")
		for _, it := range [][]byte{item("JSON.SET", "doc", "$.v", numbers), item("JSON.SET", "new", "$", `{"t":"a\"b","n":1,"v":`+numbers+"}")} {
			if got := l.admit(it, l.dataBytes()+100_000); !strings.Contains(got, want) || l.m.BuildsIndexes() {
				t.Errorf("%s, %.30q: got %q, want %s", fields, it, got, want)
			}
		}
	}
}

// TestEstimateCountsEachDocument: the limits of a document do not cap a write of several, and keys outside the index are free.
func TestEstimateCountsEachDocument(t *testing.T) {
	t.Parallel()
	text := `"` + uniqueWords(0, 10_000) + `"`
	l := newPartsLog(t)
	l.says("OK", "FT.CREATE i ON JSON PREFIX 1 doc: SCHEMA $ TEXT")
	l.expect("OK", Limited(item("JSON.MSET", "doc:small", "$", `"a"`, "outside", "$", text), 1<<20, ""))
	args := []string{"JSON.MSET"}
	for i := range 20 {
		args = append(args, fmt.Sprint("doc:", i), "$", text)
	}
	l.expect("-OOM", Limited(item(args...), 80<<20, ""))
}

// TestEstimateFollowsDestination: only a key that arrives in database 0 is indexed.
func TestEstimateFollowsDestination(t *testing.T) {
	t.Parallel()
	in := func(args ...string) []byte {
		it := item(args[1:]...)
		it[0] = args[0][0] - '0' // the database
		return it
	}
	for line, want := range map[string]string{
		"1 MOVE a 0": "OOM", "1 COPY a b DB 0": "OOM", "0 COPY a b DB 0": "OOM",
		"0 MOVE a 1": ":1", "0 COPY a b DB 1": ":1", "1 COPY a b": ":1", "1 MOVE a 2": ":1",
	} {
		l := newPartsLog(t)
		l.says("OK", "FT.CREATE i SCHEMA text TEXT NOSTEM")
		l.expect(":1", in(line[:1], "HSET", "a", "text", uniqueWords(0, 8000)))
		if got := l.admit(in(strings.Fields(line)...), l.dataBytes()+300_000); !strings.Contains(got, want) || l.m.BuildsIndexes() {
			t.Errorf("in database %s: got %q, want %s", line, got, want)
		}
	}
}

// TestIntermediateResultsNeedRoom: a query with a short reply can still need much memory.
func TestIntermediateResultsNeedRoom(t *testing.T) {
	t.Parallel()
	l := newPartsLog(t)
	l.says("OK", "FT.CREATE i SCHEMA text TEXT NOSTEM")
	l.ask("HSET", "doc", "text", strings.Repeat("x y ", 40_000))
	it := Transaction(nil, nil, [][]byte{item("FT.SEARCH", "i", `"x y"`, "NOCONTENT")})
	for room, want := range map[int64]string{1 << 20: "OOM", 8 << 20: "doc"} {
		if got := l.admit(it, l.dataBytes()+room); !strings.Contains(got, want) {
			t.Errorf("with room for %d bytes: got %q, want %s", room, got, want)
		}
	}
}

// TestStalledIndexIsLeftOut: the error of a step names the key, and lets the leader build the other indexes.
func TestStalledIndexIsLeftOut(t *testing.T) {
	t.Parallel()
	l := newPartsLog(t)
	l.ask("HSET", "large", "text", uniqueWords(0, 20_000))
	for i := range 20 {
		l.ask("HSET", fmt.Sprint("doc:", i), "text", strings.Repeat("word ", 5000))
	}
	l.ask("FT.CREATE", "a \"\n\xff", "PREFIX", "1", "large", "SCHEMA", "text", "TEXT")
	l.says("OK", "FT.CREATE other PREFIX 1 doc: SCHEMA text TEXT")
	limit := l.dataBytes() + 1<<20
	stall := strings.Trim(l.admit(BuildIndexes(), limit), "-\r\n")
	if !strings.HasSuffix(stall, `the key "large"`) {
		t.Fatalf("got %q", stall)
	}
	l.says("TRYAGAIN", "FT.SEARCH other word NOCONTENT")
	got := "+OK"
	for strings.HasPrefix(got, "+OK") {
		got = l.admit(BuildOtherIndexes([]string{errOOM, stall}), limit)
	}
	if got[0] == '-' || !l.m.BuildsIndexes() {
		t.Errorf("the last step got %q, and building is %t", got, l.m.BuildsIndexes())
	}
	l.says("doc:", "FT.SEARCH other word NOCONTENT")
}

// TestReadsNeedLocalRoom: the free memory of one node limits its reads, but never an entry.
func TestReadsNeedLocalRoom(t *testing.T) {
	t.Parallel()
	l := newPartsLog(t)
	l.m.LimitReadMemory(&freeBytes{free: 1<<20 - 1})
	l.says("OK", "JSON.SET k $ "+strings.Repeat("[", 20)+`"`+strings.Repeat("x", 100_000)+`"`+strings.Repeat("]", 20))
	l.says("xxx", "JSON.GET k $")
	l.says(errReadMemory, "JSON.GET k $..*")
	script := item("EVAL_RO", "return redis.call('json.get', 'k', '$..*')", "0")
	for _, it := range [][]byte{item("JSON.GET", "k", "$..*"), ForScript("default", script)} {
		if got := l.admit(Transaction(nil, nil, [][]byte{it}), 1<<30); !strings.Contains(got, "xxx") {
			t.Errorf("%q: got %.100s", it, got)
		}
	}
}
