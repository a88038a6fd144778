// Package rediscluster writes a topology.Map in the formats of Redis Cluster 7.0.15: the replies to CLUSTER SLOTS, SHARDS, NODES, REPLICAS,
// INFO and LINKS, and the MOVED error.
//
// A group is a shard. Its leader is the master, and its other members are replicas. Its term is the configuration epoch, and the index that
// a node has applied is its replication offset. During an election the last leader stays the master, because clients discard a map in which
// a slot has no master.
//
// In a sharded cluster, the groups of the Map are not Raft groups. topology.Shards builds them, so that each node is in only one group.
package rediscluster

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/topology"
)

// Moved returns the error that sends a client to the master of a slot. As in Redis, an IPv6 address has no brackets.
func Moved(slot int, master topology.Node) string {
	return "MOVED " + strconv.Itoa(slot) + " " + master.Host + ":" + strconv.Itoa(master.Port)
}

// Find returns the node with the given name (topology.Node.Name), and its group.
func Find(m topology.Map, name string) (g topology.Group, n topology.Node, ok bool) {
	for _, g := range m.Groups {
		for _, n := range g.Nodes {
			if n.Name() == name {
				return g, n, true
			}
		}
	}
	return g, n, false
}

// replicas returns the members of a group without its leader.
func replicas(g topology.Group) []topology.Node {
	return slices.DeleteFunc(slices.Clone(g.Nodes), func(n topology.Node) bool { return n.ID == g.Leader })
}

const online = "online"

// health returns a node's "health" field for CLUSTER SHARDS. A node is loading if it has reported its status, but has not applied any entry
// yet.
func health(n topology.Node) string {
	switch {
	case n.Down:
		return "fail"
	case n.Age > 0 && n.Applied == 0:
		return "loading"
	}
	return online
}

// countSlots returns the number of a group's slots.
func countSlots(g topology.Group) (count int) {
	for _, r := range g.Slots {
		count += r.Last - r.First + 1
	}
	return count
}

// hasFailed reports whether a node is the master of a group that has unavailable slots (topology.Group.Lost), and either the node is down
// or all of the group's slots are unavailable.
func hasFailed(g topology.Group, n topology.Node) bool {
	leadsLostSlots := n.ID == g.Leader && g.Lost > 0
	return leadsLostSlots && (n.Down || g.Lost == countSlots(g))
}

// WriteSlots writes the reply to CLUSTER SLOTS: each range of slots with its master, and with the replicas that are online. It leaves out
// groups whose leader was never known.
func WriteSlots(out reply.Sink, m topology.Map) {
	type served struct {
		topology.Range
		nodes []topology.Node
	}
	var ranges []served
	for _, g := range m.Groups {
		master, ok := g.Node(g.Leader)
		if !ok {
			continue
		}
		nodes := slices.DeleteFunc(replicas(g), func(n topology.Node) bool { return health(n) != online })
		nodes = slices.Insert(nodes, 0, master)
		for _, r := range g.Slots {
			ranges = append(ranges, served{r, nodes})
		}
	}
	slices.SortFunc(ranges, func(a, b served) int { return a.First - b.First })
	out.Array(len(ranges))
	for _, r := range ranges {
		out.Array(2 + len(r.nodes))
		out.Int(int64(r.First))
		out.Int(int64(r.Last))
		for _, n := range r.nodes {
			out.Array(4)
			out.Text(n.Host)
			out.Int(int64(n.Port))
			out.Text(n.Name())
			out.Map(0) // other endpoints, such as a host name
		}
	}
}

// WriteShards writes the reply to CLUSTER SHARDS: each group with its slots and all its nodes, the master first. It leaves out groups whose
// leader was never known.
func WriteShards(out reply.Sink, m topology.Map) {
	groups := slices.DeleteFunc(slices.Clone(m.Groups), func(g topology.Group) bool {
		_, hasLeader := g.Node(g.Leader)
		return !hasLeader
	})
	out.Array(len(groups))
	for _, g := range groups {
		out.Map(2)
		out.Text("slots")
		out.Array(2 * len(g.Slots))
		for _, r := range g.Slots {
			out.Int(int64(r.First))
			out.Int(int64(r.Last))
		}
		out.Text("nodes")
		out.Array(len(g.Nodes))
		master, _ := g.Node(g.Leader)
		master.Down = master.Down || hasFailed(g, master)
		writeShardNode(out, master, "master")
		for _, n := range replicas(g) {
			writeShardNode(out, n, "replica")
		}
	}
}

func writeShardNode(out reply.Sink, n topology.Node, role string) {
	out.Map(7)
	textField(out, "id", n.Name())
	intField(out, "port", int64(n.Port))
	textField(out, "ip", n.Host)
	textField(out, "endpoint", n.Host)
	textField(out, "role", role)
	intField(out, "replication-offset", int64(n.Applied))
	textField(out, "health", health(n))
}

