package placement

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"testing"

	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/slots"
)

// A world plays the nodes, the leaders of groups and the movers, and checks every decision of the planner.
type world struct {
	t      *testing.T
	rand   *rand.Rand
	m      *clustermap.Map
	nodes  []Node
	auto   bool
	voters map[int][]string // the true voters of the data groups, which the map learns later
	sealed map[int]bool     // the same for their seals
	added  int              // nodes so far
	moved  int              // slots so far

	slotBytes func(slot int) int64 // nil without data
	stuck     slots.Set            // moves of these slots fail
	failures  int

	zones   string         // the zones from which event chooses for a new node, a letter for each; empty for none
	leaders map[int]string // the leaders that data groups report; most tests need none
}

func newWorld(t *testing.T, seed uint64, nodes int) *world {
	w := &world{t: t, rand: rand.New(rand.NewPCG(seed, 0)), m: clustermap.New(), voters: map[int][]string{},
		sealed: map[int]bool{}, leaders: map[int]string{}}
	for range nodes {
		w.add("")
	}
	w.nodes[0].Leader = true
	return w
}

// spreadWorld returns a cluster that is sharded and balanced.
func spreadWorld(t *testing.T, nodes int) *world {
	w := newWorld(t, 1, nodes)
	w.balance()
	return w
}

// add adds a node. Without a host it gets one of its own.
func (w *world) add(host string) string {
	w.added++
	id := fmt.Sprintf("n%02d", w.added)
	if host == "" {
		host = id
	}
	w.nodes = append(w.nodes, Node{ID: id, Host: host, Up: true, Voter: true})
	return id
}

func (w *world) remove(id string) {
	w.nodes = filter(w.nodes, func(n Node) bool { return n.ID != id })
}

// node returns a node. One that is gone is not up.
func (w *world) node(id string) *Node {
	if i := slices.IndexFunc(w.nodes, func(n Node) bool { return n.ID == id }); i >= 0 {
		return &w.nodes[i]
	}
	return &Node{}
}

func (w *world) up(id string) bool          { return w.node(id).Up }
func (w *world) hasQuorum(v []string) bool  { return 2*count(v, w.up) > len(v) }
func (w *world) works(group int) bool       { return group == 0 || w.hasQuorum(w.voters[group]) }
func (w *world) setRole(r clustermap.Role)  { w.do(clustermap.Step{SetRole: &r}) }
func (w *world) setMode(to clustermap.Mode) { w.do(clustermap.Step{SetMode: &to}) }

func (w *world) usable(id string) bool {
	return w.node(id).ID != "" && !w.node(id).ReadOnlyReplica && !w.m.Role(id).Draining
}

func (w *world) do(steps ...clustermap.Step) { w.apply(clustermap.Do(steps...)) }

func (w *world) apply(c clustermap.Change) {
	next, err := w.m.Apply(c)
	if err != nil {
		w.fail("%s: %v", c.Encode(), err)
	}
	w.m = next
}

func (w *world) fail(format string, args ...any) {
	w.t.Helper()
	w.t.Fatalf("%s\nnodes: %+v\nmap: %s", fmt.Sprintf(format, args...), w.nodes, w.m.Encode())
}

func (w *world) balance() {
	w.setMode(clustermap.Spread)
	w.do(clustermap.Step{SetBalancing: new(true)})
	w.settle()
}

// settle runs until nobody has anything to do.
func (w *world) settle() {
	w.t.Helper()
	for range 1000 {
		if !w.round() {
			return
		}
	}
	w.fail("no end: %s", Plan(w.m, w.nodes, w.auto).Change.Encode())
}

// round calls the planner, and does some of the work that is due. It reports whether there was anything to do.
func (w *world) round() bool {
	busy := w.plan()
	var due []func()
	for _, n := range w.nodes {
		if n.Up && WantsHome(w.m, n) {
			due = append(due, func() { w.do(clustermap.Step{AddGroup: &clustermap.AddGroup{Home: n.ID, Founder: 1}}) })
		}
	}
	for i := range w.m.Groups {
		due = append(due, w.memberWork(&w.m.Groups[i]), w.moveWork(&w.m.Groups[i]))
	}
	for _, work := range due {
		busy = busy || work != nil
		if work != nil && w.rand.IntN(3) > 0 {
			work()
		}
	}
	return busy
}

