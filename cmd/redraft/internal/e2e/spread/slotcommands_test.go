package spread

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/resp/client"
)

// follow sends a line to a node, and to the nodes that MOVED names.
func follow(c *harness.SpreadCluster, p *harness.Node, line string) any {
	c.T.Helper()
	for {
		answer, err := p.Ask(strings.Fields(line)...)
		if err == nil {
			return answer
		}
		words := strings.Fields(err.Error())
		p = c.Node(words[len(words)-1])
		if p == nil {
			c.T.Fatalf("%s: %v", line, err)
		}
	}
}

// expectClusterScan checks that a whole CLUSTERSCAN returns each of the given keys once. It calls between after each page, unless between
// is nil.
func expectClusterScan(c *harness.SpreadCluster, options string, want []string, between func()) {
	c.T.Helper()
	var got []string
	for cursor, more := "0", true; more; more = cursor != "0" {
		page := follow(c, c.Nodes[1], "CLUSTERSCAN "+cursor+" "+options).([]any)
		cursor = page[0].(string)
		got = append(got, harness.SortedTexts(page[1])...)
		if between != nil {
			between()
		}
	}
	slices.Sort(got)
	if !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		c.T.Errorf("CLUSTERSCAN with %q returns %q, want %q", options, got, want)
	}
}

// TestKeysBySlot runs CLUSTERSCAN, FLUSHSLOT and TRIMSLOTS with one group, and with three. The hash tag k596 has slot 0.
func TestKeysBySlot(t *testing.T) { harness.Simulated(t, testKeysBySlot) }

func testKeysBySlot(t *harness.T) {
	c := t.StartUnspread(3, "--cluster-enabled", "yes")
	var tagged, others []string
	for i := range 20 {
		tagged, others = append(tagged, fmt.Sprint("{k596}", i)), append(others, fmt.Sprint("key", i))
		follow(c, c.Nodes[0], "SADD "+others[i]+" m")
	}
	for _, change := range []func(){c.Spread, c.Gather} {
		fill := "MSET " + strings.Join(tagged, " v ") + " v"
		follow(c, c.Nodes[0], fill)
		expectClusterScan(c, "SLOT 0 COUNT 7", tagged, nil)
		expectClusterScan(c, "MATCH {k596}1?", tagged[10:], nil)
		expectClusterScan(c, "MATCH key7", others[7:8], nil)
		expectClusterScan(c, "MATCH key7 SLOT 0", nil, nil)
		expectClusterScan(c, "TYPE set", others, nil)
		for _, p := range c.Nodes {
			p.Must("CLUSTER", "FLUSHSLOT", "0", "SYNC")
		}
		expectClusterScan(c, "", others, nil)
		follow(c, c.Nodes[0], fill)
		pages := 0
		expectClusterScan(c, "COUNT 3", slices.Concat(tagged, others), func() {
			pages++
			if pages == 3 {
				change()
			}
		})
	}
	harness.Agree(t, c.Nodes)
	c.Nodes[0].ExpectError("the slot 5 is served", "TRIMSLOTS", "RANGES", "1", "5", "9")
}

// TestSlotJobs moves slots with the commands of Redis 8 and Valkey 9, and changes the role of a master that has none left.
func TestSlotJobs(t *testing.T) { harness.Simulated(t, testSlotJobs) }

func testSlotJobs(t *harness.T) {
	c := t.StartSpread(3, "--cluster-enabled", "yes", "--redis-version", "8.6")
	a, b := c.Nodes[0], c.Nodes[1]
	c.Move("0-16383", a)
	source, target := a.Talk(), b.Talk()
	a.MustAll("RPUSH {k596} 1 2", "MSET {k596}1 20 {k596}2 10", "SETRANGE {k596}large 1000000 x", "CONFIG SET cluster-move-rate 1000")
	source("CLUSTER MIGRATION IMPORT 0 9", "already the owner")
	id := b.Must("CLUSTER", "MIGRATION", "IMPORT", "5", "9", "0", "4").(string)
	target("CLUSTER MIGRATION STATUS ID "+id, "slots 0-9 source "+clusterName(a)+" dest "+clusterName(b)+" operation import")
	target("CLUSTER INFO", "cluster_slot_migration_active_tasks:1")
	target("CLUSTER MIGRATION IMPORT 0 20", "overlapping import exists for slot range: 0-20")
	target("CLUSTER SETSLOT 0 NODE "+clusterName(b)+" TIMEOUT 100", "TRYAGAIN")
	target("CLUSTER MIGRATION CANCEL ID other", "0 <nil>")
	target("CLUSTER MIGRATION CANCEL ALL", "1 <nil>")
	target("CLUSTER MIGRATION STATUS ALL", "state canceled")
	c.Settle()

	id = b.Must("CLUSTER", "MIGRATION", "IMPORT", "0", "9").(string)
	source("SORT {k596} BY {k596}* GET # GET {k596}* STORE {k596}sorted", "4 <nil>")
	source("SORT {k596} BY *{k596}", "may be in different slots")
	source("CONFIG SET cluster-move-rate 0", "OK")
	c.Settle()
	target("CLUSTER MIGRATION STATUS ID "+id, "state completed")
	target("LRANGE {k596}sorted 0 -1", "[2 10 1 20]")
	source("TRIMSLOTS RANGES 1 0 9", "OK")
	source("CLUSTER FLUSHSLOT 0", "OK")
	target("DBSIZE", "5 <nil>")
	c.Nodes[2].ExpectError("different source nodes", "CLUSTER", "MIGRATION", "IMPORT", "9", "10")

	target("CLUSTER MIGRATESLOTS SLOTSRANGE\x00 5 9 0 4 NODE "+clusterName(a), "OK")
	c.Settle()
	job := b.Must("CLUSTER", "GETSLOTMIGRATIONS").([]any)[0]
	if client.Field(job, "slot_ranges") != "5-9 0-4" || client.Field(job, "state") != "success" {
		t.Errorf("the newest job is %v", job)
	}
	testShardIDs(t, a, b)
}

