package fsm_test

import (
	"bytes"
	"cmp"
	"math/rand/v2"
	"runtime"
	"runtime/debug"
	"slices"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/internal/testsize"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/reply"
)

// A cost is the work that a command counted, its processor time in ns, and its error.
type cost struct {
	units, time int64
	failed      string
}

// measure applies a command, returns its cost, and restores the values that it has changed.
func measure(w *machinetest.Workload, args [][]byte) cost {
	item := logitem.Append(nil, 0, args)
	changes := w.M.Stats().Changes
	out := errorSink{Sink: reply.Discard}
	from := machinetest.ThreadTime()
	w.Apply([]reply.Sink{&out}, item)
	c := cost{time: machinetest.ThreadTime() - from, units: w.Work(), failed: out.text}
	if w.M.Stats().Changes == changes {
		return c
	}
	if spec, _ := w.Commands().Lookup(args); len(spec.Keys) == 0 { // the command empties or swaps databases
		w.M = fsm.New()
		runtime.GC() // so that the new values get the memory of the old ones, which is much cheaper than new pages
		if err := w.M.Restore(bytes.NewReader(w.Begun)); err != nil {
			w.T.Fatal(err)
		}
		return c
	}
	restoreNamed(w, args)
	return c
}

// restoreNamed restores the values of the keys among args.
func restoreNamed(w *machinetest.Workload, args [][]byte) {
	w.Apply(nil, logitem.Append(nil, 0, [][]byte{[]byte("DEL"), []byte("destination")}))
	for _, keys := range w.Keys {
		for _, key := range keys {
			if slices.ContainsFunc(args, func(a []byte) bool { return string(a) == key }) {
				w.Restore(key)
			}
		}
	}
}

// An errorSink keeps only the error of a reply.
type errorSink struct {
	reply.Sink
	text string
}

func (s *errorSink) Error(text string) { s.text = text }

// TestLargeWorkIsCounted runs every command on large values, and compares its time with the work that it has
// counted. If a command takes long and counts little, a client can stop all nodes with it. If the test reports
// that a command never did anything, workload.argument needs suitable arguments for it.
func TestLargeWorkIsCounted(t *testing.T) {
	if machinetest.RaceDetector || machinetest.Poisoned {
		t.Skip("measures time")
	}
	const (
		dearer = 6       // how much longer than the average a unit of work may take
		slack  = 400_000 // ns, for other load on the machine
	)
	tries := testsize.Of(2, 10)
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	defer debug.SetGCPercent(debug.SetGCPercent(200))
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	rnd := rand.New(rand.NewPCG(seed, 15))
	w := machinetest.NewWorkload(t, 20_000)
	unit := timeOfUnit(w)
	t.Logf("a unit takes %.1f ns", unit)
	for _, spec := range machinetest.MeasuredCommands(w.Commands()) {
		worked, problem := false, ""
		enough := tries
		if len(spec.Keys) == 0 && spec.IsLogged() {
			enough = 1 // because the machine must be restored after each call
		}
		for try := 0; try < enough || !worked && try < 2000; try++ { // few random arguments suit a command such as INCREX
			args := w.Invoke(rnd, spec)
			if !spec.Accepts(len(args)) {
				continue
			}
			w.PrepareExample(spec, args)
			c := measure(w, args)
			worked = worked || c.failed == ""
			problem = cmp.Or(c.failed, problem)
			tooLong := func(unit float64) bool { return c.time > int64(unit*dearer*float64(c.units))+slack }
			over := tooLong(unit)
			for again := 0; again < 20 && over; again++ {
				time.Sleep(time.Duration(again) * 5 * time.Millisecond)
				c = measure(w, args)                     // the data may have changed, so that the command counts other work
				over = tooLong(max(unit, timeOfUnit(w))) // other programs may have started, which also use the processor's caches
			}
			if over {
				t.Errorf("counted %d units of work for %.1f ms: %.200q", c.units, float64(c.time)/1e6, args)
			}
		}
		if !worked {
			t.Errorf("%s never did anything, and replied %q; add suitable arguments or a value to machinetest.Workload",
				spec.FullName(), problem)
		}
	}
}

// timeOfUnit returns the average time of a unit of work in ns, measured with a few commands. On an idle machine it is
// about 20.
func timeOfUnit(w *machinetest.Workload) float64 {
	var sum float64
	commands := [][]string{{"SUNIONSTORE", "destination", "set"}, {"ZRANGE", "zset", "0", "-1"}, {"SORT_RO", "list", "ALPHA"}}
	for _, words := range commands {
		args := make([][]byte, len(words))
		for i, word := range words {
			args[i] = []byte(word)
		}
		best := measure(w, args)
		for range 4 {
			best.time = min(best.time, measure(w, args).time)
		}
		sum += float64(best.time) / float64(best.units)
	}
	return max(10, sum/float64(len(commands)))
}
