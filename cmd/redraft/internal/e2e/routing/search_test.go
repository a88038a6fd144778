package routing

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// searchedKeys is large enough that building an index on the keys takes several entries.
const searchedKeys = 3000

func fillDocuments(t *harness.T, p *harness.Node) {
	var pairs []string
	for i := range searchedKeys {
		pairs = append(pairs, fmt.Sprintf("HSET doc:%d n %[1]d text w%[1]d,of,many,more,words", i), "2")
	}
	harness.NewPipeline(t, p, "{tag}").Run(pairs...)
}

func expectAnswer(t *harness.T, p *harness.Node, line, want string) {
	t.Helper()
	if got := fmt.Sprint(p.Must(strings.Fields(line)...)); got != want {
		t.Fatalf("%s: got %s, want %s", line, got, want)
	}
}

// TestSearchAtEveryNode: in the sharded cluster, each node lacks a copy of some group.
func TestSearchAtEveryNode(t *testing.T) {
	harness.Simulated(t, func(t *harness.T) {
		c := t.StartUnspread(4)
		useIndex(t, c.Running())
		c.Spread()
		useIndex(t, c.Running())
		expectAnswer(t, c.Nodes[0], "JSON.MSET a . 1 b . 2", "OK")
		c.Nodes[0].ExpectError("EOF while parsing", "JSON.MSET", "a", ".", "3", "b", ".", "[")
		expectAnswer(t, c.Nodes[1], "JSON.MGET b x a .", "[2 <nil> 1]")
	})
}

func useIndex(t *harness.T, nodes []*harness.Node) {
	fillDocuments(t, nodes[0])
	nodes[1].MustAll("SET other 1", "FT.CREATE i PREFIX 1 doc: SCHEMA n NUMERIC SORTABLE text TEXT")
	for _, p := range nodes {
		expectAnswer(t, p, "FT.SEARCH i many NOCONTENT SORTBY n LIMIT 1 3", "[3000 doc:1 doc:2 doc:3]")
		expectAnswer(t, p, "FT.AGGREGATE i * GROUPBY 0 REDUCE SUM 1 @n AS sum", "[1 [sum 4498500]]")
	}
	readCursor(t, nodes[1], nodes[2])
	checkSearchRights(nodes[2])
	expectAnswer(t, nodes[3], "FT.DROPINDEX i DD", "OK")
	expectAnswer(t, nodes[0], "KEYS *", "[other]")
	nodes[1].MustAll("FT.CREATE i SCHEMA n NUMERIC", "FLUSHDB")
	expectAnswer(t, nodes[2], "FT._LIST", "[]")
	nodes[3].ExpectError("No such index", "FT.SEARCH", "i", "*")
}

// TestTemporaryIndex: queries on any node keep the index alive. Afterwards its keys go in all groups.
func TestTemporaryIndex(t *testing.T) {
	harness.Simulated(t, func(t *harness.T) {
		c := t.StartSpread(4)
		const create = "FT.CREATE i TEMPORARY 4 PREFIX 1 doc: SCHEMA n NUMERIC"
		c.Nodes[0].MustAll("SET other 1", create)
		fillDocuments(t, c.Nodes[0])
		for i := range 8 {
			time.Sleep(3 * time.Second)
			expectAnswer(t, c.Nodes[i%4], "FT.SEARCH i * LIMIT 0 0", "[3000]")
		}
		time.Sleep(15 * time.Second)
		expectAnswer(t, c.Nodes[1], "KEYS *", "[other]")
		expectAnswer(t, c.Nodes[2], "FT._LIST", "[]")

		for _, drop := range []string{"FT.DROPINDEX i", "FT.DROP i"} {
			c.Nodes[0].MustAll(create, "HSET doc:1 n 1", "HSET doc:2 n 1", "HSET doc:3 n 1", "HSET doc:4 n 1")
			c.Nodes[2].ExpectError("not supported in transactions and scripts", "EVAL", "return redis.call(ARGV[1], 'i')", "0", strings.Fields(drop)[0])
			expectAnswer(t, c.Nodes[3], drop, "OK")
			expectAnswer(t, c.Nodes[1], "KEYS *", "[other]")
		}
	})
}

// TestWordsReachAllGroups: each group has the synonyms and the dictionaries.
func TestWordsReachAllGroups(t *testing.T) {
	harness.Simulated(t, func(t *harness.T) {
		c := t.StartSpread(3)
		c.Nodes[0].MustAll("FT.CREATE i SCHEMA text TEXT", "FT.SYNUPDATE i g many lots", "FT.DICTADD d money")
		fillDocuments(t, c.Nodes[1])
		expectAnswer(t, c.Nodes[2], "FT.SEARCH i lots LIMIT 0 0", "[3000]")
		expectAnswer(t, c.Nodes[2], "FT.SPELLCHECK i mony TERMS INCLUDE d", "[[TERM mony [[1 many] [0 money]]]]")
		c.Nodes[1].MustAll("FT.DROPINDEX i", "FLUSHALL")
		expectAnswer(t, c.Nodes[2], "FT.DICTDUMP d", "[]")
	})
}

