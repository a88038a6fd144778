package controller

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/changefeed"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/placement"
)

// This file simulates a cluster in a bubble of synctest. The controllers, the planner, the movers and the machines are real. Raft is a
// model: a group commits while a majority of its voters runs, and all its copies share one machine. Elections, joins and the arrival of
// the map at a node take random times. The seed decides the events and these times, but not the order in which goroutines run.

// worldTick is the time between two steps of the model of Raft.
const worldTick = 100 * time.Millisecond

var (
	errNoMajority = errors.New("the group has no majority")
	errRefused    = errors.New("the leader refuses")
)

// A world is a simulated cluster.
type world struct {
	t       *testing.T
	rand    *rand.Rand // for the goroutine of the test
	events  []string
	added   int
	root    *fsm.Machine
	full    atomic.Bool // the groups refuse the keys of moves
	refused atomic.Int64
	// clusterMode is the result of Config.ClusterMode.
	clusterMode atomic.Bool

	mu     sync.Mutex // guards the rest, and the fields of nodes and groups. It is not held while a Controller is called
	delays *rand.Rand
	nodes  []*worldNode // the members of group 0
	groups map[int]*worldGroup
	lines  strings.Builder // the warnings of all nodes
}

// A worldGroup is a Raft group.
type worldGroup struct {
	machine *fsm.Machine
	feed    *worldFeed // nil in group 0
	index   uint64
	term    uint64
	leader  string
	members []Member // only ID and Voter are set
	changed chan struct{}
}

// A worldFeed is the sink of a data group's change feed. It keeps no frames.
type worldFeed struct {
	machine  *fsm.Machine
	complete atomic.Bool // it was synced after the group was sealed
}

func (*worldFeed) Append(uint64, uint64, []byte) {}
func (*worldFeed) Publish(changefeed.Head)       {}
func (f *worldFeed) Sync()                       { f.complete.Store(f.machine.Ownership().Sealed) }

// A worldNode is a node, and the Cluster of its Controller.
type worldNode struct {
	w          *world
	id, host   string
	stored     map[int]bool
	open       map[int]GroupOptions // empty while the node is down
	slow       bool                 // it does not catch up with the groups that it joins
	unready    atomic.Bool
	controller *Controller
	clusterMap atomic.Pointer[clustermap.Map]
	stop       func()
}

func newWorld(t *testing.T, seed uint64, nodes int) *world {
	w := &world{t: t, rand: rand.New(rand.NewPCG(seed, 0)), delays: rand.New(rand.NewPCG(seed, 1)), root: fsm.New()}
	w.groups = map[int]*worldGroup{0: {machine: w.root, changed: make(chan struct{})}}
	w.groups[0].apply(fsm.SetLevel(fsm.NewestLevel))
	var ticking sync.WaitGroup
	ticking.Go(func() {
		for pause(t.Context(), worldTick) == nil {
			w.tick()
		}
	})
	t.Cleanup(func() {
		ticking.Wait()
		for _, n := range w.nodes {
			n.stop()
		}
	})
	for range nodes {
		w.join()
	}
	return w
}

func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err()
}

// Write collects the lines of the logs.
func (w *world) Write(line []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.lines.Write(line)
}

// locked returns the result of f, which runs under the lock.
func locked[T any](w *world, f func() T) T {
	w.mu.Lock()
	defer w.mu.Unlock()
	return f()
}

func (w *world) node(id string) *worldNode {
	if i := slices.IndexFunc(w.nodes, func(n *worldNode) bool { return n.id == id }); i >= 0 {
		return w.nodes[i]
	}
	return nil
}

func (w *world) unready(_ context.Context, id string) bool {
	return locked(w, func() bool { return w.runs(id, 0) && w.node(id).unready.Load() })
}

// runs reports whether a node runs its copy of a group.
func (w *world) runs(id string, group int) (open bool) {
	if n := w.node(id); n != nil {
		_, open = n.open[group]
	}
	return open
}

