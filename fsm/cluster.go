package fsm

import (
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/internal/components/topology"
	"github.com/redraftdb/redraft/fsm/internal/state"
)

// A NodeAddr is the address at which clients reach a node.
type NodeAddr = state.NodeAddr

// Nodes returns the node table, ordered by id.
func (m *Machine) Nodes() []NodeAddr { return m.core().Nodes() }

// ClientAddr returns the address of the node with an id in the node table, or "".
func (m *Machine) ClientAddr(id string) string { return topology.ClientAddr(m.core(), id) }

// SetNode returns the item that sets the address at which clients reach a node.
func SetNode(id, addr string) []byte { return topology.SetNode(id, addr) }

// ForgetNode returns the item that removes a node from the node table.
func ForgetNode(id string) []byte { return topology.ForgetNode(id) }

// ChangeMap returns the item that changes the cluster map.
func ChangeMap(c clustermap.Change) []byte { return topology.ChangeMap(c) }

// ClusterMap returns the cluster map after the last entry.
func (m *Machine) ClusterMap() *clustermap.Map { return m.core().ClusterMap() }

// OnClusterMap sets the function that is called with each new cluster map, under the machine's lock.
func (m *Machine) OnClusterMap(f func(*clustermap.Map)) { m.core().OnClusterMap(f) }

// SharedVersion returns the version of the shared state after the last entry.
func (m *Machine) SharedVersion() uint64 { return m.core().SharedVersion() }

// OnShared sets the function that is called, under the machine's lock, after SharedVersion has changed.
func (m *Machine) OnShared(f func()) { m.core().OnShared(f) }

// SharedItem returns the item that copies the shared state of this machine, which is that of group 0, into a data group.
func (m *Machine) SharedItem() (item []byte, version uint64) { return m.core().SharedItem() }
