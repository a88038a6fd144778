package cluster

import (
	"time"

	"github.com/redraftdb/redraft/cluster/internal/roster"
)

// DataLimit returns the smallest Options.DataLimit that the other voters of a group have reported in the last few seconds, and that voter's
// name for use in log lines. It returns 0 if no voter has reported a limit, or if this node is not the leader.
//
// Members without a vote do not count, because the group does not depend on them.
func (n *Node) DataLimit(number int) (bytes int64, voter string) {
	g, err := n.group(number)
	if err != nil || g.state.Leadership() == nil {
		return 0, ""
	}
	for _, v := range g.members.Voters() {
		s, ok := g.peers.Last(string(v.ID))
		if !ok || v.ID == n.raftID() || time.Since(s.RequestedAt) > roster.MaxStatusAge {
			continue
		}
		if s.DataLimit > 0 && (bytes == 0 || s.DataLimit < bytes) {
			bytes = s.DataLimit
			voter = g.names.OfID(string(v.ID))
		}
	}
	return bytes, voter
}
