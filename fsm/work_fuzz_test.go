package fsm_test

import (
	"bytes"
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime"
	"slices"
	"testing"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/logitem"
)

// FuzzCostly searches for the command that takes longest for its size. It fails for a command that takes much
// longer than the work that it counted, and for one that takes longer than an entry may. If REDRAFT_COSTLY is set,
// each fuzzing process writes its ten slowest commands to a file whose name begins with that value.
func FuzzCostly(f *testing.F) {
	if machinetest.RaceDetector || machinetest.Poisoned {
		f.Skip("skipped: the race detector and the tag poison take time that is not counted")
	}
	const (
		entry  = 5_000_000_000 // the longest time for an entry in ns
		slack  = 50_000_000
		dearer = 400 // ns for each unit of work, on a busy machine
	)
	for seed := range uint64(8) {
		f.Add(seed, []byte("set"))
	}
	var w *machinetest.Workload
	var specs []*command.Spec
	var worst finds
	f.Fuzz(func(t *testing.T, seed uint64, word []byte) {
		if w == nil {
			w = machinetest.NewWorkload(t, 3000)
			specs = slices.DeleteFunc(machinetest.MeasuredCommands(w.Commands()),
				func(s *command.Spec) bool { return len(s.Keys) == 0 && s.IsLogged() })
		}
		w.T = t
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		rnd := rand.New(rand.NewPCG(seed, 17))
		spec := specs[rnd.IntN(len(specs))]
		args := w.Invoke(rnd, spec)
		if i := 1 + rnd.IntN(len(args)); i < len(args) && rnd.IntN(3) == 0 {
			args[i] = word
		}
		if !spec.Accepts(len(args)) {
			return
		}
		c := measure(w, args)
		for again := 0; again < 3 && c.time > slack+dearer*c.units; again++ {
			c.time = min(c.time, measure(w, args).time)
		}
		if c.time > slack+dearer*c.units || c.time > entry {
			t.Errorf("counted %d units of work for %.1f ms: %.200q", c.units, float64(c.time)/1e6, args)
		}
		worst.add(find{cost: c, name: spec.FullName(), size: len(logitem.Append(nil, 0, args)), text: fmt.Sprintf("%.120q", bytes.Join(args, []byte(" ")))})
	})
}

// A find is a command with its cost.
type find struct {
	cost
	name string // the command's name
	size int    // the size of the item in bytes
	text string
}

// finds are the ten commands that take longest for each byte of their item, each with another name.
type finds []find

func (l *finds) add(n find) {
	name := os.Getenv("REDRAFT_COSTLY")
	if name == "" {
		return
	}
	perByte := func(f find) float64 { return float64(f.time) / float64(f.size) }
	if i := slices.IndexFunc(*l, func(f find) bool { return f.name == n.name }); i >= 0 {
		if perByte((*l)[i]) >= perByte(n) {
			return
		}
		*l = slices.Delete(*l, i, i+1)
	}
	*l = append(*l, n)
	slices.SortFunc(*l, func(a, b find) int { return cmp.Compare(perByte(b), perByte(a)) })
	if len(*l) > 10 {
		*l = (*l)[:10]
		if (*l)[9] == n {
			return
		}
	}
	var text bytes.Buffer
	for _, f := range *l {
		fmt.Fprintf(&text, "%8.0f ns/byte %8.2f ms %9d units %s\n", perByte(f), float64(f.time)/1e6, f.units, f.text)
	}
	_ = os.WriteFile(fmt.Sprintf("%s.%d", name, os.Getpid()), text.Bytes(), 0o600)
}