// electorate returns the voters that run, or nil unless they are a majority.
func (w *world) electorate(group int, members []Member) (running []string) {
	voters := 0
	for _, m := range members {
		if m.Voter {
			voters++
			if w.runs(m.ID, group) {
				running = append(running, m.ID)
			}
		}
	}
	if 2*len(running) <= voters {
		return nil
	}
	return running
}

// commits reports whether a group has a leader with a majority.
func (w *world) commits(group int) bool {
	g := w.groups[group]
	return g != nil && slices.Contains(w.electorate(group, g.members), g.leader)
}

func (g *worldGroup) setLeader(id string) {
	g.leader, g.term = id, g.term+1
	close(g.changed)
	g.changed = make(chan struct{})
}

func (g *worldGroup) find(id string) int {
	return slices.IndexFunc(g.members, func(m Member) bool { return m.ID == id })
}

func (g *worldGroup) apply(items ...[]byte) []byte {
	var out reply.Recorder
	for len(items) > 0 {
		g.index++
		items = items[g.machine.Apply(g.index, 1, 1_000_000+int64(g.index), g.index, items, slices.Repeat([]any{&out}, len(items))):]
	}
	return []byte(strings.ReplaceAll(out.String(), "\n", "\r\n"))
}

// tick elects leaders, gives votes to nodes that have joined a data group, and tells nodes of the map.
func (w *world) tick() {
	var told []*worldNode
	w.mu.Lock()
	for number := range w.root.ClusterMap().LastGroup + 1 {
		g := w.groups[number]
		if g == nil {
			continue
		}
		running := w.electorate(number, g.members)
		switch {
		case w.commits(number):
		case g.leader != "":
			g.setLeader("")
		case running != nil && w.delays.IntN(3) == 0:
			g.setLeader(running[w.delays.IntN(len(running))])
		}
		for i, m := range g.members {
			if number != 0 && !m.Voter && w.commits(number) && w.runs(m.ID, number) && !w.node(m.ID).slow && w.delays.IntN(8) == 0 {
				g.members[i].Voter = true
			}
		}
	}
	for _, n := range w.nodes {
		if w.runs(n.id, 0) && w.delays.IntN(2) == 0 {
			told = append(told, n)
		}
	}
	w.mu.Unlock()
	for _, n := range told {
		n.readMap()
	}
}

// checkFeeds fails the test if the map lets a group be dropped whose change feed would not survive a power failure. The caller holds mu.
func (w *world) checkFeeds() {
	for _, g := range w.root.ClusterMap().Groups {
		if g.Status.Sealed && !w.groups[g.Number].feed.complete.Load() {
			w.t.Errorf("group %d has reported its seal before its change feed was synced", g.Number)
		}
	}
}

// readMap gives the node the newest map.
func (n *worldNode) readMap() {
	if c := locked(n.w, func() *Controller {
		if m := n.w.root.ClusterMap(); n.clusterMap.Swap(m) != m {
			return n.controller
		}
		return nil
	}); c != nil {
		c.Wake()
	}
}

// start starts a process of the node.
func (n *worldNode) start() {
	w := n.w
	c := New(Config{NodeID: n.id, Incarnation: 1 + w.rand.Uint64N(1<<60), MaxItem: 1 << 20, Cluster: n, Root: w.root,
		Log: slog.New(slog.NewTextHandler(w, &slog.HandlerOptions{Level: slog.LevelWarn})).With("node", n.id),
		Map: n.clusterMap.Load, Ready: func() bool { return !n.unready.Load() }, PeerUnready: w.unready,
		View: n.view, NewCopy: n.newCopy, Propose: n.propose,
		Name: func(id string) string { return id }, ClusterMode: func(context.Context) bool { return w.clusterMode.Load() }})
	w.mu.Lock()
	n.controller, n.open[0] = c, GroupOptions{}
	n.clusterMap.Store(w.root.ClusterMap())
	w.mu.Unlock()
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { c.Run(ctx) })
	n.stop = func() {
		cancel()
		running.Wait()
		w.mu.Lock()
		defer w.mu.Unlock()
		clear(n.open)
		for _, g := range w.groups {
			if g.leader == n.id {
				g.setLeader("")
			}
		}
	}
}

