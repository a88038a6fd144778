package mover

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/ownership"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/slots"
)

const patience = time.Minute

var errUnknown = errors.New("the outcome is unknown")

// A fakeLog applies entries to a machine at once.
type fakeLog struct {
	*fsm.Machine
	mu      sync.Mutex
	entries [][][]byte
}

// apply returns one line for each item, which must have a reply of one part.
func (l *fakeLog) apply(items ...[]byte) (replies []byte, index uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	var out reply.Recorder
	for len(items) > 0 {
		local := make([]any, len(items))
		for i := range local {
			local[i] = &out
		}
		l.entries = append(l.entries, items)
		items = items[applyEntry(l.Machine, uint64(len(l.entries)), items, local):]
	}
	return []byte(strings.ReplaceAll(out.String(), "\n", "\r\n")), uint64(len(l.entries))
}

func applyEntry(m *fsm.Machine, index uint64, items [][]byte, local []any) (applied int) {
	return m.Apply(index, 1, 1_000_000+int64(index), index, items, local)
}

// A world has the groups 0, 1 and 2, each with one machine.
type world struct {
	t    *testing.T
	logs [3]*fakeLog

	mu     sync.Mutex
	movers []*Mover
	steps  []Step
	lines  strings.Builder
}

func newWorld(t *testing.T) *world {
	w := &world{t: t, logs: [3]*fakeLog{{Machine: fsm.New()}, {Machine: fsm.NewDataMachine(1)}, {Machine: fsm.NewDataMachine(2)}}}
	w.logs[0].apply(fsm.SetLevel(fsm.LevelGroups))
	w.change(clustermap.Step{SetMode: new(clustermap.Spread)},
		clustermap.Step{AddGroup: &clustermap.AddGroup{Home: "a", Founder: 1}},
		clustermap.Step{AddGroup: &clustermap.AddGroup{Home: "b", Founder: 1}})
	shared, _ := w.logs[0].SharedItem()
	for number, l := range w.logs {
		if number > 0 {
			l.apply(fsm.SetLevel(fsm.LevelGroups), shared)
		}
		l.OnOwnership(func(*fsm.Ownership) { w.wake() })
	}
	return w
}

// Write collects the lines of the log.
func (w *world) Write(line []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.lines.Write(line)
}

func (w *world) logged() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.lines.String()
}

func (w *world) stepsSoFar() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return strings.Trim(fmt.Sprint(w.steps), "[]")
}

func (w *world) wake() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, m := range w.movers {
		m.Wake()
	}
}

func (w *world) propose(_ context.Context, group int, items ...[]byte) ([]byte, uint64, error) {
	if w.clusterMap().Group(group) == nil {
		return nil, 0, clustermap.ErrNoGroup
	}
	replies, index := w.logs[group].apply(items...)
	if group == 0 {
		w.wake()
	}
	return replies, index, nil
}

func (w *world) clusterMap() *clustermap.Map { return w.logs[0].ClusterMap() }

func (w *world) change(steps ...clustermap.Step) {
	if replies, _, _ := w.propose(context.Background(), 0, fsm.ChangeMap(clustermap.Do(steps...))); replies[0] != ':' {
		w.t.Errorf("changing the map: %s", replies)
	}
}

func (w *world) plan(set slots.Set, to int) {
	w.change(clustermap.Step{PlanMove: &clustermap.PlanMove{Slots: set, To: to}})
}

// A driver is a running Mover.
type driver struct {
	*Mover
	stop func() // returns when Run has
}

