package controller

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/clustermap"
)

// masters waits until the elections are over, and returns the nodes that lead groups with slots.
func (w *world) masters() []string {
	time.Sleep(newMasterTime + time.Second)
	var ids []string
	for _, g := range w.root.ClusterMap().Groups {
		if !g.Slots.IsEmpty() {
			ids = append(ids, locked(w, func() string { return w.groups[g.Number].leader }))
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// oldLists are the lists of masters that clients may have.
type oldLists [][]string

// check adds the current list. Each earlier one must have all masters, or a node that is not a master, which answers with an error.
func (l *oldLists) check(w *world) {
	w.t.Helper()
	now := w.masters()
	for _, old := range *l {
		if len(old) < len(now) && !slices.ContainsFunc(old, func(id string) bool { return !slices.Contains(now, id) }) {
			w.fail("a client with the masters %v misses keys: they are %v", old, now)
		}
	}
	*l = append(*l, now)
}

// TestOldListsOfMasters: in cluster mode, restarts and elections leave no client with a list that lacks a master and looks right.
// RAFT SPREAD gives each node its group back.
func TestOldListsOfMasters(t *testing.T) {
	t.Parallel()
	for _, seed := range seeds(6) {
		t.Run(fmt.Sprint("seed", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := spreadWorld(t, seed, []int{3, 3, 4, 5}[seed%4])
				w.clusterMode.Store(true)
				var lists oldLists
				order := w.rand.Perm(len(w.nodes))
				for len(w.nodes) == 3 && len(order) < 8 { // only here each group has a master among its members
					order = append(order, w.rand.IntN(3))
				}
				for _, i := range order {
					w.kill(w.nodes[i])
					lists.check(w)
					w.revive(w.nodes[i])
					lists.check(w)
					if len(w.nodes) == 3 {
						number := 1 + w.rand.IntN(3)
						w.note("group %d has an election", number)
						w.mu.Lock()
						w.groups[number].setLeader("")
						w.mu.Unlock()
						lists.check(w)
					}
				}
				w.spread()
				w.await(w.unfinished)
				if got := w.masters(); len(got) != len(w.nodes) {
					w.fail("the masters are %v", got)
				}
			})
		})
	}
}

// TestReplicaTakesOver: in cluster mode, a master and its replica take each other's place, and the map never names another member.
func TestReplicaTakesOver(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := spreadWorld(t, 1, 3)
		w.clusterMode.Store(true)
		master, replica := w.nodes[0], w.join()
		number := w.root.ClusterMap().HomeGroup(master.id).Number
		w.request("CLUSTER REPLICATE", clustermap.Step{SetRole: &clustermap.Role{Node: replica.id, ReplicaOf: number}})
		w.awaitRest()
		leader := func() string { return w.root.ClusterMap().Group(number).Status.Leader }
		for range 8 {
			w.kill(master)
			w.await(func() string { return missing(leader() != master.id, "there is no election") })
			first := leader()
			w.revive(master)
			w.masters()
			if first != replica.id || leader() != replica.id {
				w.fail("the leader was %s and is %s, want %s", first, leader(), replica.id)
			}
			master, replica = replica, master
		}
	})
}

// TestHeirOfForgottenMaster: CLUSTER FORGET makes the replica of a dead master the home before the election. It gets the group.
func TestHeirOfForgottenMaster(t *testing.T) {
	t.Parallel()
	for _, seed := range seeds(6) {
		synctest.Test(t, func(t *testing.T) {
			w := spreadWorld(t, seed, 3)
			w.clusterMode.Store(true)
			master, heir := w.nodes[0], w.join()
			number := w.root.ClusterMap().HomeGroup(master.id).Number
			w.request("CLUSTER REPLICATE", clustermap.Step{SetRole: &clustermap.Role{Node: heir.id, ReplicaOf: number}})
			w.awaitRest()
			w.kill(master)
			w.request("CLUSTER FORGET", clustermap.Step{SetRole: &clustermap.Role{Node: master.id, Draining: true}},
				clustermap.Step{SetRole: &clustermap.Role{Node: heir.id}},
				clustermap.Step{SetMembers: &clustermap.SetMembers{Group: number, Home: heir.id, Members: w.root.ClusterMap().Group(number).Members}})
			if got := w.masters(); !slices.Contains(got, heir.id) {
				w.fail("the masters are %v", got)
			}
		})
	}
}

// TestReplicaReplacesPreferredInterimLeader: in cluster mode, a preference must not make another member the successor of a master.
func TestReplicaReplacesPreferredInterimLeader(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := spreadWorld(t, 1, 3)
		w.clusterMode.Store(true)
		master, replica := w.nodes[0], w.join()
		number := w.root.ClusterMap().HomeGroup(master.id).Number
		w.request("CLUSTER REPLICATE", clustermap.Step{SetRole: &clustermap.Role{Node: replica.id, ReplicaOf: number}})
		w.awaitRest()
		members := w.root.ClusterMap().Group(number).Members
		other := members[slices.IndexFunc(members, func(id string) bool { return id != master.id && id != replica.id })]
		w.mu.Lock()
		w.groups[0].apply(fsm.SetNode(other, "host:1"), fsm.SetParameters(fsm.Setting{Name: "preferred-leaders", Value: other}))
		w.mu.Unlock()

		w.kill(master)
		w.mu.Lock()
		w.groups[number].setLeader(other)
		w.mu.Unlock()
		w.masters()
		if leader := w.root.ClusterMap().Group(number).Status.Leader; leader != replica.id {
			w.fail("the leader is %s, want %s", leader, replica.id)
		}
	})
}
