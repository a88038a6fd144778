package fsm

import (
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
)

const nameMap = "redraft-map"

func mapCommands() []*command.Spec {
	return []*command.Spec{
		{Name: nameMap, Usage: "change", Group: "server", Level: call.LevelGroups, Summary: "Change the cluster map",
			Flags: command.Write | command.Internal, Handler: inGroup0(handler(mapCommand))},
	}
}

// ChangeMap returns the item that changes the cluster map. It is for group 0, which must have LevelGroups. The item answers with the
// new epoch, or with an error that is "ERR " and the text of the error of clustermap.Map.Apply.
func ChangeMap(c clustermap.Change) []byte { return item(nameMap, string(c.Encode())) }

func mapCommand(ctx *commandContext) {
	change, err := clustermap.DecodeChange(ctx.Args[1])
	next := ctx.state.clusterMap
	if err == nil {
		next, err = next.Apply(change)
	}
	if err != nil {
		ctx.Out.Error("ERR " + err.Error())
		return
	}
	if next.IsSpread() && ctx.state.source.Following() {
		ctx.Out.Error(errSpreadFollows)
		return
	}
	if next.IsSpread() && ctx.state.Replication.On() {
		ctx.state.Replication.Stop() // it would lack the writes of the data groups, so no replica may continue it later
	}
	ctx.machine.feed.MapChanged(ctx.state.clusterMap, next)
	ctx.state.clusterMap = next
	ctx.machine.publishMap()
	ctx.Out.Int(int64(next.Epoch))
}

// ClusterMap returns the cluster map after the last entry. Only that of group 0 is in use. It takes no lock.
func (m *Machine) ClusterMap() *clustermap.Map { return m.clusterMap.Load() }

// OnClusterMap sets the function that is called with each new cluster map, under the machine's lock. ClusterMap returns it already.
func (m *Machine) OnClusterMap(f func(*clustermap.Map)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.onMap = f
}

// publishMap makes the map of the state visible to ClusterMap.
func (m *Machine) publishMap() {
	m.clusterMap.Store(m.state.clusterMap)
	if m.onMap != nil {
		m.onMap(m.state.clusterMap)
	}
}
