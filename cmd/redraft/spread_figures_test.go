package main

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// startMonitoredSpread starts a spread cluster of n nodes. The first one has an HTTP port.
func startMonitoredSpread(t *testing.T, n int) *spreadCluster {
	t.Helper()
	args := avoidElections()
	c := &spreadCluster{t: t, args: args, nodes: []*process{monitoredNode(t, "node1", args...).start().ready()}, added: 1}
	for range n - 1 {
		c.add()
	}
	awaitVoters(t, c.nodes[0], n)
	c.spread()
	return c
}

// foreignHome returns a node whose home group has no copy at p.
func (c *spreadCluster) foreignHome(p *process) *process {
	c.t.Helper()
	return c.node(c.find("no copy at "+p.name, func(g groupInfo) bool { return !slices.Contains(g.members, p.addr) }).home)
}

// expectInfo checks that fields of INFO begin with some texts. Names and texts alternate.
func (p *process) expectInfo(pairs ...string) {
	p.t.Helper()
	for pair := range slices.Chunk(pairs, 2) {
		if got, err := p.infoField(pair[0]); err != nil || got != pair[1] && !strings.HasPrefix(got, pair[1]+",") {
			p.t.Errorf("%s: %s is %q, %v; want %q", p.name, pair[0], got, err, pair[1])
		}
	}
}

// TestSpreadFigures: INFO, the metrics and the console must cover the data groups, also those of which the node has no copy.
func TestSpreadFigures(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	const keys = 200
	c := startMonitoredSpread(t, 4)
	p := c.nodes[0]
	far := c.foreignHome(p)
	c.fill(keys)
	p.must("SET", c.keyAt(far, "lasting"), "v", "EX", "10000")
	p.awaitKeyspace("keys=201,expires=1,")

	own := c.keyAt(p, "own")
	p.must("CONFIG", "RESETSTAT")
	p.must("SET", own, strings.Repeat("v", 1<<20))
	p.must("STRLEN", own)
	p.must("GET", c.keyAt(p, "missing"))
	p.must("SET", c.keyAt(p, "brief"), "v", "PX", "1")
	p.awaitInfo("expired_keys", "1")
	p.expectInfo("keyspace_hits", "1", "keyspace_misses", "1", "groups_mode", "spread", "groups_total", "4", "groups_led", "1",
		"moves_pending_slots", "0", fmt.Sprint("group", c.home(p).number), "role=leader,leader="+p.addr+",slots=4096",
		fmt.Sprint("group", c.home(far).number), "role=none,leader="+far.addr)
	if data, logs := p.figure("memory", "used_memory_dataset"), p.figure("persistence", "aof_current_size"); data < 1<<20 ||
		logs <= p.figure("raft", "raft_log_bytes") || p.figure("groups", "relay_streams") == 0 {
		t.Errorf("INFO leaves out data groups or relays: %s", p.must("INFO"))
	}
	label := func(home *process) string { return fmt.Sprintf(`{group="%d"}`, c.home(home).number) }
	got := p.awaitMetrics(scraped{"group_leader" + label(p): 1, "group_has_leader" + label(p): 1, "group_slots" + label(far): 4096,
		"keyspace_hits_total": 1, "move_pending_slots": 0})
	if _, ok := got["group_has_leader"+label(far)]; ok {
		t.Error("a node without a copy reports whether the group has a leader")
	}
	expectConsolePage(t, "http://"+p.monitoredAt(), 200, "<h2>Groups</h2>", "no copy", "4,096", `width="4096"`, "Healthy")

	before := p.figure("groups", "moves_slots")
	c.move(strconv.Itoa(keySlot(own)), far)
	p.awaitInfo("moves_slots", fmt.Sprint(before+1)) // the mover counts after the map has changed
	if p.figure("groups", "moves_longest_pause_usec") == 0 {
		t.Errorf("INFO does not show the move: %s", p.must("INFO", "groups"))
	}
	p.awaitKeyspace("keys=202,expires=1,")
	c.gather()
	if p.expectInfo("keyspace_misses", "1", "expired_keys", "1"); p.must("INFO", "groups") != "" {
		t.Error("a cluster that is not spread has the section groups")
	}
	c.spread()
	p.awaitKeyspace("keys=202,expires=1,")
	for _, other := range c.nodes[1:] {
		other.kill()
	}
	p.expectInfo("db0", "keys=202")
}

// awaitKeyspace waits until the line of database 0 in INFO has a beginning.
func (p *process) awaitKeyspace(want string) {
	p.t.Helper()
	eventually(p.t, "INFO keyspace of "+p.name, func() error { return containsEach(fmt.Sprint(p.must("INFO", "keyspace")), "db0:"+want) })
}

// TestSpreadMaxmemory: a full node must make its large group evict, and not a small one. Without eviction it must stop all its groups, also
// those whose leaders have no copy of the large one.
func TestSpreadMaxmemory(t *testing.T) {
	skipIfShort(t)
	const room, size = 8 << 20, 64 << 10
	c := startSpread(t, 4)
	small := c.nodes[0]
	large := c.foreignHome(small)
	limit := int64(0)
	for _, p := range c.nodes {
		limit = max(limit, p.figure("memory", "used_memory")+room)
	}
	small.must("CONFIG", "SET", "maxmemory", fmt.Sprint(limit), "maxmemory-policy", "allkeys-lru")
	value, tags := strings.Repeat("v", size), map[*process]string{small: c.keyAt(small, "s"), large: c.keyAt(large, "l")}
	key := func(p *process, i int) string { return fmt.Sprintf("{%s}%d", tags[p], i) }
	for i := range room / size * 3 / 2 {
		large.insist("SET", key(large, i), value)
	}
	const smallKeys = room / size / 4
	for i := range smallKeys {
		small.insist("SET", key(small, i), value)
	}
	for _, p := range c.nodes {
		eventually(t, p.name+" to be within maxmemory", func() error {
			if used := p.figure("memory", "used_memory") - p.figure("memory", "mem_not_counted_for_evict"); used > limit+room/8 {
				return fmt.Errorf("it uses %d of %d bytes", used, limit)
			}
			return nil
		})
	}
	kept := func(p *process) int64 { return int64(len(p.must("KEYS", "{"+tags[p]+"}*").([]any))) }
	if kept(small) != smallKeys || kept(large) < room/size/2 {
		t.Errorf("the small group has %d of %d keys, and the large one %d", kept(small), smallKeys, kept(large))
	}

	small.must("CONFIG", "SET", "maxmemory-policy", "noeviction", "maxmemory", fmt.Sprint(limit-room/4))
	for _, p := range []*process{large, small} { // the process of small has room
		eventually(t, p.name+" to refuse writes", func() error {
			_, err := p.ask("SET", key(p, 0), "v")
			return containsEach(fmt.Sprint(err), "OOM")
		})
	}
	for i := range room / size * 3 / 2 {
		large.insist("DEL", key(large, i))
	}
	small.insist("SET", key(small, 0), "v")
}
