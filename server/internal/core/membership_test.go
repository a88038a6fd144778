package core

import (
	"testing"

	"github.com/redraftdb/redraft/fsm/logitem"
)

// TestMembershipWithoutCluster: before Attach there is no cluster. All methods must return zero values.
func TestMembershipWithoutCluster(t *testing.T) {
	t.Parallel()
	m := new(Node)
	if m.Cluster() != nil || m.Leads() || m.ClusterID() != "" {
		t.Error("a method returned another value than zero without a cluster")
	}
}

func TestLocalAuthor(t *testing.T) {
	t.Parallel()
	m := &Node{ID: "n1", Incarnation: 7}
	m.Attach(struct{ Cluster }{})
	own := m.Origin(5, 0)
	for _, c := range []struct {
		author *logitem.Origin
		want   uint64
	}{
		{&own, 5},
		{nil, 0},
		{&logitem.Origin{Node: "n2", Incarnation: 7, Session: 5}, 0},
		{&logitem.Origin{Node: "n1", Incarnation: 6, Session: 5}, 0}, // from before the node's last start
	} {
		if got := m.LocalAuthor(c.author); got != c.want {
			t.Errorf("LocalAuthor(%+v) = %d, want %d", c.author, got, c.want)
		}
	}
}
