package cluster

import (
	"slices"
	"time"

	"github.com/redraftdb/redraft/cluster/link"
)

// longRoundTrip is the shortest round trip at which entries, and queries for reads, are sent while earlier ones are in flight. With a
// shorter round trip, that would cost more CPU time than it saves in latency. See docs/internals/decisions/batching.md.
const longRoundTrip = 3 * time.Millisecond

// adaptToRoundTrip tells the components of a group whether the round trip is long. Housekeeping calls it. The result affects only
// performance.
func (g *group) adaptToRoundTrip() {
	d := g.roundTrip()
	if d < longRoundTrip {
		d = 0
	}
	g.transport.SetDistant(d > 0)
	g.proposer.SetRoundTrip(d)
	g.reads.SetRoundTrip(d)
}

// roundTrip returns the round-trip time to the leader. On the leader, it returns the round-trip time to the nearest majority of the voters.
// It returns 0 if the time is unknown.
func (g *group) roundTrip() time.Duration {
	addr, id := g.state.Leader()
	switch {
	case addr == "":
		return 0
	case id != g.node.id:
		return g.node.link.RoundTrip(link.To(id, addr))
	}
	voters := g.members.Voters()
	var roundTrips []time.Duration
	for _, v := range voters {
		if v.ID == g.node.raftID() {
			roundTrips = append(roundTrips, 0)
		} else if d := g.node.link.RoundTrip(g.members.Locate(v)); d > 0 {
			roundTrips = append(roundTrips, d)
		}
	}
	if len(roundTrips) <= len(voters)/2 {
		return 0
	}
	slices.Sort(roundTrips)
	return roundTrips[len(voters)/2]
}