// testShardIDs makes the empty master b a replica of a. After a failover, a becomes an empty master.
func testShardIDs(t *harness.T, a, b *harness.Node) {
	shard := a.Must("CLUSTER", "MYSHARDID")
	expect := func(p *harness.Node, role string, same bool) {
		t.Helper()
		redistest.Eventually(t, p.Name+" to be a "+role, func() bool {
			return p.Must("ROLE").([]any)[0] == role && (p.Must("CLUSTER", "MYSHARDID") == shard) == same
		})
	}
	expect(b, "master", false)
	b.Must("CLUSTER", "REPLICATE", clusterName(a))
	expect(b, "slave", true)
	b.ExpectError("not allowed on replica", "CLUSTER", "MIGRATION", "IMPORT", "0", "0")
	b.Must("CLUSTER", "FAILOVER")
	expect(b, "master", true)
	expect(a, "slave", true)
	a.MustAll("CLUSTER REPLICATE NO ONE", "CLUSTER REPLICATE NO ONE")
	expect(a, "master", false)
	a.Talk()("DBSIZE", "0 <nil>")
}

// startClusterReference starts a later Redis or Valkey as a cluster of one node.
func startClusterReference(t *harness.T, r redistest.Reference) *harness.Node {
	p := t.StartReference(r, "--cluster-enabled", "yes")
	p.Must("CLUSTER", "ADDSLOTSRANGE", "0", "16383")
	p.MustEventually("GET", "k")
	return p
}

// TestSlotCommandsReference compares replies with those of the server that has the command.
func TestSlotCommandsReference(t *testing.T) { harness.Loopback(t, testSlotCommandsReference) }

func testSlotCommandsReference(t *harness.T) {
	for r, commands := range map[redistest.Reference]map[string]string{
		redistest.Redis86: {
			"CLUSTER MIGRATION": "x, x y, IMPORT 1, IMPORT 1 2, IMPORT 2 1, IMPORT 1 x, IMPORT 1 5 3 7, STATUS ALL, STATUS ALL x, STATUS ID, " +
				"STATUS ID x, STATUS x, STATUS x y z, CANCEL ALL, CANCEL ID x",
			"TRIMSLOTS": "RANGES 1 1, x 1 1 2, RANGES x 1 2, RANGES 2 1 2, RANGES 1 1 16384, RANGES 1 3 4",
			"CLUSTER":   "MEET 127.0.0.1 x, MEET 127.0.0.1 1 x, MYSHARDID x, REPLICATE a b",
			"SORT {a}":  "BY {a}*, BY *, BY x, GET #, GET {b}*, GET {a}*->f GET *, GET x",
		},
		redistest.Valkey91: {
			"CLUSTERSCAN":              "x, 0-{a}-x, 0-{a}-0, 0-{a}-0 SLOT 1, 0 SLOT 1 SLOT 1, 0 SLOT x, 0 COUNT 0, 0 COUNT x, 0 MATCH, 0 x y, 0 SLOT 1 MATCH a",
			"CLUSTER FLUSHSLOT":        "1, x, 1 ASYNC, 1 x, 1 SYNC x",
			"CLUSTER SETSLOT 1 STABLE": "TIMEOUT, TIMEOUT x, TIMEOUT -1, TIMEOUT 0, TIMEOUT 5000",
			"CLUSTER":                  "REPLICATE NO ONE, GETSLOTMIGRATIONS",
		},
	} {
		theirs := startClusterReference(t, r)
		ours := t.StartAlone(1, "--redis-version", "8.6")[0]
		for name, variants := range commands {
			for variant := range strings.SplitSeq(variants, ", ") {
				words := strings.Fields(name + " " + variant)
				if got, want := fmt.Sprint(ours.Ask(words...)), fmt.Sprint(theirs.Ask(words...)); got != want {
					t.Errorf("%s: got %s, and %s says %s", words, got, r, want)
				}
			}
		}
	}
}

// TestDeletedSlotsInAOF restores a file with the commands by which nodes of Redis and Valkey delete slots. Slot 0 has more keys than a
// client's flush deletes in one item.
func TestDeletedSlotsInAOF(t *testing.T) { harness.Simulated(t, testDeletedSlotsInAOF) }

func testDeletedSlotsInAOF(t *harness.T) {
	lines := []string{"SELECT 1", "MSET b 2 d 4", "SELECT 0", "MSET a 1 b 2 c 3"}
	for i := range 21_000 {
		lines = append(lines, "SET {k596}"+strconv.Itoa(i)+" v")
	}
	lines = append(lines, "CLUSTER SYNCSLOTS FINISH STATE failed NAME job",
		fmt.Sprintf("TRIMSLOTS RANGES 2 0 1 %d %[1]d", harness.KeySlot("a")), fmt.Sprint("CLUSTER FLUSHSLOT ", harness.KeySlot("b")))
	p := t.NewNode("node", "--restore", t.WriteFile("appendonly.aof", string(harness.Encode(lines...)))).Start().Ready()
	harness.NewPipeline(t, p, "{tag}").Run("KEYS *", "[c]", "SELECT 1", "OK", "KEYS *", "[d]")
}
