package server

import (
	"testing"

	"github.com/redraftdb/redraft/fsm"
)

// TestEventsOfCluster: CONFIG SET notify-keyspace-events at one node must make all nodes publish the events.
func TestEventsOfCluster(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		f := n.follower()
		atLeader, atFollower, c := n.dial(), f.dial(), f.dial()
		for _, s := range []*client{atLeader, atFollower} {
			s.expect("subscribe __keyevent@0__:set", "[subscribe __keyevent@0__:set :1]")
		}
		c.expect("config set notify-keyspace-events KEA", "+OK")
		c.expect("set k v", "+OK")
		for _, s := range []*client{atLeader, atFollower} {
			s.expectReplies("[message __keyevent@0__:set k]")
		}
		for _, node := range []*node{n, f} {
			node.dial().expect("config get notify-keyspace-events", "[notify-keyspace-events AKE]")
		}
	})
}

// TestEventsOfNode: until the cluster has a value of notify-keyspace-events, that of the node's configuration counts, as before
// level 3. CONFIG SET then replaces it.
func TestEventsOfNode(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t, "notify-keyspace-events", "Es")
		s, c := n.dial(), n.dial()
		s.expect("psubscribe __key*", "[psubscribe __key* :1]")
		c.expect("config get notify-keyspace-events", "[notify-keyspace-events sE]")
		c.expect("sadd s a", ":1")
		s.expectReplies("[pmessage __key* __keyevent@0__:sadd s]")
		c.expect("config set notify-keyspace-events E$", "+OK")
		c.expect("sadd s b", ":1")
		c.expect("set k v", "+OK")
		s.expectReplies("[pmessage __key* __keyevent@0__:set k]")
		if value, ok := n.cluster.m.Setting(fsm.ParamEvents); value != "$E" || !ok {
			t.Errorf("the cluster's value is %q, %v, want $E", value, ok)
		}
	})
}
