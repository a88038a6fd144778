package core

import "time"

// A Timekeeper is a Cluster that knows the present time in the log, even if there has been no entry for a while.
type Timekeeper interface {
	// LogTime returns that time, which may be early by the latency of the network. known is false until a leader has told this node.
	LogTime() (now time.Time, known bool)
}

// LogTime is Timekeeper.LogTime. It does not wait.
func (n *Node) LogTime() (now time.Time, known bool) {
	if cluster, ok := n.Cluster().(Timekeeper); ok {
		return cluster.LogTime()
	}
	return time.Time{}, false
}
