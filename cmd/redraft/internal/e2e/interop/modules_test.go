package interop

import (
	"fmt"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/snapshot"
)

// fillModules creates a value of each module type, and an index with an alias.
func fillModules(p *harness.Node) *harness.Node {
	p.MustAll("BF.INSERT filter CAPACITY 2 ITEMS a b c", `JSON.SET doc:1 $ {"n":1,"tag":"red"}`, `JSON.SET doc:2 $ {"n":2.5}`,
		"FT.CREATE docs ON JSON PREFIX 1 doc: STOPWORDS 0 SCHEMA $.n AS n NUMERIC SORTABLE $.tag AS tag TAG $.t AS t TEXT WEIGHT 2 NOSTEM "+
			"$.v AS v VECTOR HNSW 8 TYPE FLOAT32 DIM 2 DISTANCE_METRIC IP EF_RUNTIME 7 INDEXMISSING", "FT.ALIASADD current docs")
	return p
}

func expectModules(p *harness.Node) {
	p.T.Helper()
	say := p.Talk()
	say("BF.MEXISTS filter a c z", "[1 1 0]")
	say("EVAL_RO return(redis.call('BF.EXISTS',KEYS[1],'a')+6) 1 filter", "7")
	say("JSON.GET doc:1", `{"n":1,"tag":"red"}`)
	say("FT.SEARCH current * NOCONTENT SORTBY n", "[2 doc:1 doc:2]")
}

func TestModulesMigrate(t *testing.T) { harness.Simulated(t, testModulesMigrate) }

func testModulesMigrate(t *harness.T) {
	from := fillModules(t.NewNode("from", "--cluster-enabled", "yes").Start().Ready())
	to := t.NewNode("to").Start().Ready()
	follow := "REPLICAOF " + strings.Replace(from.Addr, ":", " ", 1)
	to.MustAll("FT.CREATE docs SCHEMA other TAG")
	to.ExpectError("holds search indexes (1)", strings.Fields(follow)...)
	from.MustAll("ACL SETUSER replica on >secret +psync +replconf +ping +cluster|nodes") // with INFO, REPLICAOF would mean --join
	to.MustAll("CONFIG SET masteruser replica masterauth secret", follow)
	to.AwaitInfo("migration_stage", "streaming")
	expectModules(to)
	from.MustAll("BF.ADD filter z", "JSON.SET doc:1 $.n 3", "SET done 1")
	to.AwaitInfo("db0", "keys=4,expires=0,avg_ttl=0")
	say := to.Talk()
	say("BF.CARD filter", "4")
	say("FT.SEARCH current * NOCONTENT SORTBY n", "[2 doc:2 doc:1]")

	from.MustAll("FT.CREATE brief ON JSON PREFIX 1 doc:2 SCHEMA $.n NUMERIC", "FT.ALTER current SCHEMA ADD $.n AS m NUMERIC",
		"EVAL redis.call('del','done');redis.call('ft.create','late','SCHEMA','f','TAG') 0", "FT.ALIASADD next late", "DEL filter")
	source := from.Talk()
	source("MULTI", "OK")
	for _, line := range []string{"FT.ALIASUPDATE next docs", "FT.ALIASDEL current", "FT.DROPINDEX brief DD"} {
		source(line, "QUEUED")
	}
	source("EXEC", "[OK OK OK]")
	to.AwaitInfo("db0", "keys=1,expires=0,avg_ttl=0")
	say("FT._LIST", "[docs late]")
	say("FT.ALIASLIST docs", "[next]")
	say("FT.SEARCH next * NOCONTENT SORTBY m", "[1 doc:1]")

	from.MustAll(fmt.Sprint("CLUSTER FLUSHSLOT ", harness.KeySlot("doc:1")), "SET a 1", "SET b 1")
	to.AwaitInfo("db0", "keys=2,expires=0,avg_ttl=0")
	source("FT._LIST", "[docs late]")
	say("FT._LIST", "[docs late]")
}

// TestModulesInBackups restores and imports the backup of a cluster, before and after it is sharded. Then it undoes a flush.
func TestModulesInBackups(t *testing.T) { harness.Simulated(t, testModulesInBackups) }

