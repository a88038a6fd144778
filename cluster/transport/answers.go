package transport

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// answerTimes records when the followers of this node last answered it. Both maps hold a time.Time for each raft.ServerID.
type answerTimes struct {
	answered, accepted sync.Map
}

// LastAnswer returns when a node last answered this one, which leads. Answers to entries in a pipeline do not count. It is zero if there was
// none.
func (a *answerTimes) LastAnswer(id raft.ServerID) time.Time { return loadTime(&a.answered, id) }

// LastAccepted returns when a node last confirmed an AppendEntries message other than a heartbeat. So it stands still while replication to
// that node is stuck. It is zero if there was no such answer.
func (a *answerTimes) LastAccepted(id raft.ServerID) time.Time { return loadTime(&a.accepted, id) }

func loadTime(times *sync.Map, id raft.ServerID) time.Time {
	at, _ := times.Load(id)
	last, _ := at.(time.Time)
	return last
}
