package info

import (
	"slices"
	"strconv"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/session"
	"github.com/redraftdb/redraft/server/replicas"
	"github.com/redraftdb/redraft/server/topology"
)

// ServerCommands declares TIME and ROLE.
func (rep *Reporter) ServerCommands() []*command.Spec {
	const dangerous = command.CatAdmin | command.CatDangerous
	return []*command.Spec{
		{Name: "time", Summary: "Return the current server time", Since: "2.6.0", Group: "server", Complexity: "O(1)",
			Flags: command.Loading | command.Stale | command.Fast, Tips: []string{"nondeterministic_output"},
			Handler: session.Handler(rep.timeCommand), InScript: fsm.TimeInScript},
		{Name: "role", Summary: "Return whether this node is the leader or a follower, and its replication state", Since: "2.8.12",
			Group: "server", Complexity: "O(1)", Flags: command.NoScript | command.Loading | command.Stale | command.Fast,
			Categories: dangerous, Handler: session.Handler(rep.roleCommand)},
	}
}

// clockTolerance is how far this node's clock may be from the time in the log before TIME distrusts it.
const clockTolerance = time.Second

// timeCommand answers with this node's clock, unless that is wrong. Clients compute expiry times from the reply, and compare it with the
// times that scripts have stored. So it must agree with the time in the log.
func (rep *Reporter) timeCommand(_ session.Caller, _ [][]byte, out reply.Sink) {
	now := time.Now()
	if logTime, known := rep.Node.LogTime(); known && logTime.Sub(now).Abs() > clockTolerance {
		now = logTime
	}
	out.Array(2)
	out.Text(strconv.FormatInt(now.Unix(), 10))
	out.Text(strconv.Itoa(now.Nanosecond() / 1000))
}

func (rep *Reporter) roleCommand(caller session.Caller, _ [][]byte, out reply.Sink) {
	clustered := caller.Client().Options.Clustered
	r := rep.replication(rep.Leaders.OwnShard(clustered))
	if r.leads || rep.Leaders.AlwaysSaysMaster(clustered) {
		out.Array(3)
		out.Text("master")
		out.Int(r.offset)
		listed := slices.Clone(r.members)
		for _, p := range r.feed.Replicas {
			if p.State == replicas.Online {
				listed = append(listed, p)
			}
		}
		out.Array(len(listed))
		for _, p := range listed {
			out.Array(3)
			out.Text(p.Host)
			out.Text(p.Port)
			out.Text(strconv.FormatInt(p.Offset, 10))
		}
		return
	}
	out.Array(5)
	out.Text("slave")
	out.Text(r.leaderHost)
	port, _ := strconv.ParseInt(r.leaderPort, 10, 64)
	out.Int(port)
	out.Text(r.link())
	out.Int(r.offset)
}

// replication holds what ROLE and INFO replication return. They use Redis' terms: the leader is the master, every other
// node is a replica.
//
// While the replication stream is on, all offsets are stream offsets, so that they can be compared with those of Redis servers that
// replicate a node. Otherwise they are log indexes.
type replication struct {
	status                 core.Status
	leads                  bool
	known                  bool // this node is a member of a cluster, and has caught up since it started
	leaderHost, leaderPort string
	offset                 int64           // this node's offset
	members                []replicas.Info // the other nodes that are connected; only the leader knows them
	waitable               int             // how many replicas WAIT can count for any write; see waitable.go
	feed                   replicas.Status // the stream, and the Redis servers that replicate this node
}

// streaming reports whether the replication stream is on.
func (r *replication) streaming() bool { return r.feed.End.ID != "" }

// replicaTimeout is how long after its last response a member counts as connected. The leader asks each member every second.
const replicaTimeout = 3 * time.Second

// describeMember describes another node as a replica of this node, which is the leader.
func (rep *Reporter) describeMember(m core.Member, r *replication) replicas.Info {
	p := replicas.Info{State: replicas.Online, Offset: int64(m.Applied), Lag: m.Contact}
	p.Host, p.Port = core.SplitAddr(rep.Node.ClientAddr(m.ID))
	if needsSnapshot(m, &r.status) {
		p.State = replicas.Fetching
	}
	if r.streaming() {
		p.Offset = min(rep.Feed.OffsetAfter(m.Applied), r.offset)
	}
	return p
}

// replication returns the role of this node. shard is the result of leaders.View.OwnShard.
func (rep *Reporter) replication(shard *topology.Group) replication {
	c := rep.Node.Cluster()
	if c == nil {
		return replication{leaderHost: core.UnknownHost, leaderPort: core.UnknownPort}
	}
	r := replication{status: c.Status(core.RootGroup), leads: c.Leads(core.RootGroup)}
	r.feed = rep.Feed.Status(time.Now())
	r.offset = int64(r.status.Applied)
	if r.streaming() {
		r.offset = r.feed.End.Offset
	}
	r.known = r.status.Joined
	r.leads = r.leads && r.known
	r.leaderHost, r.leaderPort = core.SplitAddr(rep.Node.ClientAddr(r.status.LeaderID))
	if shard != nil {
		r.leads = r.known && shard.Leader == r.status.NodeID
		r.leaderHost, r.leaderPort = core.SplitAddr(rep.Node.ClientAddr(shard.Leader))
	}
	if !r.leads {
		return r
	}
	members := c.Members(core.RootGroup)
	r.waitable = waitableReplicas(rep.Node.ClusterMap(), shard, &r.status, members)
	for _, m := range members {
		if shard != nil {
			if _, ok := shard.Node(m.ID); !ok {
				continue
			}
		}
		if m.ID != r.status.NodeID && isConnected(m) {
			r.members = append(r.members, rep.describeMember(m, &r))
		}
	}
	return r
}

// link returns the state of a follower's connection to its leader.
func (r *replication) link() string {
	switch {
	case !r.known:
		return "connect"
	case r.status.LeaderID == "":
		return "connecting"
	}
	return "connected"
}