func testModulesInBackups(t *harness.T) {
	c := t.StartUnspread(3)
	from := fillModules(c.Running()[0])
	from.MustAll("FT.DICTADD brands acme")
	for _, name := range []string{"whole", "spread"} {
		if name == "spread" {
			c.Spread()
		}
		file := filepath.Join(t.TempDir(), "backup.rdb")
		t.MustRun("backup", "-p", from.Port(), file)
		to := t.NewNode(name, "--restore", file).Start().Ready()
		expectModules(to)
		to.MustAll("FLUSHALL")
		t.ExpectRun(0, "import -p "+to.Port()+" "+file, " 3 keys restored", `created the search index "docs"`)
		expectModules(to)
		to.Talk()("FT.DICTDUMP brands", "[acme]")
	}
	from.MustAll("FLUSHDB") // this does not reach group 0
	from.AwaitOutput("was applied in entry", len(c.Groups())-1)
	file := filepath.Join(t.TempDir(), "before.rdb")
	t.MustRun("export", "--before-flush", "last", "--dir", from.Dir(), file)
	t.MustRun("import", "--keep-existing", "--db", "0", "-p", from.Port(), file)
	expectModules(from)
	from.Talk()("FT.DICTDUMP brands", "[acme]")
}

func TestModulesAfterUndo(t *testing.T) { harness.Simulated(t, testModulesAfterUndo) }

func testModulesAfterUndo(t *harness.T) {
	p := fillModules(t.NewNode("node").Start().Ready())
	file := filepath.Join(t.TempDir(), "before.rdb")
	p.MustAll("FLUSHALL")
	p.AwaitOutput("was applied in entry", 1)
	t.MustRun("export", "--before-flush", "last", "--dir", p.Dir(), file)
	t.MustRun("import", "--keep-existing", "-p", p.Port(), file)
	expectModules(p)
}

func TestModulesImport(t *testing.T) { harness.Simulated(t, testModulesImport) }

func testModulesImport(t *harness.T) {
	nodes := t.StartCluster(2, harness.AvoidElections()...)
	to := t.NewNode("to").Start().Ready()
	leader := harness.Leader(t, nodes)
	from := fillModules(nodes[leader])
	follower := nodes[1-leader]
	compare := "compare --with " + from.URL() + " -p " + to.Port()
	from.MustAll("FT.CREATE dropped SCHEMA f TAG", "FT.CREATE own SCHEMA f TAG",
		"FT.CREATE tuned SCHEMA v VECTOR SVS-VAMANA 10 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2 SEARCH_WINDOW_SIZE 33 EPSILON 0.25")
	to.MustAll("FT.CREATE own SCHEMA f TEXT")
	running := harness.StartImport(t, from.URL(), to)
	follower.MustAll("BF.ADD filter d", "BF.ADD new a", "FT.DROPINDEX dropped", "FT.ALTER docs SCHEMA ADD $.g AS g GEO") // none has an event
	running.EndImport(syscall.SIGINT, 0)
	expectModules(to)
	to.Talk()("FT.INFO docs", "ef_runtime 7")
	to.Talk()("FT.INFO tuned", "search_window_size 33 epsilon 0.25")
	t.ExpectRun(1, compare, "1 difference(s)", `"own": the definition differs`)

	to.MustAll("BF.ADD filter e", "JSON.SET doc:1 $.n 1.0", "FT.ALIASADD more docs", "FT.CREATE extra SCHEMA f TAG")
	t.ExpectRun(1, compare, `"filter": the value differs`, `"doc:1": the value differs`, `"docs": the aliases differ`, `"extra": only in redraft`)
	t.ExpectRun(0, "import --overwrite --from "+from.URL()+" -p "+to.Port(), `created the search index "own"`)
	t.ExpectRun(0, compare, "equal: 4 keys")
}

// TestTemporaryIndexKeepsItsKeys: neither an import nor a restore lets a temporary index delete its keys early.
func TestTemporaryIndexKeepsItsKeys(t *testing.T) {
	harness.Simulated(t, testTemporaryIndexKeepsItsKeys)
}

func testTemporaryIndexKeepsItsKeys(t *harness.T) {
	const create = "FT.CREATE i TEMPORARY 20 SCHEMA t TEXT"
	from := t.NewNode("from").Start().Ready()
	to := t.NewNode("to").Start().Ready()
	from.MustAll(create, "HSET doc t word")
	running := harness.StartImport(t, from.URL(), to)
	for range 3 {
		time.Sleep(10 * time.Second)
		from.MustAll("FT.SYNUPDATE i group word term")
	}
	running.EndImport(syscall.SIGINT, 0)
	to.Talk()("FT.SEARCH i term NOCONTENT", "[1 doc]")

	from.MustAll("FT.SYNUPDATE i group name")
	t.ExpectRun(0, "import --overwrite --from "+from.URL()+" -p "+to.Port(), `created the search index "i"`)
	to.Talk()("FT.SEARCH i name NOCONTENT", "[1 doc]")

	file := filepath.Join(t.TempDir(), "backup.rdb")
	t.MustRun("backup", "-p", to.Port(), file)
	t.NewNode("restored", "--restore", file).Start().Ready().Talk()("FT.SEARCH i name NOCONTENT", "[1 doc]")
}

