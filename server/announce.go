package server

import (
	"net"
	"strconv"
	"sync/atomic"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/listen"
)

// An announcer keeps this node's client port, zone and machine up to date in the node table of the cluster.
type announcer struct {
	node       *core.Node
	root       *groups.Copy
	listeners  *listen.Set
	announcing atomic.Bool // announcePort is proposing an item
	locating   atomic.Bool // announceLocation is proposing an item
}

// announceItem returns the item that corrects this node's client port in the node table of the cluster, or nil if the port is right. At
// startup, package cluster proposed the address that the node was started with.
func (a *announcer) announceItem() []byte {
	recordedAddr := a.node.ClientAddr(a.node.ID)
	host, port, err := net.SplitHostPort(recordedAddr)
	wanted := strconv.FormatInt(a.node.Config.AnnouncedPort(), 10)
	if err != nil || port == wanted {
		return nil
	}
	return fsm.SetNode(a.node.ID, net.JoinHostPort(host, wanted))
}

// announcePort proposes an update to the node table if the client port has changed. That happens after a CONFIG SET, or at the first
// start after a CONFIG SET. It does not wait for the result; tick calls it repeatedly.
func (a *announcer) announcePort() {
	if !a.node.Ready.Load() || !a.listeners.Started() || a.announcing.Load() {
		return
	}
	if item := a.announceItem(); item != nil {
		a.node.StartTask(&a.announcing, func() { a.root.TryItem(item) })
	}
}

// locationItem returns the item that corrects this node's zone and machine in the node table. It returns nil if they are right, or cannot
// be recorded yet.
func (a *announcer) locationItem() []byte {
	recorded := a.node.Machine.Node(a.node.ID)
	zone := a.node.Config.Get("availability-zone")
	machine := a.node.Config.Get("machine-name")
	isRight := recorded.Zone == zone && recorded.Machine == machine
	if isRight || recorded.Addr == "" || !a.node.Machine.HasLevel(fsm.LevelProduction) {
		return nil
	}
	return fsm.LocateNode(a.node.ID, zone, machine)
}

// announceLocation proposes an update to the node table if this node's zone or machine is not recorded there. That happens after a CONFIG
// SET, or when the feature level has risen. It does not wait for the result; tick calls it repeatedly.
func (a *announcer) announceLocation() {
	if !a.node.Ready.Load() || a.locating.Load() {
		return
	}
	if item := a.locationItem(); item != nil {
		a.node.StartTask(&a.locating, func() { a.root.TryItem(item) })
	}
}

// AnnounceLocation tries once to record the zone and the machine of a server's node in the node table, and waits for at most
// request-timeout. A node calls it when it has caught up, so that the cluster knows where it runs before it gets a vote or a data group. If
// the attempt fails, the server retries after Ready.
func AnnounceLocation(s *Server) {
	if item := s.announcer.locationItem(); item != nil {
		s.announcer.root.TryItem(item)
	}
}
