package spread

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// expectInfo checks that fields of INFO begin with the given texts. Names and texts alternate.
func expectInfo(p *harness.Node, pairs ...string) {
	p.T.Helper()
	for pair := range slices.Chunk(pairs, 2) {
		if got, err := p.InfoField(pair[0]); err != nil || got != pair[1] && !strings.HasPrefix(got, pair[1]+",") {
			p.T.Errorf("%s: %s is %q, %v; want %q", p.Name, pair[0], got, err, pair[1])
		}
	}
}

// TestSpreadFigures: INFO, the metrics and the console must cover the data groups, also those of which the node has no copy.
func TestSpreadFigures(t *testing.T) { harness.Simulated(t, testSpreadFigures) }

func testSpreadFigures(t *harness.T) {
	harness.SkipIfShort(t)
	const keys = 200
	c := t.StartMonitoredSpread(4)
	p := c.Nodes[0]
	far := c.NodeWithHomeNotOn(p)
	c.Fill(keys)
	p.Must("SET", c.KeyAt(far, "lasting"), "v", "EX", "10000")
	awaitKeyspace(p, "keys=201,expires=1,")

	own := c.KeyAt(p, "own")
	p.Must("CONFIG", "RESETSTAT")
	p.Must("SET", own, strings.Repeat("v", 1<<20))
	p.Must("STRLEN", own)
	p.Must("GET", c.KeyAt(p, "missing"))
	p.Must("SET", c.KeyAt(p, "brief"), "v", "PX", "1")
	p.AwaitInfo("expired_keys", "1")
	expectInfo(p, "keyspace_hits", "1", "keyspace_misses", "1", "groups_mode", "spread", "groups_total", "4", "groups_led", "1",
		"moves_pending_slots", "0", fmt.Sprint("group", c.Home(p).Number), "role=leader,leader="+p.Addr+",slots=4096",
		fmt.Sprint("group", c.Home(far).Number), "role=none,leader="+far.Addr)
	if data, logs := p.Figure("memory", "used_memory_dataset"), p.Figure("persistence", "aof_current_size"); data < 1<<20 ||
		logs <= p.Figure("raft", "raft_log_bytes") || p.Figure("groups", "relay_streams") == 0 {
		t.Errorf("INFO leaves out data groups or relays: %s", p.Must("INFO"))
	}
	label := func(home *harness.Node) string { return fmt.Sprintf(`{group="%d"}`, c.Home(home).Number) }
	got := p.AwaitMetrics(harness.Metrics{"group_leader" + label(p): 1, "group_has_leader" + label(p): 1, "group_slots" + label(far): 4096,
		"keyspace_hits_total": 1, "move_pending_slots": 0})
	if _, ok := got["group_has_leader"+label(far)]; ok {
		t.Error("a node without a copy reports whether the group has a leader")
	}
	harness.ExpectConsolePage(t, "http://"+p.MonitoredAt(), 200, "<h2>Groups</h2>", "no copy", "4,096", `width="4096"`, "Healthy")

	before := p.Figure("groups", "moves_slots")
	c.Move(strconv.Itoa(harness.KeySlot(own)), far)
	p.AwaitInfo("moves_slots", fmt.Sprint(before+1)) // the mover counts after the map has changed
	if p.Figure("groups", "moves_longest_pause_usec") == 0 {
		t.Errorf("INFO does not show the move: %s", p.Must("INFO", "groups"))
	}
	awaitKeyspace(p, "keys=202,expires=1,")
	c.Gather()
	expectInfo(p, "keyspace_misses", "1", "expired_keys", "1")
	if p.Must("INFO", "groups") != "" {
		t.Error("a cluster that is not spread has the section groups")
	}
	c.Spread()
	awaitKeyspace(p, "keys=202,expires=1,")
	for _, other := range c.Nodes[1:] {
		other.Kill()
	}
	expectInfo(p, "db0", "keys=202")
}

// awaitKeyspace waits until the line of database 0 in INFO starts with the given text.
func awaitKeyspace(p *harness.Node, want string) {
	p.T.Helper()
	redistest.Eventually(p.T, "INFO keyspace of "+p.Name, func() error {
		return harness.ContainsEach(fmt.Sprint(p.Must("INFO", "keyspace")), "db0:"+want)
	})
}

// TestSpreadMaxmemory: a full node must make its large group evict, and not a small group. Without eviction it must stop all its groups,
// also those whose leaders have no copy of the large one.
func TestSpreadMaxmemory(t *testing.T) { harness.Simulated(t, testSpreadMaxmemory) }

func testSpreadMaxmemory(t *harness.T) {
	harness.SkipIfShort(t)
	const room, size = 8 << 20, 64 << 10
	c := t.StartSpread(4)
	small := c.Nodes[0]
	large := c.NodeWithHomeNotOn(small)
	limit := int64(0)
	for _, p := range c.Nodes {
		limit = max(limit, p.Figure("memory", "used_memory")+room)
	}
	small.Must("CONFIG", "SET", "maxmemory", fmt.Sprint(limit), "maxmemory-policy", "allkeys-lru")
	value := strings.Repeat("v", size)
	tags := map[*harness.Node]string{small: c.KeyAt(small, "s"), large: c.KeyAt(large, "l")}
	key := func(p *harness.Node, i int) string { return fmt.Sprintf("{%s}%d", tags[p], i) }
	for i := range room / size * 3 / 2 {
		large.MustEventually("SET", key(large, i), value)
	}
	const smallKeys = room / size / 4
	for i := range smallKeys {
		small.MustEventually("SET", key(small, i), value)
	}
	for _, p := range c.Nodes {
		redistest.Eventually(t, p.Name+" to be within maxmemory", func() error {
			if used := p.Figure("memory", "used_memory") - p.Figure("memory", "mem_not_counted_for_evict"); used > limit+room/8 {
				return fmt.Errorf("it uses %d of %d bytes", used, limit)
			}
			return nil
		})
	}
	kept := func(p *harness.Node) int64 { return int64(len(p.Must("KEYS", "{"+tags[p]+"}*").([]any))) }
	if kept(small) != smallKeys || kept(large) < room/size/2 {
		t.Errorf("the small group has %d of %d keys, and the large one %d", kept(small), smallKeys, kept(large))
	}

	small.Must("CONFIG", "SET", "maxmemory-policy", "noeviction", "maxmemory", fmt.Sprint(limit-room/4))
	for _, p := range []*harness.Node{large, small} { // the process of small has room
		redistest.Eventually(t, p.Name+" to refuse writes", func() error {
			_, err := p.Ask("SET", key(p, 0), "v")
			return harness.ContainsEach(fmt.Sprint(err), "OOM")
		})
	}
	for i := range room / size * 3 / 2 {
		large.MustEventually("DEL", key(large, i))
	}
	small.MustEventually("SET", key(small, 0), "v")
}
