package versions

import (
	"fmt"
	"math"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestRandomMigration sends random writes to each real server while a cluster follows it. After each round both must have the same data.
// At the end a new node loads the server's AOF, which was rewritten as commands in the middle.
func TestRandomMigration(t *testing.T) {
	t.Parallel()
	for _, server := range []redistest.Reference{redistest.Redis86, redistest.Valkey91} {
		for _, version := range []string{"7.0", "8.6"} {
			t.Run(fmt.Sprint(server, " to ", version), func(t *testing.T) {
				harness.Processes(t, func(t *harness.T) { testRandomMigration(t, server, version) })
			})
		}
	}
}

func testRandomMigration(t *harness.T, server redistest.Reference, version string) {
	const round = 2500
	old := t.StartReference(server, "--appendonly", "yes", "--aof-use-rdb-preamble", "no", "--hz", "100")
	w := newRandomWriter(t, old)
	w.write(round)
	nodes := t.StartCluster(3, harness.AvoidElections("--redis-version", version)...)
	nodes[0].Must("REPLICAOF", "127.0.0.1", old.Port())
	rounds := harness.Size(4, 40)
	for i := range rounds {
		if i == 1 { // these commands must not stop the migration, but their results cannot be compared
			w.undefined = true
			w.write(round)
			w.undefined = false
			old.Must("FLUSHALL")
		}
		if i == rounds/2 {
			old.Must("BGREWRITEAOF")
		}
		w.write(round)
		time.Sleep(2 * shortDeadline)
		awaitMigrated(t, old, nodes[0])
		t.MustRun("compare", "--with", old.URL(), "--to", nodes[0].URL())
	}
	w.partial = true // the data may differ now, but the migration must continue
	w.write(round)
	old.MustAll("HSETEX persisted PX 200 FIELDS 1 f v", "HPERSIST persisted FIELDS 1 f") // see reloadAOF
	time.Sleep(2 * shortDeadline)
	awaitMigrated(t, old, nodes[0])
	old.AwaitInfo("sync_full", "1")
	harness.Agree(t, nodes)

	old.AwaitInfo("aof_rewrite_in_progress", "0")
	old.Must("WAITAOF", "1", "0", "0")
	loaded := t.NewNode("loaded", "--redis-version", version, "--restore", filepath.Join(old.Dir(), "appendonlydir")).Start().Ready()
	reloadAOF(old)
	t.MustRun("compare", "--with", old.URL(), "--to", loaded.URL())
}

// reloadAOF makes a server forget what its file lacks, such as pending entries that were deleted. Its hashes stay as they are: Redis 8.6
// replays no HPERSIST for a field whose earlier deadline has passed by now, and so loses the field.
func reloadAOF(old *harness.Node) {
	const script = `local commands = {}
for db = 0, 15 do
  redis.call('SELECT', db)
  for _, key in ipairs(redis.call('SCAN', 0, 'COUNT', 1000000, 'TYPE', 'hash')[2]) do
    local deadline = string.format('%d', math.max(0, redis.call('PEXPIRETIME', key)))
    table.insert(commands, {db, 'RESTORE', key, deadline, redis.call('DUMP', key), 'REPLACE', 'ABSTTL'})
  end
end
return cmsgpack.pack(commands)`
	hashes := fmt.Sprint(old.Must("EVAL", script, "0"))
	old.Must("DEBUG", "LOADAOF")
	old.Must("EVAL", `for _, c in ipairs(cmsgpack.unpack(ARGV[1])) do redis.call('SELECT', c[1]) redis.call(unpack(c, 2)) end`, "0", hashes)
}

// awaitMigrated waits until a node has all writes of the old server.
func awaitMigrated(t *harness.T, old, p *harness.Node) {
	want := fmt.Sprint(old.Must("INCR", "round"))
	redistest.Eventually(t, "the migration to catch up", func() bool {
		if problem, _ := p.InfoField("migration_error"); problem != "" {
			t.Fatalf("the migration has stopped: %s", problem)
		}
		got, _ := p.Ask("GET", "round")
		return got == want
	})
}

// TestMigrationOfPolygons: Valkey misses points in some wide polygons. The cluster must store what Valkey has stored, and after the cut-over
// Valkey must store what the cluster has.
func TestMigrationOfPolygons(t *testing.T) { harness.Loopback(t, testMigrationOfPolygons) }

func testMigrationOfPolygons(t *harness.T) {
	old, node := t.StartReference(redistest.Valkey91), t.NewNode("node").Start().Ready()
	node.Must("REPLICAOF", "127.0.0.1", old.Port())
	rnd := rand.New(rand.NewPCG(1, 2))
	point := func(longitude float64) []string {
		return []string{fmt.Sprint(longitude), fmt.Sprint(120*rnd.Float64() - 60)}
	}
	for i := range 200 {
		old.Must(slices.Concat([]string{"GEOADD", "places"}, point(360*rnd.Float64()-180), []string{fmt.Sprint(i)})...)
	}
	awaitMigrated(t, old, node)
	var searches [][]string
	for i := range 300 {
		words := []string{"GEOSEARCHSTORE", fmt.Sprint("found:", i), "places", "BYPOLYGON", "3"}
		for range 3 {
			fromDateLine := math.Ldexp(180, -i%8) * rnd.Float64()
			words = append(words, point(math.Copysign(180-fromDateLine, rnd.Float64()-0.5))...)
		}
		old.Must(words...)
		searches = append(searches, words)
	}
	awaitMigrated(t, old, node)
	t.MustRun("migrate", "--yes", "--from", old.URL(), "--to", node.URL()) // compares both sides

	missed := 0
	for _, words := range searches {
		if before := node.Must("ZCARD", words[1]); node.Must(words...) != before {
			missed++
		}
	}
	if missed == 0 {
		t.Error("Valkey has found the same points as redraft in every polygon")
	}
	node.Must("SET", "done", "1")
	redistest.Eventually(t, "the old server to catch up", func() bool { return old.Must("GET", "done") == "1" })
	t.MustRun("compare", "--with", old.URL(), "--to", node.URL())
}

// TestOverflowsOfOtherServers loads commands that Redis and Valkey write only because their numbers overflow.
func TestOverflowsOfOtherServers(t *testing.T) { harness.Simulated(t, testOverflowsOfOtherServers) }

func testOverflowsOfOtherServers(t *harness.T) {
	aof := harness.Encode("SELECT 0", "RPUSH list a b", "LSET list 4294967297 c",
		"XGROUP CREATE stream group 0 MKSTREAM", "XGROUP SETID stream group 1-1 ENTRIESREAD -9223372036854775808")
	p := t.NewNode("node", "--restore", t.WriteFile("appendonly.aof", string(aof))).Start().Ready()
	say := p.Talk()
	say("LRANGE list 0 -1", "[a c]")
	say("XINFO GROUPS stream", "last-delivered-id 1-1 entries-read <nil>")
	p.ExpectError("index out of range", "LSET", "list", "4294967297", "d")
}
