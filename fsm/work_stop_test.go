package fsm_test

import (
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/reply"
)

// TestStoppedCommandChangesNothing runs each command with random work limits that are too low. The command must
// then reply with a single error and change nothing.
func TestStoppedCommandChangesNothing(t *testing.T) {
	t.Parallel()
	const tries, budgets = 6, 4
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	rnd := rand.New(rand.NewPCG(seed, 16))
	w := machinetest.NewWorkload(t, 300)
	for _, spec := range machinetest.MeasuredCommands(w.Commands()) {
		if len(spec.Keys) == 0 && spec.IsLogged() {
			continue // these commands empty or swap databases, however large they are
		}
		stopped := 0
		for try := 0; try < tries || stopped == 0 && try < 20*tries; try++ {
			args := w.Invoke(rnd, spec)
			if spec.Accepts(len(args)) {
				stopped += stopAt(w, rnd, args, budgets)
			}
		}
		if stopped == 0 {
			t.Errorf("%s: the work limit never stopped the command", spec.FullName())
		}
	}
	w.Check()
}

// digestOf returns a text with the number of keys, and with the digests and deadlines of the keys among args.
func digestOf(w *machinetest.Workload, args [][]byte) string {
	text := strconv.Itoa(w.State().Databases[0].Len())
	for i, arg := range args {
		if i == 0 || string(arg) != string(args[i-1]) {
			text += w.M.DebugDigestValue(0, arg) + strconv.FormatInt(ttl(w, arg), 10)
		}
	}
	return text
}

// ttl returns the deadline of a key, or 0.
func ttl(w *machinetest.Workload, key []byte) int64 {
	ref, _ := w.State().Databases[0].Find(key)
	return ref.Deadline()
}

// stopAt runs a command several times with random work limits. It returns how often the limit stopped the command.
func stopAt(w *machinetest.Workload, rnd *rand.Rand, args [][]byte, times int) (stopped int) {
	w.T.Helper()
	all := &w.State().Settings
	steps, work := all.LuaSteps, all.CommandWork
	defer func() { w.State().Settings.LuaSteps, w.State().Settings.CommandWork = steps, work }()
	item := logitem.Append(nil, 0, args)
	before := digestOf(w, args)
	need := int64(1 << 20)
	for range times {
		all.LuaSteps, all.CommandWork = 0, rnd.Int64N(need)
		var out reply.Recorder
		w.Apply([]reply.Sink{&out}, item)
		if !machinetest.IsTooMuchWork(out.String()) {
			if !out.Complete() || strings.Contains(out.String(), machinetest.ErrTooMuchWork) {
				w.T.Errorf("%.200q: got an incomplete reply: %.200s", args, out.String())
			}
			need = max(1, min(need, w.Work()))
			if digestOf(w, args) != before { // the command was executed
				all.LuaSteps = steps
				restoreNamed(w, args)
				before = digestOf(w, args)
			}
			continue
		}
		stopped++
		if digestOf(w, args) != before {
			w.T.Fatalf("%.200q was stopped at %d units of work, but has changed the data", args, all.CommandWork)
		}
	}
	return stopped
}
