package founding

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

func TestStep(t *testing.T) {
	abc, ofA := []string{"a", "b", "c"}, Promise{"a", 1}
	empty := func(token string, p Promise) Answer {
		return Answer{Addr: token, Report: Report{State: State{Token: token, Promise: p}, Expect: 3, Seen: abc}}
	}
	with := func(a Answer, change func(*Report)) Answer { change(&a.Report); return a }
	founder, none := State{Token: "a", Attempts: 1, Promise: ofA}, Promise{}
	b, c := empty("b", ofA), empty("c", ofA)
	withdrawn := State{Token: "a", Attempts: 1}
	for _, test := range []struct {
		name      string
		own, want State
		answers   []Answer
		waiting   string // empty: the node founds
	}{
		{"all have promised", founder, founder, []Answer{b, c}, ""},
		{"one node has two addresses", founder, founder, []Answer{b, c, c}, ""},
		{"the attempt begins", State{Token: "a"}, founder, []Answer{empty("b", none), empty("c", none)}, "choosing"},
		{"a promise is missing", founder, founder, []Answer{b, empty("c", none)}, "choosing"},
		{"too few", founder, withdrawn, []Answer{b, b}, "2 of 3"},
		{"a fourth node", founder, withdrawn, []Answer{b, c, empty("d", none)}, "exactly 3"},
		{"a silent address", founder, withdrawn, []Answer{b, c, {Addr: "d", Err: errors.New("slow")}}, "d does not answer"},
		{"another view", founder, withdrawn, []Answer{b, with(c, func(r *Report) { r.Seen = []string{"b", "c", "d"} })}, "the same nodes"},
		{"another number", founder, withdrawn, []Answer{b, with(c, func(r *Report) { r.Expect = 5 })}, "bootstrap-expect 5"},
		{"a node that has met a cluster", founder, withdrawn, []Answer{b, with(c, func(r *Report) { r.Met = true })}, "has met a cluster"},
		{"a member without a leader", State{Token: "a"}, State{Token: "a", Met: true}, []Answer{b, {Report: Report{Member: true}}}, "no leader"},
		{"the member is gone", State{Token: "a", Met: true}, State{Token: "a", Met: true}, []Answer{b, c}, "has met a cluster"},
		{"a promise is made", State{Token: "b"}, b.Report.State, []Answer{empty("a", ofA), empty("c", none)}, "choosing"},
		{"the founder has withdrawn", b.Report.State, State{Token: "b"}, []Answer{empty("a", none)}, "2 of 3"},
		{"the founder is gone", State{Token: "a", Promise: Promise{"0", 1}}, State{Token: "a", Promise: Promise{"0", 1}},
			[]Answer{empty("b", none), empty("c", none)}, "may have founded"},
	} {
		d := Step(3, test.own, test.answers)
		if d.State != test.want || d.Found != (test.waiting == "") || !strings.Contains(d.Waiting, test.waiting) {
			t.Errorf("%s: got %+v, want the state %+v and %q", test.name, d, test.want, test.waiting)
		}
	}
}

// machine is a simulated node.
type machine struct {
	state   State // on its disk, like cluster
	cluster int   // 0 for none

	seen    []string // in its memory, like the fields below
	asking  []int    // the machines that have not answered in this round; nil between rounds
	answers []Answer
}

// world is a simulation. A request is answered at any time of its round, and the round ends at any later time.
type world struct {
	rand     *rand.Rand
	expect   int
	machines []*machine
	listed   []int          // the machines that the name shows at present
	founders map[string]int // the cluster in whose founding a directory has taken part
	clusters int
	step     func(int, State, []Answer) Decision
	faults   bool
	wipes    bool
}

func newWorld(seed uint64, step func(int, State, []Answer) Decision) *world {
	w := &world{rand: rand.New(rand.NewPCG(seed, 0)), founders: map[string]int{}, step: step, faults: true}
	w.expect, w.wipes = 2+w.rand.IntN(3), w.rand.IntN(3) == 0
	for range w.expect + w.rand.IntN(3) {
		w.machines = append(w.machines, w.emptyMachine())
	}
	w.listed = w.rand.Perm(len(w.machines))[:w.expect]
	return w
}

func (w *world) emptyMachine() *machine {
	return &machine{state: State{Token: fmt.Sprintf("%016x", w.rand.Uint64())}}
}

// happens reports whether a fault happens that has the probability 1/n.
func (w *world) happens(n int) bool { return w.faults && w.rand.IntN(n) == 0 }

// advance lets a random machine take its next step. It returns an error if a guarantee is broken.
func (w *world) advance() error {
	i := w.rand.IntN(len(w.machines))
	m := w.machines[i]
	switch {
	case w.happens(60):
		w.listed = w.rand.Perm(len(w.machines))[:w.expect]
	case w.happens(200): // a crash
		w.machines[i] = &machine{state: m.state, cluster: m.cluster}
	case w.wipes && w.happens(200):
		w.machines[i] = w.emptyMachine()
	case m.cluster != 0:
	case m.asking == nil:
		m.asking, m.answers = w.resolve(i), nil
	case len(m.asking) > 0:
		m.answers, m.asking = append(m.answers, w.answer(m.asking[0])), m.asking[1:]
	default:
		return w.endRound(m)
	}
	return nil
}

