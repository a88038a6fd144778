package server

import (
	"context"
	"slices"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server/controller"
)

// This file connects the server to its controller, which opens and drops the data groups that the cluster map gives to this node.

func (s *Server) newController(c Cluster) *controller.Controller {
	return controller.New(controller.Config{
		NodeID:          s.nodeID,
		Incarnation:     s.incarnation,
		ReadOnlyReplica: s.config.Bool("replica"),
		Archives:        s.config.Get("archive-dir") != "",
		MaxItem:         s.settings.maxItem,
		Cluster:         c,
		Root:            s.machine,
		Log:             s.log,
		Fatal:           s.options.Fatal,
		Map:             s.clusterMap,
		Ready:           s.servesClients,
		PeerUnready:     s.peerUnready,
		View:            s.viewOf,
		NewCopy:         s.newCopy,
		Propose:         s.proposeTo,
		Name:            s.nodeName,
		ClusterMode:     s.anyClusterMode,
	})
}

// servesClients implements controller.Config.Ready.
func (s *Server) servesClients() bool { return s.ready.Load() && !s.stopping.Load() }

// askUnready is a request for HandleAsk. The answer is not empty if the node does not serve clients.
const askUnready = 'U'

// peerUnready implements controller.Config.PeerUnready. A node that does not answer in time, or does not know the request, counts as ready.
func (s *Server) peerUnready(ctx context.Context, id string) bool {
	ctx, cancel := context.WithTimeout(ctx, stateTimeout)
	defer cancel()
	answer, err := s.cluster().Ask(ctx, rootGroup, id, []byte{askUnready})
	return err == nil && len(answer) > 0
}

// wakeController tells the controller that the cluster map, the shared state or the readiness of the node has changed. It may be called
// under a machine's lock.
func (s *Server) wakeController() {
	if ctl := s.controller.Load(); ctl != nil {
		ctl.Wake()
	}
}

// ownershipChanged wakes the group's mover, and the controller if it has a seal to report. The machine calls it under its lock.
func (g *group) ownershipChanged(o *fsm.Ownership) {
	if o.Sealed {
		g.srv.wakeController()
	}
	if ctl := g.srv.controller.Load(); ctl != nil {
		if m := ctl.Mover(g.number); m != nil {
			m.Wake()
		}
	}
}

func (s *Server) newCopy(number int) controller.Copy {
	g := s.newGroup(number, fsm.NewDataMachine(number))
	return controller.Copy{Machine: g.machine, Serve: func() { s.addGroup(g) }, Withdraw: func() { s.removeGroup(g) },
		Vacate: g.vacate, Resume: g.resume}
}

const (
	// statusAge is how old a member's last status may be for it to count as up. The leader asks every second.
	statusAge = 3 * time.Second
	// voterLag is how many entries a member may be behind when it gets a vote.
	voterLag = 256
)

// viewOf returns the Raft state of a group for the controller.
func (s *Server) viewOf(number int) controller.View {
	c := s.cluster()
	status, short := c.Status(number), c.Disk(number).Short
	v := controller.View{Term: status.Term, Leader: status.LeaderID, DiskFull: slices.Contains(short, s.nodeID)}
	for _, m := range c.Members(number) {
		host, _ := splitAddr(m.Addr)
		v.Members = append(v.Members, controller.Member{ID: m.ID, Host: host, Voter: m.Voter, Down: m.Down,
			Up: !m.Down && m.Known && m.Contact <= statusAge, Lags: m.Ahead < -voterLag, DiskFull: slices.Contains(short, m.ID)})
	}
	return v
}

// IsStandby reports whether a member without a vote in group 0 is a full node of a spread cluster, and not a read-only replica.
func (s *Server) IsStandby(id string) bool {
	m := s.clusterMap()
	return m.IsSpread() && controller.IsPlaced(m, id)
}

// CheckRemove returns why a member must not be removed from the cluster now, because of its data groups, or nil. It is for the leader of
// group 0. It asks the voters of these groups, and may wait for request-timeout.
func (s *Server) CheckRemove(id string) error {
	switch {
	case !s.clusterMap().IsSpread():
		return nil
	case s.cluster() == nil:
		return errNotReady
	}
	if err := s.controller.Load().CheckRemove(id); err != nil {
		return err
	}
	return s.checkGroupsOf(id)
}
