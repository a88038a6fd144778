package workload

import (
	"maps"
	"slices"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/internal/testbed"
)

// A blocking pop whose reply never arrives may have taken an element with it. But that must not be an element which was pushed after the
// client's node had died. This file checks that for Queue and Pops.

// presenceLevel is the feature level from which the leader checks the nodes of all blocked clients.
const presenceLevel = 13

// A peer is the process at the other end of a connection.
type peer struct {
	node   *testbed.Node
	seenAt time.Time // when it was running
}

// deathOf returns when a process has died. It returns the present time instead if it is still running, or if its death excuses everything.
func (l *Load) deathOf(p peer) time.Time {
	if m, ok := p.node.Machine.(testbed.Mortal); ok && l.level >= presenceLevel {
		for _, at := range m.Deaths() {
			if !at.Before(p.seenAt) {
				return at
			}
		}
	}
	return time.Now()
}

// unexcused returns a lost element that no pop can have taken. pushedAt says when the push of each lost element was sent. deaths has a time for
// each pop of unknown outcome. Such a pop may have taken one element, if that was not pushed after this time.
func unexcused(pushedAt map[string]time.Time, deaths []time.Time) (element string, found bool) {
	latestFirst := func(a, b string) int { return pushedAt[b].Compare(pushedAt[a]) }
	deaths = slices.SortedFunc(slices.Values(deaths), func(a, b time.Time) int { return b.Compare(a) })
	for i, element := range slices.SortedFunc(maps.Keys(pushedAt), latestFirst) {
		if i >= len(deaths) || pushedAt[element].After(deaths[i]) {
			return element, true
		}
	}
	return "", false
}