func (n *worldNode) view(group int) (v View) {
	w := n.w
	w.mu.Lock()
	defer w.mu.Unlock()
	g := w.groups[group]
	v.Term, v.Leader = g.term, g.leader
	for _, m := range g.members {
		m.Up = w.runs(m.ID, group)
		m.Down = !m.Up
		if group == 0 {
			m.Host = w.node(m.ID).host
		}
		v.Members = append(v.Members, m)
	}
	return v
}

func (n *worldNode) newCopy(number int) Copy {
	w := n.w
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.groups[number] == nil {
		feed := &worldFeed{machine: fsm.NewDataMachine(number)}
		fsm.ChangeFeedOf(feed.machine).SetSink(feed)
		w.groups[number] = &worldGroup{machine: feed.machine, feed: feed, changed: make(chan struct{})}
	}
	return Copy{Machine: w.groups[number].machine, Serve: func() {}, Withdraw: func() {}, Vacate: func() bool { return true }, Resume: func() {}}
}

// await calls f under the lock as soon as a group commits.
func (n *worldNode) await(ctx context.Context, group int, f func(g *worldGroup) error) error {
	for ctx.Err() == nil {
		err := locked(n.w, func() error {
			if group != 0 && n.clusterMap.Load().Group(group) == nil {
				return clustermap.ErrNoGroup
			} else if !n.w.commits(group) {
				return errNoMajority
			}
			return f(n.w.groups[group])
		})
		if !errors.Is(err, errNoMajority) {
			return err
		}
		_ = pause(ctx, 2*worldTick)
	}
	return errNoMajority
}

func (n *worldNode) propose(ctx context.Context, group int, items ...[]byte) (replies []byte, index uint64, err error) {
	if err := pause(ctx, time.Millisecond); err != nil {
		return nil, 0, err
	}
	var leader *Controller
	err = n.await(ctx, group, func(g *worldGroup) error {
		if n.w.full.Load() && strings.Contains(string(items[0]), "redraft-move-arrive") {
			n.w.refused.Add(1)
			replies = []byte(strings.Repeat("-OOM\r\n", len(items)))
			return nil
		}
		replies = g.apply(items...)
		index = g.index
		leader = n.w.node(g.leader).controller
		n.w.checkFeeds()
		return nil
	})
	if leader != nil && group != 0 { // the ownership may have changed
		leader.Wake()
	}
	return replies, index, err
}

func (n *worldNode) Propose(ctx context.Context, group int, _ [][]byte, _ []any) (uint64, error) {
	return 0, n.administer(ctx, group, n.id, func(*worldGroup, int) error { return nil })
}

func (n *worldNode) WaitLinearizable(ctx context.Context, group int, _ bool) error {
	err := n.await(ctx, group, func(g *worldGroup) error {
		if g.find(n.id) < 0 {
			return errRefused
		}
		return nil
	})
	if err == nil && group == 0 {
		n.readMap()
	}
	return err
}

func (n *worldNode) Leads(group int) bool {
	return locked(n.w, func() bool { return n.w.groups[group].leader == n.id })
}

func (n *worldNode) Removed(group int) bool {
	return locked(n.w, func() bool { return n.w.groups[group].find(n.id) < 0 })
}

func (n *worldNode) LeaderChanged(group int) <-chan struct{} {
	return locked(n.w, func() chan struct{} { return n.w.groups[group].changed })
}

// administer calls f with the index of a member, if this node leads the group.
func (n *worldNode) administer(ctx context.Context, group int, id string, f func(g *worldGroup, i int) error) error {
	return n.await(ctx, group, func(g *worldGroup) error {
		if g.leader != n.id || g.find(id) < 0 {
			return errRefused
		}
		return f(g, g.find(id))
	})
}

