package search_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/internal/testsize"
	"github.com/redraftdb/redraft/fsm/internal/types/search"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/reply"
)

// TestIndexIsBuiltInSteps: a search is never partial, and neither writes nor restarts disturb the scan.
func TestIndexIsBuiltInSteps(t *testing.T) {
	t.Parallel()
	const keys = 5000
	l := machinetest.NewLatestLog(t)
	l.FillHashes(keys)
	for _, define := range []string{"FT.CREATE i SCHEMA n NUMERIC", "FT.ALTER i SCHEMA ADD text TEXT"} {
		l.Says("OK", define)
		steps := 0
		for ; l.M.BuildsIndexes(); steps++ {
			if l.M.Due() != 0 {
				t.Fatal("reads must wait for the log")
			}
			l.Says("TRYAGAIN The index is being built", "FT.SEARCH i *")
			l.Says("percent_indexed", "FT.INFO i")
			write := []string{"RENAME", fmt.Sprint("doc:", steps), fmt.Sprint("renamed:", steps)}
			if steps%8 == 0 {
				machinetest.CheckTwoMachines(l, new(reply.Recorder), write)
			} else {
				l.Ask(write...)
			}
			l.Apply(nil, fsm.BuildIndexes())
			if l.Work() > 300_000 {
				t.Fatalf("an entry has done %d units of work", l.Work())
			}
		}
		if steps < 2 {
			t.Errorf("%s has taken %d further entries", define, steps)
		}
		l.Says(fmt.Sprintf(":%d\n", keys), "FT.SEARCH i * LIMIT 0 0")
	}
	l.Says(fmt.Sprintf(":%d\n", keys), "FT.SEARCH i many LIMIT 0 0")
}

func TestIndexesAreInDatabase0(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	l.Says("OK", "FT.CREATE i SCHEMA n NUMERIC")
	l.DB = 1
	l.Says("OK", "FLUSHDB")
	l.Says("db != 0", "FT.CREATE other SCHEMA n NUMERIC")
	l.Says("are in database 0", "FT.SEARCH i *")
	l.Says("are in database 0", "FT.DROPINDEX i DD")
}

func TestIndexesCountAsMemory(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	l.FillHashes(100)
	before := l.M.Used()
	l.Says("OK", "FT.CREATE i SCHEMA text TEXT")
	if l.M.Used() < before+100*50 {
		t.Errorf("the index takes %d bytes", l.M.Used()-before)
	}
	l.Says("OK", "FT.DROPINDEX i")
	if l.M.Used() != before {
		t.Errorf("%d bytes are left", l.M.Used()-before)
	}
}

// TestSnapshotBytesCoverTheCache: a node reserves disk space by this estimate, so it must rise with the level that adds the cache.
func TestSnapshotBytesCoverTheCache(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLogAt(t, fsm.LevelOnce)
	l.Says("OK", "FT.CREATE i SCHEMA text TEXT")
	l.FillHashes(1000)
	estimate, size := l.M.SnapshotBytes(), len(l.Image())
	l.Apply(nil, fsm.SetLevel(fsm.LevelProduction))
	if rise, growth := l.M.SnapshotBytes()-estimate, int64(len(l.Image())-size); growth <= 0 || rise < growth {
		t.Errorf("the snapshot has grown by %d bytes, and the estimate by %d", growth, rise)
	}
}

// TestLongSearchLetsWritesPass: entries are applied while a search runs, and it does not see them.
func TestLongSearchLetsWritesPass(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	l.Says("OK", "FT.CREATE i SCHEMA n NUMERIC text TEXT")
	l.FillHashes(5000)
	words := strings.Fields("FT.AGGREGATE i many LOAD 1 @n" + strings.Repeat(" APPLY @n+1+1+1+1+1+1+1+1 AS n", 40) + " SORTBY 1 @n")
	want, writes := l.Ask(words...), 0
	var out reply.Recorder
	spec, args := l.Parse(words)
	l.M.Read(0, 1, []fsm.Call{{Spec: spec, Args: args, Out: &out, Gone: func(bool) bool {
		l.Says(":1", fmt.Sprint("DEL doc:", writes))
		writes++
		return false
	}}})
	if writes == 0 || out.String() != want || l.Ask(words...) == want {
		t.Errorf("beside %d writes: got %s, want %s", writes, &out, want)
	}
}

func TestIndexRights(t *testing.T) {
	t.Parallel()
	for rules, want := range map[string][2]bool{ // search, and delete
		"~*": {true, true}, "~a:* ~b*": {true, true}, "~[ab]:*": {true, true}, "%R~*": {true, false},
		"%W~*": {}, "~a:*": {}, "~a: ~b:": {}, "~a:* ~b:1*": {}, "~?[:*": {}, "~a:* ( +@all ~b:* )": {}, "( +get ~* )": {},
	} {
		l := machinetest.NewLatestLog(t)
		l.Apply(nil, fsm.SetUser("u", strings.Fields("on +@search "+rules)))
		l.Says("OK", "FT.CREATE i PREFIX 2 a: b: SCHEMA n NUMERIC")
		l.Says("OK", "FT.ALIASADD alias i")
		for i, line := range []string{"FT.SEARCH alias *", "FT.DROPINDEX i DD"} {
			var out reply.Recorder
			_, args := l.Parse(strings.Fields(line))
			l.Apply([]reply.Sink{&out}, logitem.Header{User: "u"}.Append(nil, args))
			if got := out.String(); (got[0] != '-') != want[i] || !want[i] && !strings.HasPrefix(got, "-NOPERM") {
				t.Errorf("%s with %s: %s", line, rules, got)
			}
		}
	}
}

