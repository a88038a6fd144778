package sentinel

import (
	"slices"
	"strings"
	"time"

	"github.com/redraftdb/redraft/server/topology"
)

// This file keeps go-redis clients away from the Sentinel port of the leader.
//
// Such a client uses one Sentinel: the first that answers. With its default settings, it retries a dead Sentinel for 3.4 s before it asks
// another. If the leader dies, its Sentinel port dies too. A client of that port therefore notices the failover 3.4 s late. Two steps avoid
// this:
//
//  1. The leader delays its first answer on a connection, so that the client chooses a follower.
//  2. If that follower becomes the leader, it replies with null on the connections that chose it. The client then asks all Sentinels again,
//     on new connections.
//
// A new connection always gets the address, so a client that reaches only this node loses nothing but the delay.

// leaderDelay is the delay of step 1.
const leaderDelay = 200 * time.Millisecond

// firstRole is the role that the node had when a connection first asked for the address of the master. A leader without another
// Sentinel to send clients to counts as a follower.
type firstRole int

const (
	notAsked firstRole = iota
	wasFollower
	wasLeader
)

// steerToFollower implements both of the steps above, so it may sleep for leaderDelay. It reports whether the client gets null in place of
// the address of the master.
func (c *client) steerToFollower(st *state) (replyNull bool) {
	if !strings.HasPrefix(c.library.name, "go-redis") {
		return false
	}
	steer := st.master.ID == st.Map.Self && slices.ContainsFunc(st.sentinels(), func(n topology.Node) bool { return !n.Down })
	switch {
	case c.firstRole != notAsked:
		return steer && c.firstRole == wasFollower
	case steer:
		c.firstRole = wasLeader
		select {
		case <-time.After(leaderDelay):
		case <-c.ctx.Done():
		}
	default:
		c.firstRole = wasFollower
	}
	return false
}
