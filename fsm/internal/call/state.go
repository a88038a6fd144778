package call

import (
	"github.com/redraftdb/redraft/fsm/blocked"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/replication"
)

// State is the part of the machine's state that the commands on data use. The machine owns it. Handlers change the contents of the
// databases, but do not assign to its fields.
type State struct {
	Databases   []*keyspace.Database
	Clock       int64              // the time of the running item, or else the last entry's timestamp, in ms since the epoch
	Arrival     int64              // when the running item arrived, in µs since the epoch; 0 between items and below LevelDefaults
	SampleTime  int64              // like Arrival, but in ms, and possibly too early; see logitem.Arrival.Estimate
	Level       uint64             // the feature level; see level.go
	Seed        uint64             // seeds all hash functions; taken from the first entry, and 0 before that
	Blocked     *blocked.Commands  // the blocking commands that are waiting
	Replication replication.Stream // for replicas that are Redis servers
	Sent        Sent               // not replicated
	Guarded     bool               // commands must be checked against the ownership of slots (machine.Footprint)
	Foreign     bool               // a command of another server is running (package source); not replicated
	Replaying   bool               // an effect is running (see Effects). It has no machine, and must use no key but its own; not replicated
	Observed    bool               // this node wants the events of Context.Overwritten; not replicated
}

// HasExpired reports whether a key has expired.
func (st *State) HasExpired(ref keyspace.Ref) bool {
	at := ref.Deadline()
	return at != 0 && at <= st.Clock && !st.Foreign
}

// Replicating reports whether changes are sent to replicas.
func (st *State) Replicating() bool { return st.Replication.Open() }
