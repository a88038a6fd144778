package placement

import (
	"fmt"
	"slices"
	"testing"

	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/slots"
)

func TestSingleClusterIsLeftAlone(t *testing.T) {
	t.Parallel()
	if w := newWorld(t, 1, 7); w.round() {
		w.fail("something was to do")
	}
}

func TestGrowAndShrink(t *testing.T) {
	t.Parallel()
	w := spreadWorld(t, 1)
	w.checkEven(1)
	for _, size := range []int{3, 6, 9} {
		had := len(w.nodes)
		for len(w.nodes) < size {
			id := w.add("")
			w.settle()
			if !w.m.HomeGroup(id).Slots.IsEmpty() {
				w.fail("%s has got slots without a request", id)
			}
		}
		w.moved = 0
		w.balance()
		w.checkEven(size)
		ranges := 0
		for _, g := range w.m.Groups {
			for range g.Slots.Ranges() {
				ranges++
			}
		}
		if w.moved > slots.Count*(size-had)/size || ranges > 2*size {
			w.fail("%d slots have moved, and there are %d ranges", w.moved, ranges)
		}
	}
	for size := 8; size > 0; size-- {
		id := fmt.Sprintf("n%02d", size+1)
		had := w.m.HomeGroup(id).Slots.Len()
		w.moved = 0
		w.setRole(clustermap.Role{Node: id, Draining: true})
		w.settle()
		w.checkEven(size)
		if w.moved != had {
			w.fail("%d slots have moved, want %d", w.moved, had)
		}
		w.remove(id)
		w.settle()
		w.checkEven(size)
	}
}

func TestSlotsStayInGroup0(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 1, 3)
	w.setMode(clustermap.Spread)
	w.settle()
	w.checkSettled()
	if w.moved != 0 || len(w.m.Groups) != 4 {
		w.fail("%d slots have moved", w.moved)
	}
}

func TestDownNodeIsNotReplaced(t *testing.T) {
	t.Parallel()
	w := spreadWorld(t, 6)
	before := w.m
	w.node("n02").Up = false
	w.settle()
	if w.m != before || w.node("n02").Voter || len(w.rootVoters()) != MaxVoters {
		w.fail("want the same map, and another voter in group 0")
	}
}

func TestBalanceWithoutDownNode(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 1, 5)
	w.node("n05").Up = false
	w.balance()
	w.remove("n05")
	w.settle()
	w.checkEven(4)
}

func TestReplacement(t *testing.T) {
	t.Parallel()
	for _, early := range []bool{false, true} { // whether the new node has a home group by then
		w := spreadWorld(t, 3)
		group := w.m.HomeGroup("n02").Number
		w.node("n02").Up, w.moved = false, 0
		id := w.add("")
		if early {
			w.settle()
		}
		w.remove("n02")
		w.settle()
		w.checkEven(3)
		if w.m.HomeGroup(id).Number != group || w.moved != 0 {
			w.fail("group %d was not adopted; %d slots have moved", group, w.moved)
		}
	}
}

// TestLeavingVoterIsNeeded checks that a group gets a new member while it needs a leaving voter for its majority. Its leader keeps that voter.
func TestLeavingVoterIsNeeded(t *testing.T) {
	t.Parallel()
	w := spreadWorld(t, 3)
	number := w.m.HomeGroup("n01").Number
	w.setRole(clustermap.Role{Node: "n02", Draining: true})
	w.do(clustermap.Step{SetMembers: &clustermap.SetMembers{Group: number, Home: "n01", Members: []string{"n01", "n03"}}})
	w.node("n03").Up = false
	id := w.add("")
	w.plan()
	if g := w.m.Group(number); !slices.Equal(g.Members, []string{"n01", "n03", id}) || !slices.Equal(g.Leaving, []string{"n02"}) {
		w.fail("group %d has not got the member %s, and no other change", number, id)
	}
}

func TestGroupOfGoneNodeIsEmptied(t *testing.T) {
	t.Parallel()
	w := spreadWorld(t, 4)
	w.do(clustermap.Step{AddGroup: &clustermap.AddGroup{Home: "never seen", Founder: 1}})
	w.remove("n02")
	w.settle()
	w.checkEven(3)
}

func TestClaimsAndReplicas(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 1, 6)
	w.setMode(clustermap.Spread)
	claims := []slots.Set{slots.Range(0, 99), slots.Range(100, 9999), slots.Range(10000, slots.Count-1)}
	for i, claim := range claims {
		w.setRole(clustermap.Role{Node: fmt.Sprint("n0", i+1), Claim: claim})
	}
	w.balance()
	for i, claim := range claims {
		home := w.m.HomeGroup(fmt.Sprint("n0", i+1))
		if home.Slots != claim {
			w.fail("group %d does not have its claim", home.Number)
		}
		w.setRole(clustermap.Role{Node: fmt.Sprint("n0", i+4), ReplicaOf: home.Number})
	}
	w.settle()
	w.balance()
	w.checkEven(3)
	for _, r := range w.m.Roles {
		if !w.m.Group(r.ReplicaOf).Hosts(r.Node) {
			w.fail("%s is no member of its group", r.Node)
		}
	}

	group := w.m.HomeGroup("n02").Number
	w.remove("n02")
	w.settle()
	w.checkEven(3)
	if w.m.Group(group).Home != "n05" {
		w.fail("the replica has not adopted group %d", group)
	}
}

