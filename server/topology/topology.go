// Package topology describes a cluster as one node sees it: its groups, the slots and the nodes of each group, and who leads.
//
// Clients that do their own routing get this description in the protocols of Sentinel and of Redis Cluster. It is a hint: on a node that is
// cut off, it is outdated. A client with an outdated description is redirected or gets an error, but never a wrong answer.
package topology

import (
	"crypto/sha1"
	"encoding/hex"
	"net"
	"strconv"
	"strings"
	"time"
)

// A Map lists the groups of a cluster. Each slot belongs to one of them. A Map does not change once it has been built.
type Map struct {
	Self   string // ID of the node that built the Map
	Groups []Group
}

// A Group is a Raft group. Redis Cluster calls it a shard; for Sentinel it is a master with its replicas. In a sharded cluster, however, a
// Group is not a Raft group, but one of the shards that the function Shards derives from the Raft groups.
type Group struct {
	Slots []Range // in ascending order
	Term  uint64
	// Leader is the ID of the leader. During an election it is the last leader that an earlier Map named, or empty if there is none.
	Leader string
	// Electing is set while no leader is known.
	Electing bool
	// Lost is the number of slots that are unavailable, because their Raft group was abandoned, or has had no leader for longer than
	// request-timeout.
	Lost  int
	Nodes []Node // in the order of the membership
}

// A Range covers the slots from First to Last, inclusive.
type Range struct{ First, Last int }

// A Node is a member of a group.
type Node struct {
	ID       string
	Host     string // host at which clients reach the node
	Port     int    // for clients
	PeerPort int    // for other nodes
	Voter    bool
	// SentinelPort is the port at which the node speaks Sentinel's protocol; 0 if it has none, or has not reported it yet.
	SentinelPort int
	// Down is set if the node has not answered recently.
	Down bool
	// Applied is the index of the last entry that the node has applied. Age is the time since the node reported it. Both are 0 if the
	// node has never answered.
	Applied uint64
	Age     time.Duration
}

// A Link is a connection for requests between this node and another one.
type Link struct {
	Node     string // ID of the other node
	Outgoing bool   // this node opened the connection
	Created  time.Time
	Queued   int // bytes of messages waiting to be sent
}

// GroupOf returns the index in Groups of the group that a slot belongs to, or -1 if there is none.
func (m *Map) GroupOf(slot int) int {
	for i := range m.Groups {
		for _, r := range m.Groups[i].Slots {
			if r.First <= slot && slot <= r.Last {
				return i
			}
		}
	}
	return -1
}

// Node returns the member with the given ID.
func (g *Group) Node(id string) (n Node, ok bool) {
	for _, n := range g.Nodes {
		if n.ID == id {
			return n, true
		}
	}
	return Node{}, false
}

// Addr returns the node's client address, host:port.
func (n Node) Addr() string { return net.JoinHostPort(n.Host, strconv.Itoa(n.Port)) }

// Name returns the node's ID in Redis' format: 40 hexadecimal digits. An ID of another form is hashed.
func (n Node) Name() string {
	if len(n.ID) == 2*sha1.Size && strings.Trim(n.ID, "0123456789abcdef") == "" {
		return n.ID
	}
	sum := sha1.Sum([]byte(n.ID))
	return hex.EncodeToString(sum[:])
}
