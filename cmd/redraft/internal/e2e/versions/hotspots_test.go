package versions

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// TestTrafficAtFollower: the commands of a pipeline and of a transaction count with their own sizes, at the node of the client.
func TestTrafficAtFollower(t *testing.T) {
	harness.AlwaysSimulated(t, func(t *harness.T) {
		nodes := t.StartCluster(3)
		leader := harness.Leader(t, nodes)
		p := nodes[(leader+1)%3]
		long := strings.Repeat("x", 100)
		say := p.Talk()
		say("CONFIG SET commandlog-request-larger-than 128 commandlog-reply-larger-than 108", "OK")
		say("HOTKEYS START METRICS 1 NET COUNT 2 DURATION 5", "OK")
		harness.NewPipeline(t, p, "@").Run("SET a "+long, "OK", "SET b 1", "OK", "GET a", long, "EXISTS c", "0",
			"MULTI", "OK", "GET a", "QUEUED", "GET b", "QUEUED", "EXEC", "["+long+" 1]", "DBSIZE", "2")
		say("COMMANDLOG LEN large-reply", "2")
		say("COMMANDLOG GET 1 large-reply", " 108 [GET a] ")
		say("COMMANDLOG GET 1 large-request", " 128 [SET a "+long+"] ")
		say("HOTKEYS GET", "tracking-active 1")
		time.Sleep(6 * time.Second)
		say("GET b", "1")
		say("HOTKEYS GET", "collection-duration-ms 5000 total-net-bytes 475 by-net-bytes [a 389 b 59]")
		say("INFO hotkeys", "hotkeys-tracking-active:0")
		nodes[leader].Talk()("COMMANDLOG LEN large-request", "0")
	})
}

// TestSlotStats checks the figures of a slot, before and after the cluster is sharded.
func TestSlotStats(t *testing.T) {
	harness.AlwaysSimulated(t, func(t *harness.T) {
		c := t.StartUnspread(3, "--cluster-enabled", "yes")
		checkSlotStats(c.RootLeader(), "first")
		c.Spread()
		checkSlotStats(c.Nodes[1], c.KeyAt(c.Nodes[1], "second"))
		listed := 0
		for _, p := range c.Nodes {
			listed += len(p.Must("CLUSTER", "SLOT-STATS", "ORDERBY", "key-count").([]any))
		}
		if listed != 16384 {
			t.Errorf("the masters list %d slots", listed)
		}
		c.Nodes[0].ExpectError("not handled by this node", "HOTKEYS", "START", "METRICS", "1", "CPU", "SLOTS", "1",
			strconv.Itoa(harness.KeySlot(c.KeyAt(c.Nodes[1], "second"))))
	})
}

func checkSlotStats(p *harness.Node, key string) {
	say := p.Talk()
	slot := harness.KeySlot(key)
	sent := len(harness.Encode("SET " + key + " 1"))
	only := fmt.Sprintf("CLUSTER SLOT-STATS SLOTSRANGE %d %[1]d", slot)
	say("CLUSTER SLOT-STATS ORDERBY network-bytes-in", "Unrecognized sort metric")
	say("CLUSTER SLOT-STATS ORDERBY key-count ASC DESC", "Multiple filters")
	say("CLUSTER SLOT-STATS ORDERBY key-count LIMIT 0", "Limit has to lie")
	say("CLUSTER SLOT-STATS SLOTSRANGE 2 1", "greater than end slot")
	say("CLUSTER SLOT-STATS SLOTSRANGE 0 16384", "out of range slot")
	say("CONFIG SET cluster-slot-stats-enabled net", "OK")
	say("SET "+key+" 1", "OK")
	say("CLUSTER SLOT-STATS ORDERBY network-bytes-in LIMIT 1",
		fmt.Sprintf("[[%d [key-count 1 network-bytes-in %d network-bytes-out 5]]]", slot, sent))
	say("CONFIG RESETSTAT", "OK")
	say(only, "[key-count 1 network-bytes-in 0 network-bytes-out 0]")
	say("CONFIG SET cluster-slot-stats-enabled mem", "OK")
	say(only, fmt.Sprintf("[[%d [key-count 1 memory-bytes %v]]]", slot, p.Must("MEMORY", "USAGE", key)))
}

func TestInfoKeysizes(t *testing.T) {
	harness.AlwaysSimulated(t, func(t *harness.T) {
		p := t.NewNode("node", as86...).Start().Ready()
		p.MustAll("DEBUG POPULATE 2500 key 5", "SET n 10", "SETRANGE long 2047 x", "RPUSH l a b c d", "SADD s a b c", "ZADD z 1 a",
			"HSET h a 1 b 2", "MOVE h 3", "XADD x * a 1")
		p.Must("SET", "empty", "")
		want := "# Keysizes db0_distrib_strings_sizes:0=1,2=1,4=2500,2K=1 db0_distrib_lists_items:4=1 db0_distrib_sets_items:2=1 " +
			"db0_distrib_zsets_items:1=1 db3_distrib_hashes_items:2=1"
		if got := strings.Join(strings.Fields(fmt.Sprint(p.Must("INFO", "keysizes"))), " "); got != want {
			t.Errorf("got %s\nwant %s", got, want)
		}
		if strings.Contains(fmt.Sprint(p.Must("INFO", "everything")), "Keysizes") {
			t.Error("INFO everything visits all keys")
		}
	})
}