func TestOnlyHomeIsDrained(t *testing.T) {
	t.Parallel()
	w := spreadWorld(t, 1)
	w.setRole(clustermap.Role{Node: w.add(""), ReplicaOf: 1})
	w.settle()
	w.setRole(clustermap.Role{Node: "n01", Draining: true})
	w.settle()
	w.checkEven(1)
}

func TestReadOnlyReplica(t *testing.T) {
	t.Parallel()
	w := spreadWorld(t, 3)
	for _, id := range []string{"n03", w.add("")} {
		w.node(id).ReadOnlyReplica, w.node(id).Voter = true, false
	}
	w.settle()
	w.checkEven(2)
}

func TestHosts(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 1, 1)
	for _, host := range []string{"n01", "n01", "b", "b", "b", "c", "c", "c"} {
		w.add(host)
		w.balance()
	}
	w.checkEven(9)
	p := newPlanner(w.m, w.nodes)
	if slices.ContainsFunc(p.groups(), func(g *clustermap.Group) bool { return p.sharedHosts(g.Members) > 0 }) ||
		p.sharedHosts(w.rootVoters()) != 2 {
		w.fail("too many members share a host")
	}
}

func TestGather(t *testing.T) {
	t.Parallel()
	w := spreadWorld(t, 7)
	w.setMode(clustermap.Gathering)
	w.stuck = slots.Range(5000, 5000)
	for w.failures < 5 {
		if !w.round() {
			w.fail("the failed move is not tried again")
		}
	}
	w.stuck = slots.Set{}
	w.settle()
	if w.m.IsSpread() || len(w.rootVoters()) != 7 {
		w.fail("want one group with 7 voters")
	}
}

func TestCanTake(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 1, 3)
	w.setMode(clustermap.Spread)
	for _, n := range w.nodes {
		w.do(clustermap.Step{AddGroup: &clustermap.AddGroup{Home: n.ID, Founder: 1}})
	}
	for w.round() {
		if g := w.m.Group(1); CanTake(w.m, 1) != (len(g.Status.Voters) == 3) || !CanTake(w.m, 0) || CanTake(w.m, 4) {
			w.fail("CanTake is wrong")
		}
	}
}

func TestAutoBalanceBySlots(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 1, 3)
	w.auto = true
	w.settle()
	w.checkEven(3)
	w.node("n02").Up = false
	w.add("")
	w.moved = 0
	w.settle()
	if w.moved != 0 {
		w.fail("slots have moved while a node is down")
	}
	w.node("n02").Up = true
	w.settle()
	w.checkEven(4)
}

func TestAutoBalanceByBytes(t *testing.T) {
	t.Parallel()
	w := spreadWorld(t, 4)
	heavy := w.m.Groups[1].Slots
	w.slotBytes = func(slot int) int64 { return int64(2-prefer(heavy.Has(slot))) << 20 }
	for planned := true; planned; { // each plan is made with new reports
		w.auto = false
		w.settle()
		w.auto = true
		planned = w.plan()
	}
	var sizes []int64
	for _, g := range w.m.Groups[1:] {
		sizes = append(sizes, g.Status.Bytes)
	}
	if slices.Max(sizes)*100 >= slices.Min(sizes)*minByteRatio {
		w.fail("the groups have %v bytes", sizes)
	}
}

func TestAutoBalanceEndsWithHugeSlot(t *testing.T) {
	t.Parallel()
	for nodes := 2; nodes <= 4; nodes++ {
		for _, huge := range []int{0, 4095, 5000, 8191, 8192, slots.Count - 1} {
			w := spreadWorld(t, nodes)
			w.auto, w.slotBytes = true, func(slot int) int64 { return 1000 + int64(1-prefer(slot == huge))<<34 }
			w.moved = 0
			w.settle()
			if w.moved == 0 || w.moved > slots.Count {
				w.fail("%d slots have moved because of slot %d", w.moved, huge)
			}
		}
	}
}

func TestAutoBalanceDoesNotRepeatFailures(t *testing.T) {
	t.Parallel()
	w := spreadWorld(t, 2)
	w.auto, w.stuck = true, slots.Range(8191, 8191).Union(slots.Range(slots.Count-1, slots.Count-1))
	w.add("")
	w.settle()
	if w.failures != 2 {
		w.fail("%d moves have failed, want 2", w.failures)
	}
	w.stuck = slots.Set{}
	for range retryEpochs {
		w.do(clustermap.Step{SetBalancing: new(false)})
	}
	w.settle()
	w.checkEven(3)
}
