package raftstate

import (
	"reflect"

	"github.com/hashicorp/raft"
)

// AbandonOnShutdown makes the Error method of a future return raft.ErrRaftShutdown once Raft has shut down. The operation may have taken
// effect all the same. AbandonOnShutdown must be called before Error.
//
// When Raft shuts down, it never completes the futures that are still in its queues, such as the future of an entry that is committed but
// not applied, or of a leadership transfer. The waiting goroutine would leak, and keep the node's data in memory. Futures have the exported
// field ShutdownCh for this purpose, which only Error reads. But hashicorp/raft does not set it in these futures, and their types are not
// exported, so it is set here by reflection.
func AbandonOnShutdown[F raft.Future](s *State, future F) F {
	// The field is in the innermost of several structs, each of which is the first field of the next. A future that failed immediately has
	// no such field.
	v := reflect.Indirect(reflect.ValueOf(future))
	for v.Field(0).Kind() == reflect.Struct {
		v = v.Field(0)
	}
	if field := v.FieldByName("ShutdownCh"); field.IsValid() {
		field.Set(reflect.ValueOf(s.down))
	}
	return future
}
