package cluster

import (
	"time"

	"github.com/redraftdb/redraft/cluster/internal/roster"
)

// DataLimit returns the smallest Options.DataLimit that the other members of a group have reported in the last few seconds, and that
// member's name for use in log lines. It returns 0 if no member has reported a limit, or if this node is not the leader.
//
// A member that has not applied anything does not count. So a new node that is too small for the snapshot does not stop the group's writes.
func (n *Node) DataLimit(number int) (bytes int64, member string) {
	g, err := n.group(number)
	if err != nil || g.state.Leadership() == nil {
		return 0, ""
	}
	for _, v := range g.members.All() {
		s, ok := g.peers.Last(string(v.ID))
		if !ok || s.Applied == 0 || v.ID == n.raftID() || time.Since(s.RequestedAt) > roster.MaxStatusAge {
			continue
		}
		if s.DataLimit > 0 && (bytes == 0 || s.DataLimit < bytes) {
			bytes = s.DataLimit
			member = g.names.OfID(string(v.ID))
		}
	}
	return bytes, member
}