// resolve returns the machines that machine i asks in a round.
func (w *world) resolve(i int) []int {
	listed := slices.Clone(w.listed)
	if w.happens(15) { // a partial or an old answer of the name server
		listed = w.rand.Perm(len(w.machines))[:1+w.rand.IntN(len(w.machines))]
	} else if !slices.Contains(listed, i) { // the machine is cut off
		listed = listed[:0]
	}
	return slices.DeleteFunc(listed, func(j int) bool { return j == i })
}

func (w *world) answer(j int) Answer {
	m, addr := w.machines[j], fmt.Sprint(j)
	switch {
	case w.happens(40):
		return Answer{Addr: addr, Err: errors.New("lost")}
	case m.cluster != 0:
		return Answer{Addr: addr, Report: Report{Member: true, Expect: m.cluster}} // Expect tells endRound which cluster to join
	}
	return Answer{Addr: addr, Report: Report{State: m.state, Expect: w.expect, Seen: m.seen}}
}

func (w *world) endRound(m *machine) error {
	d := w.step(w.expect, m.state, m.answers)
	m.state, m.seen, m.asking = d.State, d.Seen, nil
	for _, a := range m.answers {
		if a.Report.Member && !w.happens(2) { // otherwise it has no leader
			m.cluster = a.Report.Expect
		}
	}
	if !d.Found || w.happens(10) { // a crash before the cluster is saved
		return nil
	}
	w.clusters++
	if len(d.Seen) != w.expect {
		return fmt.Errorf("%d nodes have founded a cluster, want %d", len(d.Seen), w.expect)
	}
	for _, token := range d.Seen {
		if w.founders[token] != 0 {
			return errors.New("a directory has taken part in two foundings")
		}
		w.founders[token] = w.clusters
	}
	if len(w.machines) == w.expect && slices.ContainsFunc(w.machines, func(m *machine) bool { return m.cluster != 0 }) {
		return errors.New("a cluster was founded beside a machine with data")
	}
	m.cluster = w.clusters
	return nil
}

// run lets faults happen, and ends them. Then the machines that are expected must become members, unless directories were lost.
func (w *world) run() error {
	for range 100 + w.rand.IntN(600) {
		if err := w.advance(); err != nil {
			return err
		}
	}
	if w.wipes {
		return nil
	}
	w.faults = false
	everybody := w.rand.Perm(len(w.machines))
	for _, w.listed = range [][]int{everybody, everybody[:w.expect], everybody} { // all see each other, the surplus stops, and returns
		for range 100 * len(w.machines) {
			if err := w.advance(); err != nil {
				return err
			}
		}
	}
	if slices.ContainsFunc(w.machines, func(m *machine) bool { return m.cluster == 0 }) {
		return errors.New("a machine has not become a member")
	}
	return nil
}

// TestSimulation runs the protocol with crashes, lost directories, lost and late answers, and names that show any of the nodes.
func TestSimulation(t *testing.T) {
	const runs = 3000
	clusters := 0
	for seed := range uint64(runs) {
		w := newWorld(seed, Step)
		if err := w.run(); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		clusters += w.clusters
	}
	t.Logf("%d runs, %d foundings", runs, clusters)
}

// TestSimulationFindsMistakes: the simulation must find two clusters if a rule is left out.
func TestSimulationFindsMistakes(t *testing.T) {
	for name, step := range map[string]func(int, State, []Answer) Decision{
		"no promises": func(expect int, own State, answers []Answer) Decision {
			d := Step(expect, own, answers)
			d.Found = d.Seen != nil && d.Seen[0] == own.Token && disagreement(d.Seen, answers) == ""
			return d
		},
		"a promise ends when its founder is gone": func(expect int, own State, answers []Answer) Decision {
			if own.Promise.Founder != own.Token && !slices.ContainsFunc(answers, func(a Answer) bool { return a.Report.Token == own.Promise.Founder }) {
				own.Promise = Promise{}
			}
			return Step(expect, own, answers)
		},
	} {
		found := false
		for seed := uint64(0); seed < 20000 && !found; seed++ {
			err := newWorld(seed, step).run()
			found = err != nil && strings.Contains(err.Error(), "two foundings")
		}
		if !found {
			t.Errorf("%s: the simulation has found nothing", name)
		}
	}
}

// TestLateWithdrawal: an answer that says that an attempt was withdrawn must not let the next attempt count old promises.
func TestLateWithdrawal(t *testing.T) {
	seen := []string{"a", "b"}
	report := func(s State) []Answer { return []Answer{{Report: Report{State: s, Expect: 2, Seen: seen}}} }
	a := Step(2, State{Token: "a"}, report(State{Token: "b"})).State
	b := Step(2, State{Token: "b"}, report(a)).State
	a = Step(2, a, nil).State
	late := report(a)
	a = Step(2, a, report(b)).State
	if Step(2, a, report(b)).Found {
		t.Error("the founder has counted a promise for its earlier attempt")
	}
	b = Step(2, b, late).State
	if b.Promise != (Promise{}) {
		t.Errorf("the promise %+v was kept", b.Promise)
	}
}
