package clustermap

import "github.com/redraftdb/redraft/fsm/slots"

// RestoreGroup is the number of the group that has the slots of a cluster until their keys are restored.
const RestoreGroup = 1

// Restoring returns the first map of a sharded cluster that is restored from a backup, and whose keys may not fit on any one node.
//
// All slots are in RestoreGroup, an abandoned group that never had a member or a log. The nodes add their home groups as usual. The node that
// has the backup then sends the keys to those groups, in the same way as keys are salvaged, and finally drops RestoreGroup.
func Restoring() *Map {
	m := &Map{Epoch: 1, Mode: Spread, Groups: []Group{{}, {Number: RestoreGroup, Slots: slots.All()}}, LastGroup: RestoreGroup,
		Abandoned: []int{RestoreGroup}}
	m.indexOwners()
	return m
}

// IsRestoring reports whether the cluster began with the map that Restoring returns, and does not have all its keys yet.
func (m *Map) IsRestoring() bool {
	return len(m.Groups) > 1 && m.Groups[1].Number == RestoreGroup && len(m.Groups[1].Members) == 0
}
