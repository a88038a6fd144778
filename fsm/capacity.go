package fsm

import (
	"fmt"

	"github.com/redraftdb/redraft/fsm/arena"
	"github.com/redraftdb/redraft/fsm/keyspace"
)

// The arena of a database has a fixed capacity, and a node stops if an entry needs more. How full an arena is differs between nodes,
// because of snapshots and fragmentation. So Apply cannot refuse a command for this reason. The leader does that well before, as it does
// when memory is short. The rest of the capacity is for the writes that it has admitted already.
const databaseCapacity = arena.Capacity

// roomIn returns how many more bytes of cells an arena with a capacity should take. The cells may fill 7/8 of it, and their slabs 15/16.
func roomIn(db *keyspace.Database, capacity int64) int64 {
	s := db.Memory().Arena.Stats()
	return min(capacity/8*7-s.Live, capacity/16*15-s.Mapped)
}

// checkRoom returns an error if a database that is being loaded is full.
func checkRoom(db *keyspace.Database, capacity int64) error {
	if s := db.Memory().Arena.Stats(); s.Mapped > capacity/32*31 { // more than roomIn allows, so that a backup of a full cluster loads
		return fmt.Errorf("a database has %d bytes of keys and small values, and the limit is %d", s.Mapped, capacity/32*31)
	}
	return nil
}

// Room returns by how many bytes the fullest database may grow. If that is negative, the leader must refuse commands that need memory; see
// AdmitShort. It does not lock the machine.
func (m *Machine) Room() int64 { return m.room.Load() }