// A searchModel has two groups, and compares their searches with what HGET and JSON.GET find.
type searchModel struct {
	*rand.Rand
	groups [2]*machinetest.Log
	move   *machinetest.Move
}

const modelTags, modelKeys = 4, 4

func modelKey(tag, i int) string { return fmt.Sprintf("%c{%d}%d", "dddx"[i], tag, i) }

func (s *searchModel) owner(key string) (number int) {
	if !s.groups[0].State().Serves(0, []byte(key), false) {
		return 1
	}
	return 0
}

func (s *searchModel) define() {
	root := s.groups[0]
	root.Apply(nil, fsm.DropIndexes())
	root.Says("OK", "FT.CREATE hashes PREFIX 1 d SCHEMA n NUMERIC n AS tag TAG n AS text TEXT")
	root.Says("OK", "FT.CREATE documents ON JSON PREFIX 1 d SCHEMA $.n[0] AS n NUMERIC "+
		"$.n AS v VECTOR HNSW 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2")
	s.groups[1].CopySharedFrom(root)
}

// write changes a key in one of all the ways that there are. Long values travel as pieces and effects.
func (s *searchModel) write() {
	tag := s.IntN(modelTags)
	key, other := modelKey(tag, s.IntN(modelKeys)), modelKey(tag, s.IntN(modelKeys))
	lines := []string{"HSET KEY n NUMBER", "HSET KEY n NUMBER pad LONG", "HINCRBY KEY n 1", "HDEL KEY n", "HPEXPIRE KEY 5 FIELDS 1 n",
		"HGETDEL KEY FIELDS 1 n", `JSON.SET KEY $ {"n":[NUMBER]}`, `JSON.SET KEY $ {"n":[NUMBER],"pad":"LONG"}`, "JSON.NUMINCRBY KEY $.n[0] 1",
		"JSON.DEL KEY $.n", "DEL KEY", "SET KEY NUMBER PX 9", "PEXPIRE KEY 5", "PERSIST KEY", "RENAME KEY OTHER", "COPY KEY OTHER REPLACE",
		"EVAL redis.call('RESTORE',KEYS[2],0,redis.call('DUMP',KEYS[1]),'REPLACE') 2 KEY OTHER", "redraft-evict" + " KEY"}
	fill := strings.NewReplacer("KEYS", "KEYS", "KEY", key, "OTHER", other, "NUMBER", fmt.Sprint(s.IntN(3)), "LONG", strings.Repeat("x", 5000))
	l := s.groups[s.owner(key)]
	l.Stamp++
	l.Ask(strings.Fields(fill.Replace(lines[s.IntN(len(lines))]))...)
}

func (s *searchModel) step() {
	n := s.IntN(100)
	switch {
	case n < 4 && s.move == nil:
		key := modelKey(s.IntN(modelTags), 0)
		s.move = machinetest.BeginMove(s.groups[s.owner(key)], s.groups[1-s.owner(key)], machinetest.SlotsOf(key))
	case n < 4:
		s.move.Freeze().Give().Finish()
		s.move.Sender.Close()
		s.move = nil
	case n < 20 && s.move != nil:
		s.move.Send()
	case n == 20:
		s.define()
	case n == 21 || n == 22:
		if l := s.groups[n-21]; s.move == nil || s.move.Target == l {
			machinetest.CheckTwoMachines(l, new(reply.Recorder), []string{"FT._LIST"})
		}
	default:
		s.write()
	}
}

// scan returns the keys with the prefix of the indexes for which a command answers with want.
func (s *searchModel) scan(name, field, want string) (keys []string) {
	for i := range modelTags * modelKeys {
		if key := modelKey(i/modelKeys, i%modelKeys); key[0] == 'd' &&
			s.groups[s.owner(key)].Ask(name, key, field) == strconv.Quote(want)+"\n" {
			keys = append(keys, key)
		}
	}
	return keys
}

// merged returns the reply to a query, from the parts of groups.
func merged(words []string, groups ...*machinetest.Log) string {
	spec, args := groups[0].Parse(words)
	var parts [][]byte
	var out reply.Recorder
	for round := args; round != nil; round, _ = fsm.IndexHooksOf(spec).NextRound(round, parts) {
		parts = nil
		for _, l := range groups {
			l.M.Read(0, 1, []fsm.Call{{Spec: spec, Args: round, Out: &out, Partial: true}})
			part, err := strconv.Unquote(strings.TrimSpace(out.String()))
			if err != nil {
				l.T.Fatalf("%q: %s", words, &out)
			}
			parts = append(parts, []byte(part))
			out.Reset()
		}
	}
	groups[0].M.Merge(spec, args, parts, &out)
	return out.String()
}