// reconfigure changes the members of a group, unless it would lose its majority.
func (n *worldNode) reconfigure(ctx context.Context, group int, id string, f func(members []Member, i int) []Member) error {
	return n.administer(ctx, group, id, func(g *worldGroup, i int) error {
		next := f(slices.Clone(g.members), i)
		if n.w.electorate(group, next) == nil {
			return errRefused
		}
		g.members = next
		return nil
	})
}

func (n *worldNode) RemoveMember(ctx context.Context, group int, id string) error {
	return n.reconfigure(ctx, group, id, func(members []Member, i int) []Member { return slices.Delete(members, i, i+1) })
}

func (n *worldNode) Promote(ctx context.Context, group int, id string) error {
	return n.reconfigure(ctx, group, id, func(members []Member, i int) []Member { members[i].Voter = true; return members })
}

func (n *worldNode) Demote(ctx context.Context, group int, id string) error {
	return n.reconfigure(ctx, group, id, func(members []Member, i int) []Member { members[i].Voter = false; return members })
}

func (n *worldNode) TransferLeadership(ctx context.Context, group int, id string) error {
	if !n.Leads(group) {
		return errRefused
	}
	return n.RequestTransfer(ctx, group, n.view(group).Term, id)
}

func (n *worldNode) RequestTransfer(ctx context.Context, group int, term uint64, id string) error {
	return n.await(ctx, group, func(g *worldGroup) error {
		if g.term != term || !slices.Contains(n.w.electorate(group, g.members), id) {
			return errRefused
		}
		g.setLeader(id)
		return nil
	})
}

func (n *worldNode) OpenGroup(ctx context.Context, o GroupOptions) error {
	for !locked(n.w, func() bool { return n.enter(o) }) {
		if err := pause(ctx, 5*worldTick); err != nil {
			return err
		}
	}
	return nil
}

// enter continues with a stored copy, creates the group or joins it. It reports whether the copy is open.
func (n *worldNode) enter(o GroupOptions) bool {
	switch w, g := n.w, n.w.groups[o.Number]; {
	case n.stored[o.Number]:
	case o.Create:
		g.members = []Member{{ID: n.id, Voter: true}}
		g.apply(append([][]byte{fsm.SetLevel(fsm.LevelGroups)}, o.InitialItems()...)...)
	case !w.commits(o.Number) || w.node(g.leader).open[o.Number].Admit(n.id) != nil:
		return false
	case g.find(n.id) < 0:
		g.members = append(g.members, Member{ID: n.id})
	}
	n.stored[o.Number], n.open[o.Number] = true, o
	return true
}

func (n *worldNode) DropGroup(number int) error {
	w := n.w
	w.mu.Lock()
	defer w.mu.Unlock()
	g := w.groups[number]
	if i := g.find(n.id); i >= 0 && g.members[i].Voter && n.stored[number] && w.root.ClusterMap().Group(number) != nil {
		w.t.Errorf("%s deletes its copy of group %d, in which it votes", n.id, number)
	}
	delete(n.stored, number)
	delete(n.open, number)
	return nil
}

func (n *worldNode) SetGroupAside(number int) error { return n.DropGroup(number) }

func (n *worldNode) StoredGroups() []int {
	return locked(n.w, func() (numbers []int) {
		for number := range n.stored {
			numbers = append(numbers, number)
		}
		return numbers
	})
}

// The rest of this file is what operators and failures do.

func (w *world) note(format string, args ...any) {
	w.events = append(w.events, time.Now().UTC().Format("15:04:05.0 ")+fmt.Sprintf(format, args...))
}

