package machine

import (
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/internal/state"
)

// Nodes returns the node table, ordered by ID. It takes no lock.
func (m *Machine) Nodes() []state.NodeAddr {
	if nodes := m.published.nodes.Load(); nodes != nil {
		return *nodes
	}
	return nil
}

// SetNodes replaces the node table. The caller must not change the slice afterwards.
func (m *Machine) SetNodes(nodes []state.NodeAddr) {
	m.state.Nodes = nodes
	m.publishNodes()
}

func (m *Machine) publishNodes() { m.published.nodes.Store(new(m.state.Nodes)) }

// ClusterMap returns the cluster map after the last entry. Only the map of group 0 is in use. It takes no lock.
func (m *Machine) ClusterMap() *clustermap.Map { return m.published.clusterMap.Load() }

// OnClusterMap sets the function that is called with each new cluster map, under the machine's lock. By then, ClusterMap returns the new map.
func (m *Machine) OnClusterMap(f func(*clustermap.Map)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.listeners.clusterMap = f
}

// SetClusterMap replaces the cluster map.
func (m *Machine) SetClusterMap(next *clustermap.Map) {
	for i := range m.hooks {
		if changed := m.hooks[i].MapChanged; changed != nil {
			changed(m.state.ClusterMap, next)
		}
	}
	m.state.ClusterMap = next
	m.publishMap()
}

// publishMap updates the value that Machine.ClusterMap returns, and calls the listener.
func (m *Machine) publishMap() {
	m.published.clusterMap.Store(m.state.ClusterMap)
	if m.listeners.clusterMap != nil {
		m.listeners.clusterMap(m.state.ClusterMap)
	}
}