// TestSearchAgreesWithScan runs random writes, restarts and moves. After each, queries must find the keys that a scan finds.
func TestSearchAgreesWithScan(t *testing.T) {
	t.Parallel()
	seed, root := rand.Uint64(), machinetest.NewLatestLog(t)
	root.Apply(nil, fsm.SetParameters(fsm.Setting{Name: "maxmemory-policy", Value: "allkeys-lru"}))
	s := searchModel{Rand: rand.New(rand.NewPCG(seed, 0)), groups: [2]*machinetest.Log{root, machinetest.NewDataLog(root, 1)}}
	s.define()
	keysIn, found := regexp.MustCompile(`.\{\d\}\d`), 0
	for step := range testsize.Of(2000, 100_000) {
		s.step()
		hashes, documents := s.scan("HGET", "n", "1"), s.scan("JSON.GET", "$.n", "[[1]]")
		found += min(len(hashes), len(documents))
		for query, want := range map[[2]string][]string{
			{"hashes", "@n:[1 1]"}: hashes, {"hashes", "@tag:{1}"}: hashes, {"hashes", "@text:1"}: hashes,
			{"documents", "@n:[1 1]"}: documents, {"documents", "@v:[VECTOR_RANGE 0.5 $one]"}: documents,
		} {
			words := append([]string{"FT.SEARCH", query[0], query[1], "PARAMS", "2", "one", "\x00\x00\x80\x3f"},
				strings.Fields("NOCONTENT LIMIT 0 100 DIALECT 2")...)
			got := merged(words, s.groups[:]...)
			if !slices.Equal(slices.Sorted(slices.Values(keysIn.FindAllString(got, -1))), want) {
				t.Fatalf("seed %d, step %d, %q: got %s, want %q", seed, step, query, got, want)
			}
		}
	}
	if found == 0 {
		t.Errorf("seed %d: no query has found anything", seed)
	}
}

// TestPartsOfOtherDefinitions: a group that has missed a change of an index must not contribute rows of the old one.
func TestPartsOfOtherDefinitions(t *testing.T) {
	t.Parallel()
	root := machinetest.NewLatestLog(t)
	root.Says("OK", "FT.CREATE i SCHEMA n NUMERIC")
	data, query := machinetest.NewDataLog(root, 1), []string{"FT.SEARCH", "i", "*"}
	data.Says("cannot be changed", "FT.DROPINDEX i")
	data.Says("TRYAGAIN", "FT.SEARCH i *")
	root.Says("OK", "FT.ALTER i SCHEMA ADD t TAG")
	if got := merged(query, root, data); !fsm.IsIndexBusy(strings.Trim(got, "-\n")) {
		t.Errorf("before the copy: %s", got)
	}
	data.CopySharedFrom(root)
	if got := merged(query, root, data); got != "*1\n  :0\n" ||
		!bytes.Equal(search.Indexes(data.State()).Encode(), search.Indexes(root.State()).Encode()) {
		t.Errorf("after the copy: %s", got)
	}
}

// TestExpiryOfAwaitedKeyIsIndexed: the machine deletes this key behind the last command of an entry.
func TestExpiryOfAwaitedKeyIsIndexed(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	l.Says("OK", "FT.CREATE i SCHEMA t TEXT")
	origin := logitem.Origin{Node: "n1", Session: 1, Request: 1}
	l.Apply(nil, fsm.SetParameters(fsm.Setting{Name: fsm.ParamActiveExpire, Value: "0"}),
		machine.Item("redraft-blocking", string(origin.Append(nil)), string(machine.Item("BLPOP", "k", "0"))))
	l.DB = 1
	l.Says(":1", "HSET k t x")
	l.Says(":1", "PEXPIRE k 1")
	l.Stamp += 10
	l.Apply(nil, fsm.Transaction(nil, nil, [][]byte{machine.Item("LPUSH", "k", "x"), machine.Item("SWAPDB", "0", "1")}))
	l.Restart()
	if l.State().Databases[0].Stored() != 0 {
		t.Error("the key was not deleted")
	}
}

// TestIndexingOfManyKeysIsLimited: indexing cannot be stopped, so a command with too many indexed keys is refused beforehand.
func TestIndexingOfManyKeysIsLimited(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	l.Says("OK", "FT.CREATE i PREFIX 1 doc: SCHEMA v VECTOR HNSW 6 TYPE INT8 DIM 1 DISTANCE_METRIC L2")
	l.FillHashes(100)
	l.LimitWork(1_000_000)
	l.Says(machinetest.ErrTooMuchWork, "DEL"+machinetest.Repeated("doc:#", 100))
	l.Says(":20", "DEL"+machinetest.Repeated("doc:#", 20)+machinetest.Repeated("other:#", 100))
}
