package sentinel

import (
	"slices"
	"strings"
	"time"

	"github.com/redraftdb/redraft/server/topology"
)

// This file keeps clients of the library go-redis away from the Sentinel port of the leader.
//
// Such a client uses one Sentinel: the first that answers. With its default settings, it tries a dead one for 3.4 s before it asks
// another. A Sentinel port ends with its node. So a client that uses the leader's port notices a failover ten times later than others.
//
//  1. The leader delays its first answer on a connection, so that the client chooses a follower.
//  2. If that follower becomes the leader, it answers null on the connections that have chosen it. The client then asks all Sentinels
//     again, on new connections.
//
// A new connection always gets the address, so a client that reaches only this node loses nothing but the delay.

// leaderDelay is the delay of step 1.
const leaderDelay = 200 * time.Millisecond

// choice says what the node was when a connection first asked for the address of the master.
type choice int

const (
	notAsked choice = iota
	choseFollower
	choseLeader
)

// sendsElsewhere takes both steps. It reports whether the client is to get null in place of the address of the master.
func (c *client) sendsElsewhere(st *state) bool {
	if !strings.HasPrefix(c.library.name, "go-redis") {
		return false
	}
	avoid := st.master.ID == st.Map.Self && slices.ContainsFunc(st.sentinels(), func(n topology.Node) bool { return !n.Down })
	switch {
	case c.choice != notAsked:
		return avoid && c.choice == choseFollower
	case avoid:
		c.choice = choseLeader
		select {
		case <-time.After(leaderDelay):
		case <-c.ctx.Done():
		}
	default:
		c.choice = choseFollower
	}
	return false
}
