package search_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/internal/types/search"
)

// uniqueWords returns a text whose words no other document has.
func uniqueWords(document, words int) string {
	return machinetest.Repeated(fmt.Sprint(document, "r#"), words)
}

// TestIndexGrowthIsRefused: a write gets OOM before the indexes pass the leader's limit, and searches keep working.
func TestIndexGrowthIsRefused(t *testing.T) {
	t.Parallel()
	var writes [][]byte
	for i := range 20 {
		writes = append(writes, machine.Item("HSET", fmt.Sprint("doc:", i), "text", uniqueWords(i, 500)))
	}
	long := uniqueWords(0, 8000)
	for name, it := range map[string][]byte{
		"transaction": fsm.Transaction(nil, nil, writes),
		"script":      fsm.ForScript("default", machine.Item("EVAL", "redis.call('hset', 'doc:1', 'text', ARGV[1])", "0", long)),
		"text":        machine.Item("HSET", "doc:1", "text", long),
		"tags":        machine.Item("HSET", "doc:1", "tags", strings.ReplaceAll(long, " ", ",")),
		"JSON":        machine.Item("JSON.SET", "doc:1", "$", `{"text":"`+long+`"}`),
		"RENAME":      machine.Item("RENAME", "outside", "doc:1"),
		"COPY":        machine.Item("COPY", "outside", "doc:1"),
	} {
		for _, level := range []uint64{fsm.LevelOnce, fsm.LevelProduction} {
			l := machinetest.NewLog(t)
			l.Apply(nil, fsm.SetLevel(level), machine.Item("HSET", "outside", "text", long))
			l.Says("OK", "FT.CREATE hashes PREFIX 1 doc: SCHEMA text TEXT NOSTEM tags TAG")
			l.Says("OK", "FT.CREATE documents ON JSON PREFIX 1 doc: SCHEMA $.text TEXT")
			limit := l.DataBytes() + 500_000
			refused := strings.Contains(l.Admit(it, limit), "OOM")
			if want := level == fsm.LevelProduction; refused != want || (l.DataBytes() <= limit) != want || l.M.BuildsIndexes() {
				t.Errorf("%s at level %d: refused is %t, with %d of %d bytes", name, level, refused, l.DataBytes(), limit)
			}
		}
	}
}

// TestTransactionLeavesRoomForGarbage: the kernel kills a node on which one item fills all the room with indexes.
func TestTransactionLeavesRoomForGarbage(t *testing.T) {
	t.Parallel()
	const room = 1_000_000
	l := machinetest.NewLatestLog(t)
	l.Says("OK", "FT.CREATE i SCHEMA text TEXT NOSTEM")
	var writes [][]byte
	for i := range 100 {
		writes = append(writes, machine.Item("HSET", fmt.Sprint(i), "text", uniqueWords(i, 100)))
	}
	for strings.Contains(l.Admit(fsm.Transaction(nil, nil, writes), room), "OOM") { // find about the longest one that is not rolled back
		l.Says(":0", "DBSIZE")
		writes = writes[:len(writes)*9/10]
	}
	if got := search.Indexes(l.State()).Bytes(); got < room/4 || got > room/2 {
		t.Errorf("the index takes %d of %d bytes", got, room)
	}
}

// TestCheapIndexedWritesAreAdmitted: only what an index has to add counts.
func TestCheapIndexedWritesAreAdmitted(t *testing.T) {
	t.Parallel()
	l, long := machinetest.NewLatestLog(t), uniqueWords(0, 8000)
	l.Says("OK", "FT.CREATE i PREFIX 1 doc: SCHEMA text TEXT n NUMERIC")
	l.Ask("HSET", "doc:large", "text", long)
	for _, it := range [][]byte{
		machine.Item("HSET", "outside", "text", long), machine.Item("HSET", "doc:1", "other", long),
		machine.Item("HSET", "doc:2", "text", machinetest.Repeated("word", 5000)),
		machine.Item("HINCRBY", "doc:large", "n", "1"), machine.Item("HDEL", "doc:large", "n"), machine.Item("DEL", "doc:large"),
	} {
		if got := l.Admit(it, l.DataBytes()+200_000); got[0] == '-' || l.M.BuildsIndexes() {
			t.Errorf("%.40q: got %s, and building is %t", it, got, l.M.BuildsIndexes())
		}
	}
}

