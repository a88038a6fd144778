package fsm

import (
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/internal/components/topology"
	"github.com/redraftdb/redraft/fsm/internal/state"
)

// A NodeAddr is a row of the node table: the address at which clients reach a node, and where the node runs.
type NodeAddr = state.NodeAddr

// Nodes returns the node table, which holds the client address, the zone and the machine of each node, ordered by ID. It takes no lock.
func (m *Machine) Nodes() []NodeAddr { return m.core().Nodes() }

// Node returns the row of the node table with the given ID. If there is no such row, only the ID is set. Node takes no lock.
func (m *Machine) Node(id string) NodeAddr { return topology.Node(m.core(), id) }

// PreferredLeaders returns the names in the parameter preferred-leaders. It takes no lock.
func (m *Machine) PreferredLeaders() []string { return topology.PreferredLeaders(m.core()) }

// IsPreferredLeader reports whether preferred-leaders names the node with the given ID, its zone or its machine. It takes no lock.
func (m *Machine) IsPreferredLeader(id string) bool { return topology.IsPreferredLeader(m.core(), id) }

// ClientAddr returns the address at which clients reach the node with the given ID, or "" if the node table does not have it.
func (m *Machine) ClientAddr(id string) string { return m.Node(id).Addr }

// SetNode returns the item that sets the address at which clients reach a node.
func SetNode(id, addr string) []byte { return topology.SetNode(id, addr) }

// LocateNode returns the item that sets the zone and the machine of a node that is in the node table. It needs LevelProduction.
func LocateNode(id, zone, machine string) []byte { return topology.LocateNode(id, zone, machine) }

// ForgetNode returns the item that removes a node from the node table.
func ForgetNode(id string) []byte { return topology.ForgetNode(id) }

// ChangeMap returns the item that changes the cluster map. The item must be proposed in group 0, and replies with the map's new epoch or an
// error.
func ChangeMap(c clustermap.Change) []byte { return topology.ChangeMap(c) }

// ClusterMap returns the cluster map as of the last entry. Only the map of group 0 is in use. ClusterMap takes no lock.
func (m *Machine) ClusterMap() *clustermap.Map { return m.core().ClusterMap() }

// OnClusterMap sets the function that is called with each new cluster map, under the machine's lock.
func (m *Machine) OnClusterMap(f func(*clustermap.Map)) { m.core().OnClusterMap(f) }

// SharedVersion returns the version of the shared state as of the last entry. The shared state is what every group copies from group 0,
// such as the users and the parameters.
func (m *Machine) SharedVersion() uint64 { return m.core().SharedVersion() }

// OnShared sets the function that is called, under the machine's lock, after SharedVersion has changed.
func (m *Machine) OnShared(f func()) { m.core().OnShared(f) }

// SharedItem returns the item that copies the shared state into a data group, and the version of that state. m must be the machine of group
// 0. The item is harmless if it arrives late or twice.
func (m *Machine) SharedItem() (item []byte, version uint64) { return m.core().SharedItem() }

// CheckLinks returns an error if rules link keys of database 0 that are in different slots, so that the cluster cannot be sharded. The error
// lists the keys. CheckLinks waits for the read lock.
func (m *Machine) CheckLinks() error { return topology.CheckLinks(m.core()) }
