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

// loadTime returns the time that one of the maps has for a node, or zero.
func loadTime(times *sync.Map, id raft.ServerID) time.Time {
	at, _ := times.Load(id)
	last, _ := at.(time.Time)
	return last
}
