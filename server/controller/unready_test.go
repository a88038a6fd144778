package controller

import (
	"testing"
	"testing/synctest"
	"time"
)

// TestUnreadyLeader: a node that is not ready passes its group to one that is, and does not get it back. If none is ready, it keeps the group.
func TestUnreadyLeader(t *testing.T) {
	t.Parallel()
	for _, clusterMode := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			w := spreadWorld(t, 1, 3)
			w.clusterMode.Store(clusterMode)
			first, last := w.nodes[0], w.nodes[2]
			number := w.root.ClusterMap().HomeGroup(first.id).Number
			term := first.view(number).Term
			expect := func(leader *worldNode, term uint64) {
				t.Helper()
				time.Sleep(time.Minute)
				if v := first.view(number); v.Leader != leader.id || v.Term != term {
					w.fail("%s leads in term %d, want %s in term %d", v.Leader, v.Term, leader.id, term)
				}
			}
			for _, n := range w.nodes {
				n.unready.Store(true)
			}
			expect(first, term)
			last.unready.Store(false)
			expect(last, term+1)
		})
	}
}
