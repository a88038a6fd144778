package rediscluster

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/topology"
)

// words is a reply.Sink that records the parts of a reply, with names shortened to their first digit.
type words struct {
	reply.Sink
	parts []string
}

func (w *words) Array(n int)   { w.parts = append(w.parts, fmt.Sprint("*", n)) }
func (w *words) Map(n int)     { w.parts = append(w.parts, fmt.Sprint("%", n)) }
func (w *words) Int(n int64)   { w.parts = append(w.parts, fmt.Sprint(n)) }
func (w *words) Text(s string) { w.parts = append(w.parts, s) }

func record(write func(reply.Sink, topology.Map), m topology.Map) string {
	var w words
	write(&w, m)
	return strings.Join(w.parts, " ")
}

func name(digit string) string { return strings.Repeat(digit, 40) }

// twoGroups returns a map with slots in several ranges. The second group is in an election, because its leader is down.
func twoGroups() topology.Map {
	node := func(digit string, port int) topology.Node {
		return topology.Node{ID: name(digit), Host: "::1", Port: port, PeerPort: port + 10000, Voter: true, Applied: 9, Age: time.Second}
	}
	a := node("a", 1)
	b := node("b", 2)
	c := node("c", 3)
	d := node("d", 4)
	e := node("e", 5)
	a.Age = 0
	c.Down = true
	d.Down = true
	e.Voter = false
	e.Applied = 0
	return topology.Map{Self: a.ID, Groups: []topology.Group{
		{Slots: []topology.Range{{First: 0, Last: 0}, {First: 101, Last: 16383}}, Term: 3, Leader: b.ID, Nodes: []topology.Node{a, b, c}},
		{Slots: []topology.Range{{First: 1, Last: 100}}, Term: 7, Leader: d.ID, Electing: true, Nodes: []topology.Node{d, e}},
	}}
}

func TestFormats(t *testing.T) {
	t.Parallel()
	m := twoGroups()
	unknownLeader := twoGroups()
	unknownLeader.Groups = unknownLeader.Groups[1:]
	unknownLeader.Groups[0].Leader = ""
	const first = "*4 ::1 2 b %0 *4 ::1 1 a %0"
	shardNode := func(id string, port int, role string, offset int, health string) string {
		return fmt.Sprintf(" %%7 id %s port %d ip ::1 endpoint ::1 role %s replication-offset %d health %s", id, port, role, offset, health)
	}
	short := strings.NewReplacer(name("a"), "a", name("b"), "b", name("c"), "c", name("d"), "d", name("e"), "e")
	for _, c := range []struct{ got, want string }{
		{record(WriteSlots, m), "*3 *4 0 0 " + first + " *3 1 100 *4 ::1 4 d %0 *4 101 16383 " + first},
		{record(WriteShards, m), "*2 %2 slots *4 0 0 101 16383 nodes *3" + shardNode("b", 2, "master", 9, "online") +
			shardNode("a", 1, "replica", 9, "online") + shardNode("c", 3, "replica", 9, "fail") +
			" %2 slots *2 1 100 nodes *2" + shardNode("d", 4, "master", 9, "fail") + shardNode("e", 5, "replica", 0, "loading")},
		{Nodes(m, time.UnixMilli(5000)), "a ::1:1@10001 myself,slave b 0 0 3 connected\n" +
			"b ::1:2@10002 master - 0 4000 3 connected 0 101-16383\n" +
			"c ::1:3@10003 slave,fail b 0 4000 3 disconnected\n" +
			"d ::1:4@10004 master,fail? - 0 4000 7 disconnected 1-100\n" +
			"e ::1:5@10005 slave,nofailover d 0 4000 7 connected\n"},
		{strings.Join(strings.Fields(Info(m, true))[:9], " "), "cluster_state:ok cluster_slots_assigned:16384 cluster_slots_ok:16284 " +
			"cluster_slots_pfail:100 cluster_slots_fail:0 cluster_known_nodes:5 cluster_size:2 cluster_current_epoch:7 cluster_my_epoch:3"},
		{record(WriteSlots, unknownLeader), "*0"},
		{record(WriteShards, unknownLeader), "*0"},
		{Moved(50, m.Groups[m.GroupOf(50)].Nodes[0]), "MOVED 50 ::1:4"},
		{fmt.Sprint(m.GroupOf(0), m.GroupOf(100), m.GroupOf(101), unknownLeader.GroupOf(0)), "0 1 0 -1"},
	} {
		if got := short.Replace(c.got); got != c.want {
			t.Errorf("\n got %s\nwant %s", got, c.want)
		}
	}
}

// TestMasterOfLostSlots: a master has failed if slots of it are lost, and it is down or has no others.
func TestMasterOfLostSlots(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		lost          int // of 100
		down          bool
		flags, health string
	}{
		{0, false, "master", "online"},
		{40, false, "master", "online"},
		{100, false, "master,fail", "fail"},
		{0, true, "master,fail?", "fail"},
		{40, true, "master,fail", "fail"},
	} {
		m := twoGroups()
		m.Groups = m.Groups[1:]
		m.Groups[0].Lost, m.Groups[0].Nodes[0].Down = c.lost, c.down
		_, shard, _ := strings.Cut(record(WriteShards, m), " health ")
		if flags, health := strings.Fields(Nodes(m, time.Now()))[2], strings.Fields(shard)[0]; flags != c.flags || health != c.health {
			t.Errorf("%+v: got the flags %s and the health %s", c, flags, health)
		}
	}
}
