// Package topology has the items that change the node table and the cluster map.
//
// The node table says at which address clients reach each node, and in which zone and on which machine it runs. The cluster map says which
// groups there are, and which slots each of them has. Both are part of the core's state, and only group 0's copies are used.
package topology

import (
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/components/waiting"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/state"
)

const (
	nameNode   = "redraft-node"
	nameLocate = "redraft-locate"
	nameForget = "redraft-forget"
	nameMap    = "redraft-map"
)

const errSpreadFollows = "ERR the cluster cannot be spread while it follows a Redis server"

// Component declares the component.
func Component() machine.Component {
	return machine.Component{Name: "topology", Commands: commands, Parameters: parameters}
}

func commands() []*command.Spec {
	const flags = command.Write | command.Internal
	return []*command.Spec{
		{Name: nameNode, Usage: "id address", Group: "server",
			Summary: "Put a node into the node table", Flags: flags, Handler: machine.Handler(nodeCommand)},
		{Name: nameLocate, Usage: "id zone machine", Group: "server", Level: call.LevelProduction,
			Summary: "Record the zone and the machine of a node", Flags: flags, Handler: machine.Handler(locateCommand)},
		{Name: nameForget, Usage: "id", Group: "server",
			Summary: "Take a node out of the node table", Flags: flags, Handler: machine.Handler(forgetCommand)},
		{Name: nameMap, Usage: "change", Group: "server", Level: call.LevelGroups,
			Summary: "Change the cluster map", Flags: flags, Handler: machine.InGroup0(machine.Handler(mapCommand))},
	}
}

// SetNode returns the item that sets the address at which clients reach a node.
func SetNode(id, addr string) []byte { return machine.Item(nameNode, id, addr) }

// LocateNode returns the item that sets the zone and the machine of a node. It needs call.LevelProduction. It does nothing unless the node
// is in the node table, so an item that arrives after the node's removal leaves nothing behind.
func LocateNode(id, zone, machineName string) []byte {
	return machine.Item(nameLocate, id, zone, machineName)
}

// ForgetNode returns the item that removes a node from the node table.
func ForgetNode(id string) []byte { return machine.Item(nameForget, id) }

// ChangeMap returns the item that changes the cluster map. It is for group 0, which must have reached call.LevelGroups. The item answers
// with the new epoch, or with "ERR " followed by the error from clustermap.Map.Apply.
func ChangeMap(c clustermap.Change) []byte { return machine.Item(nameMap, string(c.Encode())) }

func nodeCommand(ctx *machine.Context) {
	n, _ := find(ctx.State.Nodes, string(ctx.Args[1]))
	n.Addr = string(ctx.Args[2])
	store(ctx, n)
	ctx.Out.Status("OK")
}

func locateCommand(ctx *machine.Context) {
	if n, ok := find(ctx.State.Nodes, string(ctx.Args[1])); ok {
		n.Zone = string(ctx.Args[2])
		n.Machine = string(ctx.Args[3])
		store(ctx, n)
	}
	ctx.Out.Status("OK")
}

// store adds a row to the node table, or replaces the row with the same ID.
func store(ctx *machine.Context, n state.NodeAddr) {
	nodes := without(ctx.State.Nodes, n.ID)
	at, _ := slices.BinarySearchFunc(nodes, n, func(a, b state.NodeAddr) int { return strings.Compare(a.ID, b.ID) })
	ctx.Machine.SetNodes(slices.Insert(nodes, at, n))
}

// find returns the row with the given ID. If there is no such row, only the ID of the result is set.
func find(nodes []state.NodeAddr, id string) (n state.NodeAddr, ok bool) {
	for _, n := range nodes {
		if n.ID == id {
			return n, true
		}
	}
	return state.NodeAddr{ID: id}, false
}

func forgetCommand(ctx *machine.Context) {
	id := string(ctx.Args[1])
	ctx.Machine.SetNodes(without(ctx.State.Nodes, id))
	waiting.Of(ctx.Machine).DropNode(id, 0)
	ctx.Out.Status("OK")
}

// without returns a copy of nodes from which the node with the given ID has been removed.
func without(nodes []state.NodeAddr, id string) []state.NodeAddr {
	return slices.DeleteFunc(slices.Clone(nodes), func(n state.NodeAddr) bool { return n.ID == id })
}

// Node returns the row of the node with the given ID. If the node table does not have it, only the ID is set. Node takes no lock.
func Node(m *machine.Machine, id string) state.NodeAddr {
	if id == "" {
		return state.NodeAddr{}
	}
	n, _ := find(m.Nodes(), id)
	return n
}

func mapCommand(ctx *machine.Context) {
	change, err := clustermap.DecodeChange(ctx.Args[1])
	next := ctx.State.ClusterMap
	if err == nil {
		next, err = next.Apply(change)
	}
	if err == nil && next.IsSpread() {
		err = checkLinks(ctx.State)
	}
	switch {
	case err != nil:
		ctx.Out.Error("ERR " + err.Error())
	case next.IsSpread() && ctx.State.Following():
		ctx.Out.Error(errSpreadFollows)
	default:
		ctx.Machine.SetClusterMap(next)
		ctx.Out.Int(int64(next.Epoch))
	}
}
