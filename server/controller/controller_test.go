package controller

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/slots"
)

// fakeNode is the node "a", which leads no group. It records what its Controller does.
type fakeNode struct {
	Cluster // the methods that are not below must not be called
	*Controller
	stored         []int
	clusterMap     atomic.Pointer[clustermap.Map]
	ready, removed atomic.Bool
	busy           atomic.Bool  // sessions use the copy
	rounds         atomic.Int64 // calls of Config.Map

	mu    sync.Mutex
	view  View
	calls []string
}

func (n *fakeNode) record(call string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.calls = append(n.calls, call)
}

func (n *fakeNode) Leads(int) bool                                    { return false }
func (n *fakeNode) Removed(group int) bool                            { return group != 0 && n.removed.Load() }
func (n *fakeNode) LeaderChanged(int) <-chan struct{}                 { return nil }
func (n *fakeNode) WaitLinearizable(context.Context, int, bool) error { return nil }
func (n *fakeNode) SetGroupAside(int) error                           { return nil }
func (n *fakeNode) StoredGroups() []int                               { return n.stored }

func (n *fakeNode) OpenGroup(_ context.Context, o GroupOptions) error {
	n.record(map[bool]string{false: "open", true: "create"}[o.Create])
	return nil
}

func (n *fakeNode) DropGroup(int) error {
	n.removed.Store(false)
	n.record("drop")
	return nil
}

func (n *fakeNode) RequestTransfer(context.Context, int, uint64, string) error {
	n.record("claim")
	return nil
}

const ownIncarnation = 7

// startFake starts a Controller with a map, and the stored copies. It must be called in a bubble of synctest.
func startFake(t *testing.T, m *clustermap.Map, stored ...int) *fakeNode {
	n := &fakeNode{stored: stored}
	n.clusterMap.Store(m)
	n.Controller = New(Config{NodeID: "a", Incarnation: ownIncarnation, ReadOnlyReplica: true, MaxItem: 1 << 20, Cluster: n, Root: fsm.New(),
		Log: slog.New(slog.DiscardHandler), Ready: n.ready.Load, Name: func(id string) string { return id },
		Map: func() *clustermap.Map { n.rounds.Add(1); return n.clusterMap.Load() },
		View: func(int) View {
			n.mu.Lock()
			defer n.mu.Unlock()
			return n.view
		},
		NewCopy: func(int) Copy {
			served := false
			return Copy{Machine: fsm.New(), Serve: func() { served = true; n.record("serve") }, Withdraw: func() {
				if served {
					served = false
					n.record("withdraw")
				}
			}, Vacate: func() bool { return !n.busy.Load() }, Resume: func() { n.record("resume") }}
		},
		Propose: func(_ context.Context, _ int, items ...[]byte) ([]byte, uint64, error) {
			if strings.Contains(string(items[0]), "drop_unsealed") {
				n.record("drop from map")
				n.clusterMap.Store(spreadMap())
			}
			if strings.Contains(string(items[0]), "vacated") {
				n.record("vacated")
				g := n.clusterMap.Load().Groups[1]
				g.Vacated = []string{"a"}
				n.clusterMap.Store(spreadMap(g))
			}
			return []byte(":1\r\n"), 1, nil
		}})
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		n.Run(t.Context())
	}()
	t.Cleanup(func() { <-ended })
	return n
}

// expect wakes the Controller, lets some time pass, and checks what it has done since the last call.
func (n *fakeNode) expect(t *testing.T, d time.Duration, want ...string) {
	t.Helper()
	n.Wake()
	time.Sleep(d)
	synctest.Wait()
	n.mu.Lock()
	defer n.mu.Unlock()
	if !slices.Equal(n.calls, want) {
		t.Fatalf("got %q, want %q", n.calls, want)
	}
	n.calls = nil
}