// memberWork returns the next thing that the leader of a data group does, or nil. It removes leaving members without any care.
func (w *world) memberWork(g *clustermap.Group) func() {
	voters := w.voters[g.Number]
	if g.Founder != 0 && voters == nil && w.up(g.Home) {
		return func() { w.voters[g.Number] = []string{g.Home} }
	}
	if g.Number == 0 || !w.works(g.Number) {
		return nil
	}
	if len(g.Leaving) > 0 {
		return func() {
			w.voters[g.Number] = without(voters, g.Leaving[0])
			w.do(clustermap.Step{Left: &clustermap.Left{Group: g.Number, Node: g.Leaving[0]}})
		}
	}
	status := clustermap.Status{Term: 1, Voters: voters, Bytes: w.bytes(g.Slots), Sealed: w.sealed[g.Number]}
	status.Leader = w.leaders[g.Number]
	if status.Leader != "" && !slices.Contains(voters, status.Leader) {
		status.Leader = g.Home
	}
	differs := status.Bytes != g.Status.Bytes || status.Sealed != g.Status.Sealed || status.Leader != g.Status.Leader
	if differs || !slices.Equal(voters, g.Status.Voters) {
		return func() { w.do(clustermap.Step{Report: &clustermap.Report{Group: g.Number, Status: status}}) }
	}
	for _, id := range g.Members {
		if w.up(id) && !slices.Contains(voters, id) {
			return func() { w.voters[g.Number] = with(voters, id) }
		}
	}
	return nil
}

// moveWork returns the next attempt of a source, or nil.
func (w *world) moveWork(from *clustermap.Group) func() {
	for i := range w.m.Groups {
		to := &w.m.Groups[i]
		s := lowest(to.Incoming.Intersect(from.Slots), 2048)
		switch {
		case s.IsEmpty() || !w.works(from.Number) || !w.works(to.Number) || !CanTake(w.m, to.Number) || w.sealed[to.Number]:
		case !s.Intersect(w.stuck).IsEmpty():
			return func() {
				w.failures++
				w.do(clustermap.Step{CancelMove: &clustermap.CancelMove{Slots: s, Reason: "a key is too busy"}})
			}
		default:
			return func() {
				w.moved += s.Len()
				w.do(clustermap.Step{Moved: &clustermap.Moved{Slots: s, From: from.Number, To: to.Number, Attempt: from.LastAttempt + 1}})
			}
		}
	}
	return nil
}

func (w *world) bytes(s slots.Set) (n int64) {
	if w.slotBytes != nil {
		for slot := range s.Slots() {
			n += w.slotBytes(slot)
		}
	}
	return n
}

// plan checks a decision and carries it out. It reports whether there was one.
func (w *world) plan() bool {
	before := w.m
	w.rand.Shuffle(len(w.nodes), func(i, j int) { w.nodes[i], w.nodes[j] = w.nodes[j], w.nodes[i] })
	d := Plan(before, w.nodes, w.auto)
	if len(d.Change.Steps) > 0 {
		if *d.Change.IfEpoch != before.Epoch {
			w.fail("the change has the condition %d", *d.Change.IfEpoch)
		}
		w.apply(d.Change)
		for i := range before.Groups[1:] {
			if old := &before.Groups[i+1]; w.m.Group(old.Number) != nil {
				w.checkChange(old, w.m.Group(old.Number))
			} else if old.LastAttempt > 0 && !w.sealed[old.Number] && w.works(old.Number) {
				w.fail("group %d is dropped without a seal", old.Number)
			}
		}
	}
	for _, number := range d.Seal {
		if g := w.m.Group(number); g == nil || !g.Slots.IsEmpty() {
			w.fail("group %d is to be sealed", number)
		}
		w.sealed[number] = w.sealed[number] || w.works(number)
	}
	mostVoters := MaxVoters
	if slices.ContainsFunc(w.nodes, func(n Node) bool { return n.Zone != "" || n.Preferred }) {
		mostVoters = VoterLimit(w.nodes) + 1 // a voter is replaced by promoting first
	}
	for _, id := range d.Promote {
		if n := w.node(id); !n.Up || n.Voter || n.ReadOnlyReplica || before.Mode == clustermap.Spread && len(w.rootVoters()) >= mostVoters {
			w.fail("%s is promoted", id)
		}
		w.node(id).Voter = true
	}
	for _, id := range d.Demote {
		w.node(id).Voter = false
		if w.node(id).Leader || !w.hasQuorum(w.rootVoters()) {
			w.fail("%s is demoted", id)
		}
	}
	return !d.IsEmpty()
}

