package raftstate

import (
	"reflect"

	"github.com/hashicorp/raft"
)

// AbandonOnShutdown makes the Error method of a future return raft.ErrRaftShutdown once Raft has shut down. The operation may have taken
// effect all the same. AbandonOnShutdown must be called before Error.
//
// Raft never answers a future that is in one of its queues when it is shutting down: an entry that is committed and not applied, or a
// transfer of the leadership. The waiting goroutine would leak, and keep the node's data in memory. Futures have the exported field
// ShutdownCh for this, which only Error reads. But the library does not set it in these futures, and their types are not exported.
func AbandonOnShutdown[F raft.Future](s *State, future F) F {
	// The field is in the innermost of several structs, each of which is the first field of the next. A future that has failed at once
	// lacks it.
	v := reflect.Indirect(reflect.ValueOf(future))
	for v.Field(0).Kind() == reflect.Struct {
		v = v.Field(0)
	}
	if field := v.FieldByName("ShutdownCh"); field.IsValid() {
		field.Set(reflect.ValueOf(s.down))
	}
	return future
}
