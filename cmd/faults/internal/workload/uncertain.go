package workload

import (
	"slices"
	"sync"

	"github.com/redraftdb/redraft/cmd/faults/history"
)

// maxUncertain is the number of writes of unknown outcome after which clients stop writing to a key. Porcupine may have to try every order
// of every subset of those writes, so twenty of them can take minutes and gigabytes.
const maxUncertain = 6

// uncertainWrites counts the writes of unknown outcome, by key. Any goroutine may use it.
type uncertainWrites struct {
	mu     sync.Mutex
	counts map[string]int
}

// note counts an event if it is a write of unknown outcome.
func (u *uncertainWrites) note(e *history.Event) {
	reads := []string{"GET", "HGET", "HGETALL", "HLEN", "LRANGE", "PTTL", "FT.SEARCH"}
	if e.Outcome != history.Unknown || slices.Contains(reads, e.Verb()) {
		return
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.counts == nil {
		u.counts = map[string]int{}
	}
	u.counts[e.Words[1]]++
}

// tooMany reports whether a key has had maxUncertain writes of unknown outcome. If Porcupine checks the key, it must get no more writes.
func (u *uncertainWrites) tooMany(key string) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.counts[key] >= maxUncertain
}
