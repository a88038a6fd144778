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

// An announcer keeps this node's client port up to date in the node table of the cluster.
type announcer struct {
	node       *core.Node
	root       *groups.Copy
	listeners  *listen.Set
	announcing atomic.Bool // announcePort is proposing an item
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