// TestIndexWaitsForRoom: a stored key whose terms do not fit stays out of the index, which is incomplete until there is room.
func TestIndexWaitsForRoom(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	l.Says("OK", "FT.CREATE i FILTER @public==1 SCHEMA text TEXT NOSTEM public NUMERIC")
	l.Ask("HSET", "doc", "text", uniqueWords(0, 30_000), "public", "0")
	limit := l.DataBytes() + 100_000
	for _, it := range [][]byte{machine.Item("HSET", "doc", "public", "1"), machine.Item("FT.CREATE", "j", "SCHEMA", "text", "TEXT"),
		fsm.BuildIndexes()} {
		l.Admit(it, limit)
		if l.DataBytes() > limit {
			t.Fatalf("%q: the data takes %d of %d bytes", it, l.DataBytes(), limit)
		}
	}
	l.Expect("-OOM", fsm.Limited(fsm.BuildIndexes(), limit, ""))
	l.Says("TRYAGAIN", "FT.SEARCH i 0r7 NOCONTENT")
	for l.M.BuildsIndexes() {
		l.Expect("OK", fsm.Limited(fsm.BuildIndexes(), 1<<30, ""))
	}
	l.Says("doc", "FT.SEARCH i 0r7 NOCONTENT")
	l.Says("doc", "FT.SEARCH j 0r7 NOCONTENT")
}

func TestDefinitionsCountAsMemory(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("x", 4000)
	for line, least := range map[string]int64{
		"FT.CREATE j PREFIX 50" + machinetest.Repeated(long+"#", 50) + " SCHEMA t TEXT":    200_000,
		"FT.CREATE j STOPWORDS 50" + machinetest.Repeated(long+"#", 50) + " SCHEMA t TEXT": 200_000,
		"FT.CREATE j ON JSON SCHEMA $" + strings.Repeat(".a", 2000) + " TEXT":              100_000,
		`FT.CREATE j ON JSON SCHEMA $[?@=~"(abcdefgh){999}"] TEXT`:                         300_000,
		"FT.ALTER i SCHEMA ADD" + machinetest.Repeated(long+"# AS field# NUMERIC", 50):     200_000,
		"FT.ALIASADD " + long + " i": 4000,
	} {
		for _, level := range []uint64{fsm.LevelOnce, fsm.LevelProduction} {
			l, it := machinetest.NewLog(t), machine.Item(strings.Fields(line)...)
			l.Apply(nil, fsm.SetLevel(level), machine.Item("FT.CREATE", "i", "SCHEMA", "t", "TEXT"))
			used, replicated, counts := l.M.Used(), l.DataBytes(), level == fsm.LevelProduction
			if got := l.Admit(it, replicated+least/2); strings.Contains(got, "OOM") != counts {
				t.Errorf("%.40s at level %d, without room: got %s", line, level, got)
			}
			l.Admit(it, 1<<30)
			if l.M.Used()-used < least || (l.DataBytes()-replicated >= least) != counts {
				t.Errorf("%.40s at level %d: %d bytes count, and %d for Apply", line, level, l.M.Used()-used, l.DataBytes()-replicated)
			}
		}
	}
}

// TestIndexOverheadCountsAsWork: commands pay for comparing their keys with prefixes, and for emptying indexes.
func TestIndexOverheadCountsAsWork(t *testing.T) {
	t.Parallel()
	long, prefixes := strings.Repeat("x", 640), ""
	for i := range long { // the worst case: a key that begins with long has to be compared with each of these
		prefixes += " " + long[:i] + "0"
	}
	for _, level := range []uint64{fsm.LevelOnce, fsm.LevelProduction} {
		l := machinetest.NewLog(t)
		l.Apply(nil, fsm.SetLevel(level))
		l.Says("OK", "FT.CREATE i PREFIX 640"+prefixes+" SCHEMA"+machinetest.Repeated("f# NUMERIC", 1000))
		l.Ask("SCRIPT", "LOAD", "redis.call(unpack(ARGV))") // or the first command would pay for compiling it
		for line, least := range map[string]int64{"SET " + long + " 1": 10_000, "DEL " + long + "a " + long + "b": 20_000, "SWAPDB 0 1": 10_000} {
			l.Admit(fsm.ForScript("default", machine.Item(strings.Fields("EVAL redis.call(unpack(ARGV)) 0 "+line)...)), 1<<30)
			if (l.Work() >= least) != (level == fsm.LevelProduction) {
				t.Errorf("%.20s at level %d: %d units", line, level, l.Work())
			}
		}
	}
}