// spreadMap returns a map that has had group 1, with this data groups.
func spreadMap(groups ...clustermap.Group) *clustermap.Map {
	return &clustermap.Map{Epoch: 1, Mode: clustermap.Spread, LastGroup: 1, Groups: append([]clustermap.Group{{}}, groups...)}
}

// groupOf returns group 1 with slots, whose members and voters are the letters of a text.
func groupOf(members string) clustermap.Group {
	ids := strings.Split(members, "")
	return clustermap.Group{Number: 1, Slots: slots.All(), Members: ids, Status: clustermap.Status{Term: 1, Voters: ids}}
}

// viewOf returns a View from words such as "a", "b-" for a voter that is down, and "c?" for a member without a vote. The first one leads.
func viewOf(words string) (v View) {
	for word := range strings.FieldsSeq(words) {
		down := strings.Contains(word, "-")
		v.Members = append(v.Members, Member{ID: word[:1], Voter: !strings.Contains(word, "?"), Up: !down, Down: down})
	}
	v.Leader = v.Members[0].ID
	return v
}

func TestNoRoundsUnlessSpread(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := startFake(t, clustermap.New())
		n.ready.Store(true)
		n.expect(t, 0)
		before := n.rounds.Load()
		time.Sleep(time.Hour)
		if got := n.rounds.Load() - before; got != 0 {
			t.Errorf("there were %d rounds", got)
		}
	})
}

func TestHost(t *testing.T) {
	t.Parallel()
	founding := func(founder uint64) clustermap.Group {
		return clustermap.Group{Number: 1, Home: "a", Founder: founder, Members: []string{"a"}}
	}
	leaving, alone := groupOf("bcd"), groupOf("a")
	leaving.Leaving, alone.Slots = []string{"a"}, slots.Set{}
	for name, test := range map[string]struct {
		m             *clustermap.Map
		stored        []int
		before, after []string // it is ready
	}{
		"member":                {spreadMap(groupOf("abc")), []int{1}, []string{"open", "serve"}, nil},
		"new member":            {spreadMap(groupOf("abc")), nil, nil, []string{"open", "serve"}},
		"leaving":               {spreadMap(leaving), []int{1}, []string{"open", "serve"}, []string{"vacated"}},
		"leaving without copy":  {spreadMap(leaving), nil, nil, nil},
		"no longer a member":    {spreadMap(groupOf("bcd")), []int{1}, []string{"open", "serve"}, []string{"withdraw", "drop"}},
		"group is gone":         {spreadMap(), []int{1}, []string{"open"}, []string{"drop"}},
		"group was never there": {spreadMap(), []int{2}, []string{"open"}, nil},
		"founder":               {spreadMap(founding(ownIncarnation)), nil, nil, []string{"create", "serve"}},
		"earlier founder":       {spreadMap(founding(ownIncarnation + 1)), nil, nil, []string{"drop from map"}},
		"only copy is lost":     {spreadMap(alone), nil, nil, []string{"drop from map"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := startFake(t, test.m, test.stored...)
				n.expect(t, time.Minute, test.before...)
				n.ready.Store(true)
				n.expect(t, time.Minute, test.after...)
			})
		})
	}
}

// TestUnknownCopyStays: a copy is not used or deleted even if a new group gets its number.
func TestUnknownCopyStays(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := startFake(t, clustermap.New(), 1)
		n.ready.Store(true)
		n.expect(t, time.Minute, "open")
		n.clusterMap.Store(spreadMap(groupOf("bcd")))
		n.expect(t, time.Minute)
	})
}

func TestRemovedMemberJoinsAgain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := startFake(t, spreadMap(groupOf("abc")), 1)
		n.ready.Store(true)
		n.expect(t, time.Minute, "open", "serve")
		n.removed.Store(true)
		n.expect(t, time.Minute, "withdraw", "drop", "open", "serve")
	})
}