func (w *world) rootVoters() []string {
	return ids(filter(w.nodes, func(n Node) bool { return n.Voter }))
}

// checkChange checks what one decision has done to a group.
func (w *world) checkChange(old, g *clustermap.Group) {
	added := filter(g.Members, func(id string) bool { return !slices.Contains(old.Members, id) })
	removed := filter(old.Members, func(id string) bool { return !slices.Contains(g.Members, id) })
	pending := func(id string) bool { return w.up(id) && w.usable(id) && !isVoter(old, id) }
	// The leader keeps a leaving voter while a member has no vote, or the others are no majority. Then the planner has to go on.
	stalled := slices.ContainsFunc(old.Members, func(id string) bool { return !w.up(id) && !isVoter(old, id) })
	departing := func(id string) bool {
		return w.up(id) && (!isVoter(old, id) || !stalled && w.hasQuorum(without(old.Status.Voters, id)))
	}
	voters := filter(g.Members, func(id string) bool { return slices.Contains(w.voters[g.Number], id) })
	switch {
	case !g.Incoming.Minus(old.Incoming).IsEmpty() && !CanTake(&clustermap.Map{Groups: []clustermap.Group{*old}}, g.Number):
		w.fail("group %d is to get slots before its members are voters", g.Number)
	case len(added)+len(removed) == 0:
	case old.Founder != 0, len(added) > 1, len(removed) > 1, len(g.Members) > GroupSize+1:
		w.fail("group %d had the members %v", g.Number, old.Members)
	case slices.ContainsFunc(old.Leaving, departing) || slices.ContainsFunc(old.Members, pending):
		w.fail("group %d is changed during a change", g.Number)
	case len(added) == 1 && (!w.up(added[0]) || !w.usable(added[0]) || isVoter(old, added[0])):
		w.fail("%s is added to group %d", added[0], g.Number)
	case len(removed) > 0 && w.works(g.Number) && !w.hasQuorum(voters):
		w.fail("group %d loses its majority without %v", g.Number, removed)
	}
}

// checkSettled checks a settled cluster whose nodes are all up.
func (w *world) checkSettled() {
	w.t.Helper()
	usable := filter(ids(w.nodes), w.usable)
	for _, g := range w.m.Groups[1:] {
		if len(g.Members) != min(GroupSize, len(usable)) || count(g.Members, w.usable) != len(g.Members) || len(g.Leaving) > 0 ||
			!slices.Contains(g.Members, g.Home) || !CanTake(w.m, g.Number) {
			w.fail("group %d is not in order", g.Number)
		}
	}
	for _, r := range w.m.Roles {
		if w.node(r.Node).ID == "" || w.m.Group(r.ReplicaOf) == nil || !r.Claim.IsEmpty() {
			w.fail("the role of %s is stale", r.Node)
		}
	}
	possible := count(w.nodes, func(n Node) bool { return !n.ReadOnlyReplica })
	if w.m.Balancing || !w.m.Moving().IsEmpty() || w.m.IsSpread() && len(w.rootVoters()) != min(w.voterLimit(), possible) {
		w.fail("work is left")
	}
}

