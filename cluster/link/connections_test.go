package link

import (
	"testing"
	"time"

	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestConnections: both ends must list a connection while it is open, each with the id of the other.
func TestConnections(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		a, b, before := startLink(t, "a"), startLink(t, "b"), time.Now()
		if _, err := a.Call(testContext(t), b.Addr(), 1, 0, nil); err != nil {
			t.Fatal(err)
		}
		for l, want := range map[*Link]Connection{a: {Node: "b", Outgoing: true}, b: {Node: "a"}} {
			got := l.Connections()
			if len(got) != 1 || got[0].Node != want.Node || got[0].Outgoing != want.Outgoing || got[0].Created.Before(before) {
				t.Errorf("the connections are %+v, want one like %+v", got, want)
			}
		}
		b.Close()
		redistest.Eventually(t, "the connection to end", func() bool { return len(a.Connections()) == 0 })
	})
}
