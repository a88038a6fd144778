package interop

import (
	"fmt"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// This file takes the probabilistic types, time series, vector sets and suggestions through every way into and out of a cluster.

// typeKeys is the number of keys that fillTypes creates.
const typeKeys = 9

// fillTypes creates a value of each type. The time series has two rules, and both have an open bucket.
func fillTypes(p *harness.Node) *harness.Node {
	p.MustAll("CF.INSERT cuckoo CAPACITY 64 ITEMS a b b", "CMS.INITBYDIM cms 50 3", "CMS.INCRBY cms a 5 b 2",
		"TOPK.RESERVE topk 2 50 3 0.9", "TOPK.ADD topk a b b", "TDIGEST.CREATE digest", "TDIGEST.ADD digest 1 2 3",
		"TS.CREATE {t}raw LABELS room kitchen", "TS.CREATE {t}sums", "TS.CREATE {t}means",
		"TS.CREATERULE {t}raw {t}sums AGGREGATION sum 10", "TS.CREATERULE {t}raw {t}means AGGREGATION avg 25 2",
		"TS.MADD {t}raw 3 1 {t}raw 4 2 {t}raw 11 3 {t}raw 12 4",
		`VADD vectors VALUES 2 1 0 east SETATTR {"n":1}`, "VADD vectors VALUES 2 0 1 north", "FT.SUGADD words hello 1 PAYLOAD greeting")
	return p
}

func expectTypes(p *harness.Node) {
	p.T.Helper()
	say := p.Talk()
	say("CF.COUNT cuckoo b", "2")
	say("CMS.QUERY cms a b", "[5 2]")
	say("TOPK.LIST topk WITHCOUNT", "[b 2 a 1]")
	say("TDIGEST.MAX digest", "3")
	say("TS.QUERYINDEX room=kitchen", "[{t}raw]")
	say("TS.RANGE {t}sums - + LATEST", "[[0 3] [10 7]]")
	say("TS.RANGE {t}means - + LATEST", "[[2 2.5]]")
	say("VSIM vectors VALUES 2 1 3", "[north east]")
	say("VGETATTR vectors east", `{"n":1}`)
	say("FT.SUGGET words he WITHPAYLOADS", "[hello greeting]")
}

// changeTypes changes each value of fillTypes. Only the changes to {t}raw and {t}means have keyspace events.
func changeTypes(p *harness.Node) {
	p.MustAll("CF.DEL cuckoo b", "CMS.INCRBY cms a 1", "TOPK.INCRBY topk c 9", "TDIGEST.ADD digest 8", "TS.DEL {t}raw 3 3",
		"TS.ADD {t}raw 13 1", "TS.DELETERULE {t}raw {t}means", "VREM vectors north", "FT.SUGADD words help 5")
}

func expectChangedTypes(p *harness.Node) {
	p.T.Helper()
	say := p.Talk()
	say("CF.COUNT cuckoo b", "1")
	say("CMS.QUERY cms a", "[6]")
	say("TOPK.LIST topk", "[c b]")
	say("TDIGEST.MAX digest", "8")
	say("TS.RANGE {t}sums - + LATEST", "[[0 2] [10 8]]")
	say("TS.RANGE {t}means - + LATEST", "[]")
	say("VCARD vectors", "1")
	say("FT.SUGGET words he", "[help hello]")
}

// TestTypesInBackups restores and imports the backup of a cluster, before and after it is sharded.
func TestTypesInBackups(t *testing.T) { harness.Simulated(t, testTypesInBackups) }

func testTypesInBackups(t *harness.T) {
	c := t.StartUnspread(3)
	from := fillTypes(c.Running()[0])
	for _, name := range []string{"whole", "sharded"} {
		if name == "sharded" {
			c.Spread()
			expectTypes(from)
		}
		file := filepath.Join(t.TempDir(), "backup.rdb")
		t.MustRun("backup", "-p", from.Port(), file)
		to := t.NewNode(name, "--restore", file).Start().Ready()
		expectTypes(to)
		to.MustAll("FLUSHALL")
		t.ExpectRun(0, "import -p "+to.Port()+" "+file, fmt.Sprint(" ", typeKeys, " keys restored"))
		expectTypes(to)
		t.ExpectRun(0, "compare --with "+from.URL()+" -p "+to.Port(), fmt.Sprint("equal: ", typeKeys, " keys"))
		changeTypes(to)
		expectChangedTypes(to)
	}
}

func TestTypesMigrate(t *testing.T) { harness.Simulated(t, testTypesMigrate) }

func testTypesMigrate(t *harness.T) {
	from := fillTypes(t.NewNode("from").Start().Ready())
	to := t.NewNode("to").Start().Ready()
	from.MustAll("ACL SETUSER replica on >secret +psync +replconf +ping") // with INFO, REPLICAOF would mean --join
	to.MustAll("CONFIG SET masteruser replica masterauth secret", "REPLICAOF "+strings.Replace(from.Addr, ":", " ", 1))
	to.AwaitInfo("migration_stage", "streaming")
	expectTypes(to)
	changeTypes(from)
	from.MustAll("TS.ADD now * 1", "TS.INCRBY counter 1", "SET done 1")
	to.AwaitInfo("db0", fmt.Sprint("keys=", typeKeys+3, ",expires=0,avg_ttl=0"))
	expectChangedTypes(to)
	t.ExpectRun(0, "compare --with "+from.URL()+" -p "+to.Port(), "equal: ")
}

func TestTypesImport(t *testing.T) {
	for _, changes := range []string{"events", "compare"} {
		t.Run(changes, func(t *testing.T) {
			harness.Simulated(t, func(t *harness.T) {
				from := fillTypes(t.NewNode("from").Start().Ready())
				to := t.NewNode("to").Start().Ready()
				running := harness.StartImport(t, from.URL(), to, "--changes", changes)
				changeTypes(from)
				running.EndImport(syscall.SIGINT, 0)
				expectChangedTypes(to)
				t.ExpectRun(0, "compare --with "+from.URL()+" -p "+to.Port(), "equal: ")
			})
		})
	}
}

// TestTypesCompare: compare must notice a change to each type, and an import must repair it.
func TestTypesCompare(t *testing.T) { harness.Simulated(t, testTypesCompare) }

func testTypesCompare(t *harness.T) {
	from := fillTypes(t.NewNode("from").Start().Ready())
	to := t.NewNode("to").Start().Ready()
	compare := "compare --with " + from.URL() + " -p " + to.Port()
	importing := "import --from " + from.URL() + " -p " + to.Port()
	t.ExpectRun(0, importing+" --keep-existing", fmt.Sprint(" ", typeKeys, " keys restored"))
	expectTypes(to)
	t.ExpectRun(0, compare, "equal: ")

	changeTypes(to)
	t.ExpectRun(1, compare, "8 difference(s)", `"topk": the estimates differ`, `"{t}sums": the value differs`)
	t.ExpectRun(0, importing+" --overwrite", "")
	expectTypes(to)

	to.MustAll("TS.DELETERULE {t}raw {t}sums", "TS.CREATERULE {t}raw {t}sums AGGREGATION max 10", "TS.ALTER {t}means LABELS a b",
		"VSETATTR vectors east {}")
	t.ExpectRun(1, compare, "3 difference(s)", `"{t}raw": the compaction rules differ`, `"{t}means": the value differs`, `"vectors"`)
	t.ExpectRun(0, importing+" --overwrite", "")
	expectTypes(to)
	t.ExpectRun(0, compare, "equal: ")
}

// TestRulesAcrossSlots: a sharded cluster cannot have a rule between two slots, and an import must not lose it silently.
func TestRulesAcrossSlots(t *testing.T) { harness.Simulated(t, testRulesAcrossSlots) }

func testRulesAcrossSlots(t *harness.T) {
	from := fillTypes(t.NewNode("from").Start().Ready())
	from.MustAll("TS.CREATE elsewhere", "TS.CREATERULE {t}raw elsewhere AGGREGATION max 10")
	c := t.StartUnspread(3)
	c.Spread()
	to := c.Running()[0]
	importing := "import --overwrite --from " + from.URL() + " -p " + to.Port()
	t.ExpectRun(1, importing, `the compaction rule to "elsewhere"`, "--skip-unsupported")
	t.ExpectRun(0, importing+" --skip-unsupported", `skipped the compaction rule to "elsewhere"`)
	expectTypes(to)

	file := filepath.Join(t.TempDir(), "backup.rdb")
	t.MustRun("backup", "-p", from.Port(), file)
	to.MustAll("FLUSHALL")
	const rule = `the compaction rule between "elsewhere" and "{t}raw"`
	t.ExpectRun(1, "import -p "+to.Port()+" "+file, rule, "--skip-unsupported", "nothing was written")
	t.ExpectRun(0, "import --skip-unsupported -p "+to.Port()+" "+file, "skipped "+rule)
	expectTypes(to)
}

// TestVectorSetsImport imports from Redis, whose graph differs from ours, and whose counters show the writes that have no events.
func TestVectorSetsImport(t *testing.T) {
	harness.Loopback(t, func(t *harness.T) {
		from, to := t.StartReference(redistest.Redis86), t.NewNode("to").Start().Ready()
		for i := range 150 {
			for _, kind := range []string{"Q8", "NOQUANT", "BIN"} {
				from.MustAll(fmt.Sprintf(`VADD %s VALUES 3 %d -0.3 %d.7 e%d %[1]s SETATTR {"n":%[2]d}`, kind, i, i%7, i))
			}
		}
		running := harness.StartImport(t, from.URL(), to)
		from.MustAll("VREM Q8 e99", "VADD new VALUES 2 1 2 e")
		running.EndImport(syscall.SIGINT, 0)
		compare := "compare --with " + from.URL() + " -p " + to.Port()
		t.ExpectRun(0, compare, "equal: 4 keys")
		to.MustAll("VREM NOQUANT e99", `VADD NOQUANT VALUES 3 1 2 3 e99 NOQUANT SETATTR {"n":99}`)
		t.ExpectRun(1, compare, "1 difference(s)", `"NOQUANT": the value differs`)
	})
}

func TestTypesInConsole(t *testing.T) { harness.Simulated(t, testTypesInConsole) }

func testTypesInConsole(t *harness.T) {
	p := t.MonitoredNode("node")
	keys := "http://" + p.MonitoredAt() + "/keys"
	fillTypes(p.Start().Ready())
	for i := range 60 {
		p.MustAll(fmt.Sprint("TS.ADD long ", 1000+i, " 1"), fmt.Sprint("VADD many VALUES 2 1 2 e", 10+i), fmt.Sprint("FT.SUGADD all w", i, " 1"))
	}
	for query, want := range map[string][]string{
		"cuckoo":           {"Length in items: 3", "Bucket size"},
		"cms":              {"Length in occurrences: 7", "depth"},
		"topk":             {">b<", ">2<", "decay"},
		"digest":           {"Length in observations: 3", "0.999", "Compression"},
		"%7Bt%7Draw":       {"Length in samples: 4", ">12<", "kitchen", "{t}means", "AVG"},
		"vectors":          {"Length in elements: 2", "north", ">0 1<", `"n"</span>`, "quant-type"},
		"words":            {"Length in suggestions: 1", "hello", "greeting"},
		"all":              {"and 10 more"},
		"long":             {">1059<", ">1010<", "cursor=1009"},
		"long&cursor=1009": {">1009<", ">1000<"},
		"many":             {">e59<", "cursor=%5Be60"},
		"many&cursor=[e60": {">e60<", ">e69<"},
	} {
		harness.ExpectConsolePage(t, keys+"?key="+query, 200, want...)
	}
}