func TestModulesInConsole(t *testing.T) { harness.Simulated(t, testModulesInConsole) }

func testModulesInConsole(t *harness.T) {
	p := t.MonitoredNode("node")
	keys := "http://" + p.MonitoredAt() + "/keys"
	fillModules(p.Start().Ready()).Must("JSON.SET", "large", "$", `"`+strings.Repeat("x", 2<<20)+`"`)
	harness.ExpectConsolePage(t, keys, 200, "ReJSON-RL", "MBbloom--")
	harness.ExpectConsolePage(t, keys+"?key=doc:1", 200, `"tag"</span>: <span class="good">"red"`)
	harness.ExpectConsolePage(t, keys+"?key=large", 200, "too large to show")
	harness.ExpectConsolePage(t, keys+"?key=filter", 200, "Length in items: 3", "Expansion rate")
}

// redisIndex returns the data of RediSearch 2.0 for an index with the text field f, which has options. language is the
// number of the index's language.
func redisIndex(name string, options, language int) string {
	payload := snapshot.AppendPayload(nil, snapshot.Version, func(w *snapshot.Writer) {
		w.ModuleKey(nil, snapshot.ModuleID{Name: "ft_index0", Version: 17}, func(w *snapshot.ModuleWriter) {
			for _, item := range []any{1, 1, name, 0x53, 1, "f", 1, options, -1, 0, 1.0, "HASH", 1, "", 0, 0, 0, 0, 1.0, language, 0, 0} {
				switch item := item.(type) {
				case int:
					w.Signed(int64(item))
				case float64:
					w.Double(item)
				case string:
					w.String([]byte(item + "\x00"))
				}
			}
		})
	})
	return "\xf7" + string(payload[1:len(payload)-10])
}

// TestModulesOfRedis loads an append-only file: a snapshot with indexes, and commands as the modules replicate them.
func TestModulesOfRedis(t *testing.T) { harness.Simulated(t, testModulesOfRedis) }

func testModulesOfRedis(t *harness.T) {
	const phonetic, english, unknownLanguage = 8, 0, 99
	const hash, end = "\x04\x01a\x01\x01f\x04word", "\xff\x00\x00\x00\x00\x00\x00\x00\x00"
	rdb := "REDIS0009" + redisIndex("plain", 0, english) + redisIndex("sounds", phonetic, english) +
		redisIndex("later", 0, unknownLanguage) + hash + end
	commands := harness.Encode(
		"HSET b f words g x", "HSET expired f word", "PEXPIREAT expired 1", "_FT._ALTERIFNX plain SCHEMA ADD g TAG",
		"_FT._ALIASADDIFNX current plain", "FT._CREATEIFNX brief SCHEMA f TAG", "BF.RESERVE full 0.001 1 NONSCALING", "BF.ADD full a",
		"BF.ADD full b", "FT._ALTERIFNX plain SCHEMA ADD g TAG", "SELECT 1", "_FT._DROPINDEXIFX brief _FORCEKEEPDOCS")
	file := t.WriteFile("appendonly.aof", rdb+strings.ReplaceAll(string(commands), " ", "_")) // Encode turns underscores into spaces
	p := t.NewNode("node1", "--restore", file, "--restore-skip-unsupported")
	p.RefusedWith([]string{"--restore-skip-unsupported=false"}, `the search index "later"`, "language")
	say := p.Start().Ready().Talk()
	p.AwaitOutput("skipped=1", 1)
	say("FT._LIST", "[plain sounds]")
	say("FT.SEARCH sounds wurd NOCONTENT", "[1 a]")
	say("FT.SEARCH current word NOCONTENT SORTBY f", "[2 a b]")
	say("FT.SEARCH current @g:{x} NOCONTENT", "[1 b]")

	say("FLUSHALL", "OK")
	command := "import -p " + p.Port() + " " + t.WriteFile("dump.rdb", rdb)
	t.ExpectRun(1, command, `the search index "later"`, "nothing was written")
	t.ExpectRun(0, command+" --skip-unsupported", `created the search index "plain"`)
	say("FT.SEARCH plain word NOCONTENT", "[1 a]")
}