// WriteLinks writes the reply to CLUSTER LINKS. A link has no send buffer, so send-buffer-allocated and send-buffer-used both show the
// queued bytes.
func WriteLinks(out reply.Sink, links []topology.Link) {
	out.Array(len(links))
	for _, l := range links {
		direction, events := "from", "r"
		if l.Outgoing {
			direction = "to"
		}
		if l.Queued > 0 {
			events = "rw"
		}
		out.Map(6)
		textField(out, "direction", direction)
		textField(out, "node", topology.Node{ID: l.Node}.Name())
		intField(out, "create-time", l.Created.UnixMilli())
		textField(out, "events", events)
		intField(out, "send-buffer-allocated", int64(l.Queued))
		intField(out, "send-buffer-used", int64(l.Queued))
	}
}

func textField(out reply.Sink, name, value string) {
	out.Text(name)
	out.Text(value)
}

func intField(out reply.Sink, name string, value int64) {
	out.Text(name)
	out.Int(value)
}

// Nodes returns the text of CLUSTER NODES, a line for each node.
func Nodes(m topology.Map, now time.Time) string {
	var b strings.Builder
	for _, g := range m.Groups {
		for _, n := range g.Nodes {
			b.WriteString(nodeLine(m, g, n, now) + "\n")
		}
	}
	return b.String()
}

// WriteReplicas writes the reply to CLUSTER REPLICAS for the master of a group.
func WriteReplicas(out reply.Sink, m topology.Map, g topology.Group, now time.Time) {
	nodes := replicas(g)
	out.Array(len(nodes))
	for _, n := range nodes {
		out.Text(nodeLine(m, g, n, now))
	}
}

// nodeLine returns the line of a node in CLUSTER NODES. Its fields are name, address, flags, master, time of the unanswered ping (always
// 0), time of the last answer, epoch, state of the link, and slots. Times are Unix times in ms.
func nodeLine(m topology.Map, g topology.Group, n topology.Node, now time.Time) string {
	master, slots := "-", ""
	if n.ID == g.Leader {
		for _, r := range g.Slots {
			slots += " " + strconv.Itoa(r.First)
			if r.Last > r.First {
				slots += "-" + strconv.Itoa(r.Last)
			}
		}
	} else if leader, ok := g.Node(g.Leader); ok {
		master = leader.Name()
	}
	answered, link := int64(0), "connected"
	if n.Age > 0 {
		answered = now.Add(-n.Age).UnixMilli()
	}
	if n.Down {
		link = "disconnected"
	}
	return fmt.Sprintf("%s %s:%d@%d %s %s 0 %d %d %s%s", n.Name(), n.Host, n.Port, n.PeerPort, flags(m, g, n), master, answered, g.Term, link, slots)
}

// flags returns the flags of a node in CLUSTER NODES. A master that is down gets "fail?", because "fail" on a master means that its
// slots are lost.
func flags(m topology.Map, g topology.Group, n topology.Node) string {
	role, down := "slave", "fail"
	if n.ID == g.Leader {
		role, down = "master", "fail?"
	}
	list := []string{role}
	if n.ID == m.Self {
		list = []string{"myself", role}
	}
	if hasFailed(g, n) {
		list = append(list, "fail")
	} else if n.Down {
		list = append(list, down)
	}
	if !n.Voter {
		list = append(list, "nofailover")
	}
	return strings.Join(list, ",")
}

// Info returns the text of CLUSTER INFO. stateOK says whether cluster_state is "ok". The nodes send no messages on a Redis cluster bus, so
// the message counters are 0.
func Info(m topology.Map, stateOK bool) string {
	var assigned, suspected, failed, size int
	var epoch, ownEpoch uint64
	known := map[string]bool{}
	for _, g := range m.Groups {
		slots := countSlots(g)
		assigned += slots
		size += min(slots, 1) // counts the groups that have slots
		failed += g.Lost
		if master, _ := g.Node(g.Leader); master.Down {
			suspected += slots - g.Lost
		}
		epoch = max(epoch, g.Term)
		for _, n := range g.Nodes {
			known[n.ID] = true
			if n.ID == m.Self {
				ownEpoch = g.Term
			}
		}
	}
	state := "fail"
	if stateOK {
		state = "ok"
	}
	return fmt.Sprintf("cluster_state:%s\r\ncluster_slots_assigned:%d\r\ncluster_slots_ok:%d\r\ncluster_slots_pfail:%d\r\n"+
		"cluster_slots_fail:%d\r\ncluster_known_nodes:%d\r\ncluster_size:%d\r\ncluster_current_epoch:%d\r\ncluster_my_epoch:%d\r\n"+
		"cluster_stats_messages_sent:0\r\ncluster_stats_messages_received:0\r\ntotal_cluster_links_buffer_limit_exceeded:0\r\n",
		state, assigned, assigned-suspected-failed, suspected, failed, len(known), size, epoch, ownEpoch)
}
