package groups

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server/controller"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/seeded"
)

// This file connects the server to its controller, which opens and drops the data groups that the cluster map gives to this node.

// NewController returns the controller of the copies. anyClusterMode is passed on as controller.Config.ClusterMode.
func (s *Set) NewController(c core.Cluster, anyClusterMode func(context.Context) bool) *controller.Controller {
	return controller.New(controller.Config{
		NodeID:          s.node.ID,
		Incarnation:     s.node.Incarnation,
		ReadOnlyReplica: s.node.Config.Bool("replica"),
		MaxItem:         core.SmallItem,
		Cluster:         c,
		Root:            s.node.Machine,
		Log:             s.node.Log,
		Fatal:           s.node.Fatal,
		Map:             s.node.ClusterMap,
		Ready:           s.node.ServesClients,
		PeerUnready:     s.peerUnready,
		View:            s.viewOf,
		NewCopy:         s.newCopy,
		Propose:         s.ProposeTo,
		Name:            s.node.NodeName,
		ClusterMode:     anyClusterMode,
	})
}

// AskUnready is a request for server.Server.HandleAsk. The answer is not empty if the node does not serve clients.
const AskUnready = 'U'

// peerUnready reports whether the node id says that it does not serve clients. It is used as controller.Config.PeerUnready. A node that
// does not answer in time, or does not understand the request, counts as ready.
func (s *Set) peerUnready(ctx context.Context, id string) bool {
	ctx, cancel := context.WithTimeout(ctx, core.StateTimeout)
	defer cancel()
	answer, err := s.node.Cluster().Ask(ctx, core.RootGroup, id, []byte{AskUnready})
	return err == nil && len(answer) > 0
}

// WakeController tells the controller that the cluster map, the shared state or the readiness of the node has changed. It may be called
// under a machine's lock.
func (s *Set) WakeController() {
	if ctl := s.Controller.Load(); ctl != nil {
		ctl.Wake()
	}
}

// announceSurge makes the controller report the size of the group, which this node leads, if it has changed by much.
func (g *Copy) announceSurge(limit int64) {
	if limit == 0 || g.Number == 0 {
		return
	}
	size := g.Machine.Charged()
	mapped := g.node.ClusterMap().Group(g.Number)
	if mapped != nil && controller.IsSurge(size-mapped.Status.Bytes, limit) && controller.IsSurge(size-g.announced.Load(), limit) {
		g.announced.Store(size)
		g.set.WakeController()
	}
}

// ownershipChanged wakes the group's mover. If the group is sealed (it will never take slots again), it also wakes the controller, which
// has to report that. The machine calls ownershipChanged under its lock.
func (g *Copy) ownershipChanged(o *fsm.Ownership) {
	g.renewGained(o.Owned)
	if o.Sealed {
		g.set.WakeController()
	}
	if ctl := g.set.Controller.Load(); ctl != nil {
		if m := ctl.Mover(g.Number); m != nil {
			m.Wake()
		}
	}
}

func (s *Set) newCopy(number int) controller.Copy {
	g := s.NewGroup(number, fsm.NewDataMachine(number))
	withdrawn := s.OnCopy(g)
	serve := func() {
		s.AddGroup(g)
		g.RenewAtStart()
	}
	withdraw := func() {
		s.RemoveGroup(g)
		withdrawn()
	}
	return controller.Copy{Machine: g.Machine, Serve: serve, Withdraw: withdraw, Vacate: g.vacate, Resume: g.resume}
}

const (
	// statusAge is the maximum age of a member's last status for the member to count as up. The leader asks every second.
	statusAge = 3 * time.Second
	// voterLag is how many entries a member may lag behind and still be promoted to voter.
	voterLag = 256
)

// viewOf returns the Raft state of a group for the controller.
func (s *Set) viewOf(number int) controller.View {
	c := s.node.Cluster()
	status := c.Status(number)
	short := c.Disk(number).Short
	v := controller.View{Term: status.Term, Leader: status.LeaderID, DiskFull: slices.Contains(short, s.node.ID)}
	for _, m := range c.Members(number) {
		host, _ := core.SplitAddr(m.Addr)
		recorded := s.node.Machine.Node(m.ID)
		if seeded.Bug == seeded.ZoneBlind {
			recorded.Zone = ""
		}
		v.Members = append(v.Members, controller.Member{ID: m.ID, Host: cmp.Or(recorded.Machine, host), Zone: recorded.Zone,
			Preferred: s.node.Machine.IsPreferredLeader(m.ID), Voter: m.Voter, Down: m.Down,
			Up: !m.Down && m.Known && m.Contact <= statusAge, Lags: m.Ahead < -voterLag, DiskFull: slices.Contains(short, m.ID)})
	}
	return v
}
