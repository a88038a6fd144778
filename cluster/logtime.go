package cluster

import "time"

// LogTime returns the present time in the log of group 0, which all groups share. On a follower it is early by the latency of the network.
// known is false until a leader has reported the time to this node. LogTime does not wait.
func (n *Node) LogTime() (now time.Time, known bool) {
	g, err := n.group(0)
	if err != nil {
		return time.Time{}, false
	}
	if l := g.state.Leadership(); l != nil {
		if timestamp := l.Now(); timestamp != 0 {
			return time.UnixMilli(timestamp), true
		}
	}
	told := g.leaderTime.Last()
	if told == nil {
		return time.Time{}, false
	}
	return time.UnixMilli(max(told.Continued(n.clocks), g.machine.Clock())), true
}