func readCursor(t *harness.T, p, other *harness.Node) {
	page := p.Must(strings.Fields("FT.AGGREGATE i * SORTBY 1 @n MAX 5 WITHCURSOR COUNT 2")...).([]any)
	id, got := fmt.Sprint(page[1]), fmt.Sprint(page[0].([]any)[1:])
	other.ExpectError("Cursor not found", "FT.CURSOR", "READ", "i", id)
	p.Must("DEL", "doc:3")
	for range 2 {
		page = p.Must("FT.CURSOR", "READ", "i", id).([]any)
		got += fmt.Sprint(page[0].([]any)[1:])
	}
	if want := "[[n 0] [n 1]][[n 2] [n 3]][[n 4]]"; got != want || fmt.Sprint(page[1]) != "0" {
		t.Errorf("got the pages %s and the cursor %v, want %s and 0", got, page[1], want)
	}
	p.ExpectError("Cursor does not exist", "FT.CURSOR", "DEL", "i", id)
}

func checkSearchRights(p *harness.Node) {
	p.MustAll("ACL SETUSER reader on nopass +@search %R~doc:*", "ACL SETUSER stranger on nopass +@all ~x*")
	say := p.Talk()
	say("AUTH reader x", "OK")
	say("FT.SEARCH i w7 NOCONTENT", "doc:7")
	say("FT.DROPINDEX i DD", "NOPERM")
	say("AUTH stranger x", "OK")
	say("FT.SEARCH i w7 NOCONTENT", "NOPERM")
	say("FT.DROPINDEX i", "NOPERM")
}

// TestDropIndexInTransaction checks that a transaction with keys cannot drop an index, even through a node that has to relay it. Nor may
// its last argument be taken for the list of slots that nodes append to FT.DROPINDEX DD.
func TestDropIndexInTransaction(t *testing.T) {
	harness.Simulated(t, func(t *harness.T) {
		c := t.StartUnspread(4)
		c.Spread()
		c.Nodes[0].MustAll("FT.CREATE i SCHEMA n NUMERIC", "HSET {a}doc n 1")
		for _, p := range c.Running() {
			for _, drop := range []string{"FT.DROPINDEX i", "FT.DROPINDEX i DD", "FT.DROPINDEX i 0-16383"} {
				say := p.Talk()
				say("MULTI", "OK")
				say(drop, "QUEUED")
				say("INCR {a}", "QUEUED")
				say("EXEC", "indexes cannot be changed together with keys")
			}
		}
		expectAnswer(t, c.Nodes[0], "FT.SEARCH i * NOCONTENT", "[1 {a}doc]")
	})
}

// TestSearchWhileSlotsMove: each key is found once while the cluster is being sharded.
func TestSearchWhileSlotsMove(t *testing.T) {
	harness.Simulated(t, func(t *harness.T) {
		c := t.StartUnspread(3)
		nodes := c.Running()
		nodes[0].MustAll("FT.CREATE i SCHEMA n NUMERIC")
		fillDocuments(t, nodes[0])
		c.Admin("RAFT", "SPREAD")
		for i := 0; i < 10 || c.Unsettled() != nil; i++ {
			expectAnswer(t, nodes[i%3], "FT.SEARCH i * LIMIT 0 0", "[3000]")
			harness.Pace()
		}
	})
}

// TestSearchInClusterMode: a query covers all masters. A flush covers one master, and so it keeps the index.
func TestSearchInClusterMode(t *testing.T) {
	harness.Simulated(t, func(t *harness.T) {
		c := t.StartSpread(3, "--cluster-enabled", "yes")
		c.Nodes[0].MustAll("FT.CREATE i SCHEMA n NUMERIC")
		for _, p := range c.Nodes {
			p.MustEventually("HSET", c.KeyAt(p, "doc"), "n", "1")
		}
		expectAnswer(t, c.Nodes[1], "FT.SEARCH i * LIMIT 0 0", "[3]")
		c.Nodes[0].Must("FLUSHALL")
		expectAnswer(t, c.Nodes[0], "FT.SEARCH i * LIMIT 0 0", "[2]")
	})
}

// TestBuildWaitsForMemory: a build stops at maxmemory, and the next leader continues with it when there is room.
func TestBuildWaitsForMemory(t *testing.T) {
	harness.Simulated(t, func(t *harness.T) {
		c := t.StartUnspread(3)
		p := c.RootLeader()
		schema := "SCHEMA"
		for i := range 20 {
			schema += fmt.Sprintf(" text AS t%d TEXT", i)
		}
		fillDocuments(t, p)
		limit := p.Figure("memory", "used_memory") + 1<<20
		p.MustAll(fmt.Sprint("CONFIG SET maxmemory ", limit), "FT.CREATE i "+schema)
		p.ExpectError("TRYAGAIN The index is being built", "FT.SEARCH", "i", "*", "LIMIT", "0", "0")
		if used := p.Figure("memory", "used_memory"); used > limit+1<<20 {
			t.Errorf("%d bytes are used, and maxmemory is %d", used, limit)
		}
		p.Kill()
		c.RootLeader().MustEventually("CONFIG", "SET", "maxmemory", "0")
		expectAnswer(t, c.RootLeader(), "FT.SEARCH i many LIMIT 0 0", "[3000]")
	})
}
