package server

import (
	"testing"

	"github.com/redraftdb/redraft/fsm/logitem"
)

// TestMembershipWithoutCluster: before Attach there is no cluster. All methods must return zero values.
func TestMembershipWithoutCluster(t *testing.T) {
	t.Parallel()
	g := &group{srv: new(Server)}
	m := &g.srv.membership
	if m.cluster() != nil || m.leads() || g.disksFull() || g.clockLag() != 0 || m.clusterID() != "" ||
		g.localCopies(1) != 0 || g.replicasWith(1) != 0 {
		t.Error("a method returned another value than zero without a cluster")
	}
}

func TestLocalAuthor(t *testing.T) {
	t.Parallel()
	m := &membership{nodeID: "n1", incarnation: 7}
	m.attached.Store(&attachment{struct{ Cluster }{}})
	own := m.origin(5, 0)
	for _, c := range []struct {
		author *logitem.Origin
		want   uint64
	}{
		{&own, 5},
		{nil, 0},
		{&logitem.Origin{Node: "n2", Incarnation: 7, Session: 5}, 0},
		{&logitem.Origin{Node: "n1", Incarnation: 6, Session: 5}, 0}, // from before the node's last start
	} {
		if got := m.localAuthor(c.author); got != c.want {
			t.Errorf("localAuthor(%+v) = %d, want %d", c.author, got, c.want)
		}
	}
}
