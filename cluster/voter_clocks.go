package cluster

import (
	"context"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/proposal"
)

// clockGracePeriod is how long a new leader waits for the wall clocks of the remaining voters when it has those of a majority.
// Meanwhile Raft brings the first entry of the term to the disks.
const clockGracePeriod = 20 * time.Millisecond

// voterClocks finds out what the wall clocks of the voters show. A new leader needs them for its first timestamp. It asks all
// voters. For a voter that does not answer:
//
//   - its last answer counts, and the time that has passed since;
//   - if it has never answered, the Machine's clock counts, and the time that has passed since its last entry.
//
// So a leader that can reach nobody starts at about the time that the last leader's timestamps would have by now. From there it
// slowly approaches its own wall clock.
type voterClocks struct{ *group }

// read returns what the clocks of all voters show now, in ms since the epoch.
func (g voterClocks) read(l *proposal.Leadership) []int64 {
	voters := g.members.voters()
	g.request(l, voters)
	clocks := make([]int64, 0, len(voters))
	for _, v := range voters {
		clocks = append(clocks, g.of(v.ID))
	}
	return clocks
}

// of returns what a voter's wall clock shows now, as far as this node can tell.
func (g voterClocks) of(id raft.ServerID) int64 {
	if id == g.node.raftID() {
		return g.options.WallClock().UnixMilli()
	}
	if s, ok := g.peers.last(string(id)); ok {
		return s.wallClock + time.Since(s.requestedAt).Milliseconds()
	}
	clock := g.machine.Clock()
	if last := g.applier.lastClock.Load(); last != nil {
		clock += time.Since(last.At).Milliseconds()
	}
	return clock
}

// request asks the voters for their status, and returns when all have answered, or a majority has and clockGracePeriod is
// over. It gives up after the election timeout, or when the leadership ends.
func (g voterClocks) request(l *proposal.Leadership, voters []raft.Server) {
	ctx, cancel := context.WithTimeout(g.ctx, g.options.ElectionTimeout)
	defer cancel()
	answers := make(chan bool, len(voters))
	open, need := 0, len(voters)/2+1
	for _, v := range voters {
		if v.ID == g.node.raftID() {
			need--
			continue
		}
		open++
		g.spawnChild(func() {
			_, err := g.peers.request(ctx, v)
			answers <- err == nil
		})
	}
	grace := time.NewTimer(clockGracePeriod)
	defer grace.Stop()
	graceOver := false
	for open > 0 && (need > 0 || !graceOver) {
		select {
		case answered := <-answers:
			open--
			if answered {
				need--
			}
		case <-grace.C:
			graceOver = true
		case <-l.Ended():
			return
		case <-ctx.Done():
			return
		}
	}
}