func (w *world) fail(format string, args ...any) {
	w.t.Helper()
	w.t.Fatal(locked(w, func() string {
		text := fmt.Sprintf(format, args...) + "\n" + strings.Join(w.events, "\n") + "\n" + w.lines.String()
		m := w.root.ClusterMap()
		for _, g := range m.Groups {
			if model := w.groups[g.Number]; model != nil {
				text += fmt.Sprintf("group %d: home %q, %d slots, %d incoming, members %v, leaving %v, %+v; leader %q of %v\n", g.Number, g.Home,
					g.Slots.Len(), g.Incoming.Len(), g.Members, g.Leaving, g.Status, model.leader, model.members)
			}
		}
		return text + fmt.Sprintf("mode %q, epoch %d, balancing %t, failure %q", m.Mode, m.Epoch, m.Balancing, m.Failure.Reason)
	}))
}

func (w *world) up(n *worldNode) bool { return locked(w, func() bool { return w.runs(n.id, 0) }) }

// join adds a node, which votes in group 0 at first.
func (w *world) join() *worldNode {
	w.added++
	n := &worldNode{w: w, id: fmt.Sprintf("n%02d", w.added), host: fmt.Sprint(w.rand.IntN(5)), stored: map[int]bool{},
		open: map[int]GroupOptions{}}
	w.note("%s joins", n.id)
	w.mu.Lock()
	w.nodes = append(w.nodes, n)
	w.groups[0].members = append(w.groups[0].members, Member{ID: n.id, Voter: true})
	w.mu.Unlock()
	n.start()
	return n
}

func (w *world) kill(n *worldNode) {
	w.note("%s dies", n.id)
	n.stop()
}

func (w *world) revive(n *worldNode) {
	w.note("%s returns", n.id)
	n.start()
}

// planner returns the leader of group 0, or nil.
func (w *world) planner() *worldNode {
	return locked(w, func() *worldNode {
		if !w.commits(0) {
			return nil
		}
		return w.node(w.groups[0].leader)
	})
}

// remove is RAFT REMOVE, and stops the node. It reports whether the leader has accepted it.
func (w *world) remove(n *worldNode) bool {
	leader := w.planner()
	if leader == nil || leader == n {
		return false
	}
	leader.readMap()
	if leader.controller.CheckRemove(n.id) != nil || !w.dispensable(n) || leader.RemoveMember(w.t.Context(), 0, n.id) != nil {
		return false
	}
	w.note("%s is removed", n.id)
	w.mu.Lock()
	w.nodes = slices.DeleteFunc(slices.Clone(w.nodes), func(other *worldNode) bool { return other == n })
	w.mu.Unlock()
	n.stop()
	return true
}

// dispensable reports whether the groups with slots have a majority without a node, by their true members. The map may lag behind these.
func (w *world) dispensable(n *worldNode) bool {
	return locked(w, func() bool {
		return !slices.ContainsFunc(w.root.ClusterMap().Groups[1:], func(g clustermap.Group) bool {
			return !g.Slots.IsEmpty() && g.Hosts(n.id) && w.electorate(g.Number, w.groups[g.Number].members) == nil
		})
	})
}

// request changes the map as an operator does.
func (w *world) request(what string, steps ...clustermap.Step) {
	w.note("%s", what)
	steps = placement.Request(w.root.ClusterMap(), steps...)
	answer := locked(w, func() []byte { return w.groups[0].apply(fsm.ChangeMap(clustermap.Do(steps...))) })
	if answer[0] == '-' {
		w.fail("%s: %s", what, answer)
	}
}

func (w *world) spread() {
	w.request("RAFT SPREAD", clustermap.Step{SetMode: new(clustermap.Spread)}, clustermap.Step{SetBalancing: new(true)})
}

func (w *world) gather() {
	w.request("RAFT GATHER", clustermap.Step{SetMode: new(clustermap.Gathering)}, clustermap.Step{SetBalancing: new(false)})
}

func (w *world) setDraining(id string, draining bool) {
	role := w.root.ClusterMap().Role(id)
	role.Draining = draining
	w.request(fmt.Sprintf("%s is draining: %t", id, draining), clustermap.Step{SetRole: &role})
}