// start runs a Mover. adjust may change its configuration.
func (w *world) start(group int, adjust func(*Config)) driver {
	c := Config{Group: group, Machine: w.logs[group].Machine, Log: slog.New(slog.NewTextHandler(w, nil)), MaxFreeze: patience,
		Leads: func() bool { return true }, Map: w.clusterMap, CanTake: func(*clustermap.Map, int) bool { return true },
		WaitLinearizable: func(context.Context, int) error { return nil }, Propose: w.propose,
		MaxItem: func() int { return 1 << 20 }, Rate: func() int64 { return 0 }, BeforeStep: func(Step) {}}
	if adjust != nil {
		adjust(&c)
	}
	before := c.BeforeStep
	c.BeforeStep = func(step Step) {
		w.mu.Lock()
		w.steps = append(w.steps, step)
		w.mu.Unlock()
		before(step)
	}
	m := New(c)
	w.mu.Lock()
	w.movers = append(w.movers, m)
	w.mu.Unlock()
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { m.Run(ctx) })
	d := driver{m, func() { cancel(); running.Wait() }}
	w.t.Cleanup(d.stop)
	return d
}

// runUntil runs a Mover that loses its leadership just before a step, and returns then.
func (w *world) runUntil(group int, last Step, adjust func(*Config)) {
	w.t.Helper()
	var deposed atomic.Bool
	d := w.start(group, func(c *Config) {
		if adjust != nil {
			adjust(c)
		}
		before := c.BeforeStep
		c.Leads = func() bool { return !deposed.Load() }
		c.BeforeStep = func(step Step) {
			before(step)
			deposed.CompareAndSwap(false, step == last)
		}
	})
	w.await("the step "+string(last), deposed.Load)
	d.stop()
}

func (w *world) await(what string, done func() bool) {
	w.t.Helper()
	if redistest.Poll(patience, done) != nil {
		steps := w.stepsSoFar()
		w.t.Fatalf("waiting for %s; the last steps: %s\n%s", what, steps[max(0, len(steps)-300):], w.logged())
	}
}

// awaitRest waits until nothing is planned, and each group owns what the map says, and has nothing else.
func (w *world) awaitRest() {
	w.t.Helper()
	w.await("the end of all moves", func() bool {
		cm := w.clusterMap()
		for _, g := range cm.Groups {
			o := w.logs[g.Number].Ownership()
			if o.Stage != ownership.None || o.Owned != g.Slots || !o.Leftover.IsEmpty() || hasPending(o) {
				return false
			}
		}
		return cm.Moving().IsEmpty()
	})
}

func hasPending(o *fsm.Ownership) bool {
	for i := range o.Arrivals {
		if o.Arrivals[i].Outcome == ownership.Pending {
			return true
		}
	}
	return false
}

// do sends a command, whose first argument is its key, to the group that the map names. ok is false if that refuses it.
func (w *world) do(words ...string) (answer string, ok bool) {
	answer = w.logs[w.clusterMap().Owner(slotOf(words[1])).Number].do(words...)
	return answer, !strings.HasPrefix(answer, "-TRYAGAIN")
}

func (l *fakeLog) do(words ...string) string {
	var args [][]byte
	for _, word := range words {
		args = append(args, []byte(word))
	}
	replies, _ := l.apply(logitem.Append(nil, 0, args))
	return strings.TrimSpace(string(replies))
}

func (w *world) want(answer string, words ...string) {
	w.t.Helper()
	if got, _ := w.do(words...); got != answer {
		w.t.Errorf("%.40q answers %.80s, want %s", words, got, answer)
	}
}

// fill sets n keys that begin with a prefix to values of a size.
func (w *world) fill(prefix string, n, size int) {
	for i := range n {
		w.want("+OK", "SET", fmt.Sprint(prefix, i), strings.Repeat("v", size))
	}
}

func (w *world) wantOwner(key string, group int) {
	w.t.Helper()
	if got := w.clusterMap().Owner(slotOf(key)).Number; got != group {
		w.t.Errorf("%s is in group %d, want %d; steps: %s", key, got, group, w.stepsSoFar())
	}
}

func (w *world) wantNoKeys(group int) {
	w.t.Helper()
	if digest := w.logs[group].DigestSlots(slots.All()); strings.Trim(digest, "0") != "" {
		w.t.Errorf("group %d still has keys", group)
	}
}

func slotOf(key string) int { return int(command.Slot([]byte(key))) }

func slotsOf(keys ...string) (set slots.Set) {
	for _, key := range keys {
		set.Add(slotOf(key))
	}
	return set
}