func (w *world) voterLimit() int {
	if slices.ContainsFunc(w.nodes, func(n Node) bool { return n.Zone != "" }) {
		return VoterLimit(w.nodes)
	}
	return MaxVoters
}

// checkEven checks that the groups have the same number of slots, and the usable nodes the same number of groups, give or take one.
func (w *world) checkEven(groups int) {
	w.t.Helper()
	w.checkSettled()
	var sizes, loads []int
	for _, g := range w.m.Groups[1:] {
		sizes = append(sizes, g.Slots.Len())
	}
	for _, id := range filter(ids(w.nodes), w.usable) {
		loads = append(loads, count(w.m.Groups[1:], func(g clustermap.Group) bool { return g.Hosts(id) }))
	}
	if len(sizes) != groups || !w.m.Groups[0].Slots.IsEmpty() || slices.Max(sizes)-slices.Min(sizes) > 1 ||
		slices.Max(loads)-slices.Min(loads) > 1 {
		w.fail("want %d even groups; slots %v, memberships %v", groups, sizes, loads)
	}
}

// event does something that an operator or a failure may do. Only a node that no group needs for its majority is removed.
func (w *world) event() {
	n := &w.nodes[w.rand.IntN(len(w.nodes))]
	kind := w.rand.IntN(10)
	switch {
	case kind < 2 && len(w.nodes) < 9:
		id := w.add(fmt.Sprint("host", w.rand.IntN(4)))
		if w.zones != "" {
			w.node(id).Zone = string(w.zones[w.rand.IntN(len(w.zones))])
		}
	case kind == 2 && !w.m.IsSpread():
		w.setMode(clustermap.Spread)
	case !w.m.IsSpread():
	case kind == 2:
		w.do(clustermap.Step{SetBalancing: new(true)})
	case kind == 3 && w.rand.IntN(4) == 0:
		w.auto = false
		w.setMode(clustermap.Gathering)
	case kind == 3:
		w.auto = !w.auto
	case n.Leader: // one node stays up and usable
	case kind == 4 || kind == 5:
		n.Up = !n.Up
	case kind == 6:
		w.setRole(clustermap.Role{Node: n.ID, Draining: w.rand.IntN(3) > 0})
	case kind == 7:
		w.setRole(clustermap.Role{Node: n.ID, ReplicaOf: w.rand.IntN(w.m.LastGroup + 2)})
	case kind == 8:
		w.setRole(clustermap.Role{Node: n.ID, Claim: slots.Range(w.rand.IntN(100), w.rand.IntN(slots.Count))})
	case !slices.ContainsFunc(w.m.Groups[1:], func(g clustermap.Group) bool {
		voters := w.voters[g.Number]
		return g.Hosts(n.ID) && (len(voters) < GroupSize || len(g.Leaving) > 0 || count(voters, w.up) < len(voters))
	}):
		w.remove(n.ID)
	}
}

func TestRandomEvents(t *testing.T) {
	t.Parallel()
	seeds := uint64(30)
	if os.Getenv("REDRAFT_NIGHTLY") != "" {
		seeds = 1500
	}
	for seed := range seeds {
		t.Run(fmt.Sprint("seed", seed), func(t *testing.T) {
			w := newWorld(t, seed, 1+int(seed%6))
			w.setMode(clustermap.Spread)
			for range 30 {
				w.event()
				for range w.rand.IntN(8) {
					w.round()
				}
			}
			before := w.m.Encode()
			Plan(w.m, w.nodes, w.auto)
			if !bytes.Equal(before, w.m.Encode()) {
				w.fail("Plan has changed the map")
			}
			w.settle() // also while nodes are down
			for i := range w.nodes {
				w.nodes[i].Up = true
			}
			w.settle()
			w.checkSettled()
			if w.m.Mode == clustermap.Gathering {
				w.fail("still gathering")
			}
		})
	}
}