func TestLeavingWaitsForSessions(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n, leaving := startFake(t, spreadMap(groupOf("abc")), 1), groupOf("bcd")
		leaving.Leaving = []string{"a"}
		n.ready.Store(true)
		n.busy.Store(true)
		n.expect(t, time.Minute, "open", "serve")
		n.clusterMap.Store(spreadMap(leaving))
		n.expect(t, time.Minute)
		n.busy.Store(false)
		n.expect(t, time.Minute, "vacated")
		n.clusterMap.Store(spreadMap(groupOf("abc")))
		n.expect(t, time.Minute, "resume")
	})
}

func TestLeaderWaitsForLeavingNode(t *testing.T) {
	t.Parallel()
	g, now := groupOf("bcd"), time.Now()
	g.Leaving, g.Vacated = []string{"a", "e"}, []string{"e"}
	var p leaveWait
	if p.mayRemove(&g, Member{ID: "a"}, now) || !p.mayRemove(&g, Member{ID: "a"}, now.Add(leaveTimeout)) {
		t.Error("the leader does not wait for leaveTimeout")
	}
	for _, m := range []Member{{ID: "e"}, {ID: "a", Down: true}, {ID: "f"}} {
		if !p.mayRemove(&g, m, now) {
			t.Errorf("the leader waits for %+v", m)
		}
	}
}

// TestClaims: a home node asks for the leadership only when it is ready, and less and less often.
func TestClaims(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := groupOf("abc")
		g.Home = "a"
		n := startFake(t, spreadMap(g), 1)
		n.mu.Lock()
		n.view = viewOf("b a c")
		n.mu.Unlock()
		n.expect(t, time.Minute, "open", "serve")
		n.ready.Store(true)
		n.expect(t, time.Minute, slices.Repeat([]string{"claim"}, 6)...) // after 0, 1, 3, 7, 15 and 31 seconds
	})
}

// TestReplicaClaims: a replica of a group asks for the leadership, unless the home or another replica has it.
func TestReplicaClaims(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name   string
		roles  []clustermap.Role
		view   string
		claims []string
	}{
		{"another member leads", []clustermap.Role{{Node: "a", ReplicaOf: 1}}, "c a b-", []string{"claim"}},
		{"the home leads", []clustermap.Role{{Node: "a", ReplicaOf: 1}}, "b a c", nil},
		{"another replica leads", []clustermap.Role{{Node: "a", ReplicaOf: 1}, {Node: "c", ReplicaOf: 1}}, "c a b-", nil},
		{"replica of another group", []clustermap.Role{{Node: "a", ReplicaOf: 2}}, "c a b-", nil},
		{"draining", []clustermap.Role{{Node: "a", ReplicaOf: 1, Draining: true}}, "c a b-", nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := spreadMap(groupOf("abc"))
				m.Groups[1].Home, m.Roles = "b", c.roles
				n := startFake(t, m, 1)
				n.mu.Lock()
				n.view = viewOf(c.view)
				n.mu.Unlock()
				n.expect(t, time.Minute, "open", "serve")
				n.ready.Store(true)
				n.expect(t, shortestClaimPause/2, c.claims...)
			})
		})
	}
}

// emptyEntries is a Cluster that commits every proposal at once.
type emptyEntries struct{ Cluster }

func (emptyEntries) WaitLinearizable(context.Context, int, bool) error { return nil }
func (emptyEntries) Propose(context.Context, int, [][]byte, []any) (uint64, error) {
	return 1, nil
}

// TestLateJoinerHasNotLeft: a leaving node whose join is committed while the leader waits must not be told to delete its copy.
func TestLateJoinerHasNotLeft(t *testing.T) {
	t.Parallel()
	for later, wantLeft := range map[string]bool{"a b c": true, "a b c d?": false} {
		g, views, left := groupOf("abc"), []View{viewOf("a b c")}, false
		g.Leaving = []string{"d"}
		c := &Controller{NodeID: "a", Cluster: emptyEntries{}, Map: func() *clustermap.Map { return spreadMap(g) },
			View: func(int) View { views = append(views, viewOf(later)); return views[len(views)-2] },
			Propose: func(context.Context, int, ...[]byte) ([]byte, uint64, error) {
				left = true
				return nil, 1, nil
			}}
		if err := (&hostedCopy{Controller: c, number: 1}).removeOthers(t.Context(), &g); err != nil || left != wantLeft {
			t.Errorf("with %s: reported as left %t, error %v", later, left, err)
		}
	}
}