// TestWorkingMemoryIsLimited: what a command needs only while it runs must fit too, because every node runs it.
func TestWorkingMemoryIsLimited(t *testing.T) {
	t.Parallel()
	for _, level := range []uint64{fsm.LevelOnce, fsm.LevelProduction} {
		l := machinetest.NewLog(t)
		l.Apply(nil, fsm.SetLevel(level))
		l.Says("OK", "FT.CREATE i ON JSON PREFIX 1 wide SCHEMA $.n NUMERIC")
		l.Says("OK", `JSON.SET wide $ ["`+strings.Repeat("x", 100_000)+`"]`)
		l.Says("OK", "JSON.SET deep $ "+strings.Repeat("[", 13)+strings.Repeat("]", 13))
		copies := " $[0" + strings.Repeat(",0", 15) + "]"
		items := [][]byte{machine.Item("JSON.DEL", "deep", "$"+strings.Repeat("[0,0]", 12))}
		for _, line := range []string{"JSON.GET wide" + copies, "JSON.MGET wide" + copies, "JSON.RESP wide" + copies,
			"FT.AGGREGATE i * LOAD 48" + machinetest.Repeated("$[0] AS a#", 16), "FT.SEARCH i * DIALECT 3 RETURN 1" + copies} {
			items = append(items, fsm.Transaction(nil, nil, [][]byte{machine.Item(strings.Fields(line)...)}))
		}
		for _, it := range items {
			if got := l.Admit(it, l.DataBytes()+1<<20); strings.Contains(got, "OOM") != (level == fsm.LevelProduction) {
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
		l := machinetest.NewLatestLog(t)
		l.Says("OK", "FT.CREATE i SCHEMA text TEXT NOSTEM tags TAG n NUMERIC")
		l.Ask(append([]string{"HSET", "doc"}, fields...)...)
		before := search.Indexes(l.State()).Bytes()
		got := l.Admit(fsm.Transaction(nil, nil, [][]byte{machine.Item("HSET", "doc", "views", "1")}), l.DataBytes()+100_000)
		if strings.Contains(got, "OOM") || l.M.BuildsIndexes() || search.Indexes(l.State()).Bytes() != before {
			t.Errorf("%s: got %q, and building is %t", name, got, l.M.BuildsIndexes())
		}
	}
}

// TestEstimateFollowsFieldTypes: the numbers of a vector are not terms, but those of a NUMERIC field are.
func TestEstimateFollowsFieldTypes(t *testing.T) {
	t.Parallel()
	const vector = "$.v VECTOR FLAT 6 TYPE FLOAT32 DIM 1536 DISTANCE_METRIC L2"
	numbers := "[" + strings.Join(strings.Fields(machinetest.Repeated("0.#1", 1536)), ",") + "]"
	for fields, want := range map[string]string{
		vector: "OK", vector + " $.t TEXT $.n NUMERIC": "OK", "$.t TEXT": "OK", "$.v NUMERIC": "OOM",
	} {
		l := machinetest.NewLatestLog(t)
		l.Says("OK", "FT.CREATE i ON JSON SCHEMA "+fields)
		l.Says("OK", "JSON.SET doc $ {}")
		for _, it := range [][]byte{machine.Item("JSON.SET", "doc", "$.v", numbers),
			machine.Item("JSON.SET", "new", "$", `{"t":"a\"b","n":1,"v":`+numbers+"}")} {
			if got := l.Admit(it, l.DataBytes()+100_000); !strings.Contains(got, want) || l.M.BuildsIndexes() {
				t.Errorf("%s, %.30q: got %q, want %s", fields, it, got, want)
			}
		}
	}
}

// TestEstimateCountsEachDocument: the limits of a document do not cap a write of several, and keys outside the index are free.
func TestEstimateCountsEachDocument(t *testing.T) {
	t.Parallel()
	text := `"` + uniqueWords(0, 10_000) + `"`
	l := machinetest.NewLatestLog(t)
	l.Says("OK", "FT.CREATE i ON JSON PREFIX 1 doc: SCHEMA $ TEXT")
	l.Expect("OK", fsm.Limited(machine.Item("JSON.MSET", "doc:small", "$", `"a"`, "outside", "$", text), 1<<20, ""))
	args := []string{"JSON.MSET"}
	for i := range 20 {
		args = append(args, fmt.Sprint("doc:", i), "$", text)
	}
	l.Expect("-OOM", fsm.Limited(machine.Item(args...), 80<<20, ""))
}

// TestEstimateFollowsDestination: only a key that arrives in database 0 is indexed.
func TestEstimateFollowsDestination(t *testing.T) {
	t.Parallel()
	in := func(args ...string) []byte {
		it := machine.Item(args[1:]...)
		it[0] = args[0][0] - '0' // the database
		return it
	}
	for line, want := range map[string]string{
		"1 MOVE a 0": "OOM", "1 COPY a b DB 0": "OOM", "0 COPY a b DB 0": "OOM",
		"0 MOVE a 1": ":1", "0 COPY a b DB 1": ":1", "1 COPY a b": ":1", "1 MOVE a 2": ":1",
	} {
		l := machinetest.NewLatestLog(t)
		l.Says("OK", "FT.CREATE i SCHEMA text TEXT NOSTEM")
		l.Expect(":1", in(line[:1], "HSET", "a", "text", uniqueWords(0, 8000)))
		if got := l.Admit(in(strings.Fields(line)...), l.DataBytes()+300_000); !strings.Contains(got, want) || l.M.BuildsIndexes() {
			t.Errorf("in database %s: got %q, want %s", line, got, want)
		}
	}
}

// TestIntermediateResultsNeedRoom: a query with a short reply can still need much memory.
func TestIntermediateResultsNeedRoom(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	l.Says("OK", "FT.CREATE i SCHEMA text TEXT NOSTEM")
	l.Ask("HSET", "doc", "text", strings.Repeat("x y ", 40_000))
	it := fsm.Transaction(nil, nil, [][]byte{machine.Item("FT.SEARCH", "i", `"x y"`, "NOCONTENT")})
	for room, want := range map[int64]string{1 << 20: "OOM", 8 << 20: "doc"} {
		if got := l.Admit(it, l.DataBytes()+room); !strings.Contains(got, want) {
			t.Errorf("with room for %d bytes: got %q, want %s", room, got, want)
		}
	}
}

// TestStalledIndexIsLeftOut: the error of a step names the key, and lets the leader build the other indexes.
func TestStalledIndexIsLeftOut(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	l.Ask("HSET", "large", "text", uniqueWords(0, 20_000))
	for i := range 20 {
		l.Ask("HSET", fmt.Sprint("doc:", i), "text", strings.Repeat("word ", 5000))
	}
	l.Ask("FT.CREATE", "a \"\n\xff", "PREFIX", "1", "large", "SCHEMA", "text", "TEXT")
	l.Says("OK", "FT.CREATE other PREFIX 1 doc: SCHEMA text TEXT")
	limit := l.DataBytes() + 1<<20
	stall := strings.Trim(l.Admit(fsm.BuildIndexes(), limit), "-\r\n")
	if !strings.HasSuffix(stall, `the key "large"`) {
		t.Fatalf("got %q", stall)
	}
	l.Says("TRYAGAIN", "FT.SEARCH other word NOCONTENT")
	got := "+OK"
	for strings.HasPrefix(got, "+OK") {
		got = l.Admit(fsm.BuildOtherIndexes([]string{machinetest.ErrOOM, stall}), limit)
	}
	if got[0] == '-' || !l.M.BuildsIndexes() {
		t.Errorf("the last step got %q, and building is %t", got, l.M.BuildsIndexes())
	}
	l.Says("doc:", "FT.SEARCH other word NOCONTENT")
}

// TestReadsNeedLocalRoom: the free memory of one node limits its reads, but never an entry.
func TestReadsNeedLocalRoom(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	l.M.LimitReadMemory(&machinetest.FreeBytes{Free: 1<<20 - 1})
	l.Says("OK", "JSON.SET k $ "+strings.Repeat("[", 20)+`"`+strings.Repeat("x", 100_000)+`"`+strings.Repeat("]", 20))
	l.Says("xxx", "JSON.GET k $")
	l.Says(machinetest.ErrReadMemory, "JSON.GET k $..*")
	script := machine.Item("EVAL_RO", "return redis.call('json.get', 'k', '$..*')", "0")
	for _, it := range [][]byte{machine.Item("JSON.GET", "k", "$..*"), fsm.ForScript("default", script)} {
		if got := l.Admit(fsm.Transaction(nil, nil, [][]byte{it}), 1<<30); !strings.Contains(got, "xxx") {
			t.Errorf("%q: got %.100s", it, got)
		}
	}
}
