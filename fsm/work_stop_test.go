package fsm

import (
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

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
	w := newWorkload(t, 300)
	for _, spec := range measuredCommands(w.m.table) {
		if len(spec.Keys) == 0 && spec.IsLogged() {
			continue // these commands empty or swap databases, however large they are
		}
		stopped := 0
		for try := 0; try < tries || stopped == 0 && try < 20*tries; try++ {
			args := w.invoke(rnd, spec)
			if spec.Accepts(len(args)) {
				stopped += w.stopAt(rnd, args, budgets)
			}
		}
		if stopped == 0 {
			t.Errorf("%s: the work limit never stopped the command", spec.FullName())
		}
	}
	w.check()
}

// digestOf returns a text with the number of keys, and with the digests and deadlines of the keys among args.
func (w *workload) digestOf(args [][]byte) string {
	text := strconv.Itoa(w.m.state.Databases[0].Len())
	for i, arg := range args {
		if i == 0 || string(arg) != string(args[i-1]) {
			text += w.m.DebugDigestValue(0, arg) + strconv.FormatInt(w.ttl(arg), 10)
		}
	}
	return text
}

// ttl returns the deadline of a key, or 0.
func (w *workload) ttl(key []byte) int64 {
	ref, _ := w.m.state.Databases[0].Find(key)
	return ref.Deadline()
}

// stopAt runs a command several times with random work limits. It returns how often the limit stopped the command.
func (w *workload) stopAt(rnd *rand.Rand, args [][]byte, times int) (stopped int) {
	w.t.Helper()
	all := &w.m.state.parameters
	steps, work := all.luaSteps, all.commandWork
	defer func() { w.m.state.parameters.luaSteps, w.m.state.parameters.commandWork = steps, work }()
	item := logitem.Append(nil, 0, args)
	before := w.digestOf(args)
	need := int64(1 << 20)
	for range times {
		all.luaSteps, all.commandWork = 0, rnd.Int64N(need)
		var out reply.Recorder
		w.apply([]reply.Sink{&out}, item)
		if !isTooMuchWork(out.String()) {
			if !out.Complete() || strings.Contains(out.String(), errTooMuchWork) {
				w.t.Errorf("%.200q: got an incomplete reply: %.200s", args, out.String())
			}
			need = max(1, min(need, w.m.worked))
			if w.digestOf(args) != before { // the command was executed
				all.luaSteps = steps
				w.restoreNamed(args)
				before = w.digestOf(args)
			}
			continue
		}
		stopped++
		if w.digestOf(args) != before {
			w.t.Fatalf("%.200q was stopped at %d units of work, but has changed the data", args, all.commandWork)
		}
	}
	return stopped
}