func TestSurplus(t *testing.T) {
	t.Parallel()
	for view, want := range map[string]string{
		"a b c":      "",
		"a b c d":    "d",
		"a b c? d":   "",  // c is to get its vote first
		"a b d":      "",  // c has not joined
		"a b c? d?":  "d", // d does not count for a majority
		"d a b c":    "d",
		"d e a b c":  "e",
		"a b c d e-": "e",
	} {
		if g := groupOf("abc"); surplus(&g, viewOf(view)) != want {
			t.Errorf("%s: got %q, want %q", view, surplus(&g, viewOf(view)), want)
		}
	}
}

func TestWorthReporting(t *testing.T) {
	t.Parallel()
	old := clustermap.Status{Term: 2, Leader: "a", Voters: []string{"a"}, Bytes: 80 << 20}
	for _, test := range []struct {
		change func(*clustermap.Status)
		age    time.Duration
		want   bool
	}{
		{func(*clustermap.Status) {}, time.Hour, false},
		{func(s *clustermap.Status) { s.Term++ }, 0, true},
		{func(s *clustermap.Status) { s.Voters = []string{"a", "b"} }, 0, true},
		{func(s *clustermap.Status) { s.Bytes += 9 << 20 }, time.Hour, false},
		{func(s *clustermap.Status) { s.Bytes = 0 }, time.Second, false},
		{func(s *clustermap.Status) { s.Bytes -= 10 << 20 }, bytesInterval, true},
	} {
		now := old
		test.change(&now)
		if worthReporting(old, now, test.age) != test.want {
			t.Errorf("%+v after %v: want %v", now, test.age, test.want)
		}
	}
}

func TestCheckRemove(t *testing.T) {
	t.Parallel()
	for view, want := range map[string]string{
		"a b c d":   "RAFT DRAIN c",
		"a b c- d":  "",
		"a b- c- d": "group 1 has no majority",
		"a c- d":    "group 1 has no majority", // b was removed before, and the group has not replaced it yet
	} {
		c := New(Config{Root: fsm.New(), Log: slog.New(slog.DiscardHandler), Map: func() *clustermap.Map { return spreadMap(groupOf("abc")) },
			View: func(int) View { return viewOf(view) }, Name: func(id string) string { return id }})
		if err := c.CheckRemove("c"); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", view, err, want)
		}
		if err := c.CheckRemove("d"); err != nil {
			t.Errorf("%s: a node without copies: %v", view, err)
		}
	}
}

// TestFirstGroupTakesNoSlotsAlone: just after RAFT SPREAD, the map has the home group of one node, and says nothing of the others. Slots
// that moved there would be on one disk.
func TestFirstGroupTakesNoSlotsAlone(t *testing.T) {
	t.Parallel()
	m := spreadMap(clustermap.Group{Number: 1, Home: "a", Members: []string{"a"}, Status: clustermap.Status{Voters: []string{"a"}}})
	a := Member{ID: "a", Voter: true, Up: true}
	for _, c := range []struct {
		other Member
		want  bool
	}{
		{Member{ID: "b", Voter: true, Up: true}, false},
		{Member{ID: "b", Up: true}, true}, // a read-only replica gets no copy
	} {
		controller := &Controller{Root: fsm.New(), View: func(int) View { return View{Members: []Member{a, c.other}} }}
		if got := controller.moverConfig(0, controller.Root).CanTake(m, 1); got != c.want {
			t.Errorf("with the other node %+v, CanTake is %v", c.other, got)
		}
	}
}
