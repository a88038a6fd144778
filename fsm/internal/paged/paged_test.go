package paged

import (
	"maps"
	"math/rand/v2"
	"sync"
	"testing"
)

// TestModel compares frozen copies with copies of a map, while the original changes.
func TestModel(t *testing.T) {
	var (
		a       Array[int]
		length  int
		readers sync.WaitGroup
	)
	model := map[uint32]int{}
	r := rand.New(rand.NewPCG(1, 2))
	var checks []func()
	for step := range 3000 {
		if step%100 == 0 {
			frozen, want, wantLen := a.Freeze(), maps.Clone(model), length
			checks = append(checks, func() { check(t, &frozen, want, wantLen) })
			readers.Go(checks[len(checks)-1])
		}
		i := r.Uint32N(uint32(1000 + step))
		a.Set(i, step)
		model[i], length = step, max(length, int(i)+1)
	}
	readers.Wait()
	for _, again := range checks {
		again()
	}
	check(t, &a, model, length)
}

func check(t *testing.T, a *Array[int], want map[uint32]int, length int) {
	if a.Len() != length {
		t.Errorf("Len() = %d, want %d", a.Len(), length)
	}
	for i := range uint32(length + 2*pageLen) {
		if a.Get(i) != want[i] {
			t.Errorf("Get(%d) = %d, want %d", i, a.Get(i), want[i])
			return
		}
	}
}

func TestCopiesOnce(t *testing.T) {
	var a Array[int]
	a.Set(10*pageLen, 1)
	allocations := testing.AllocsPerRun(10, func() {
		a.Freeze()
		for i := range uint32(pageLen) {
			a.Set(i, 2)
		}
	})
	if allocations != 2 {
		t.Errorf("%v allocations, want 2: the directory and one page", allocations)
	}
}

// TestFork: each array that was forked keeps its elements while its forks change.
func TestFork(t *testing.T) {
	arrays := []*Array[int]{{}}
	models := []map[uint32]int{{}}
	for step := range 5 {
		fork, model := arrays[step].Fork(), maps.Clone(models[step])
		for _, i := range []uint32{0, uint32(step * pageLen)} {
			fork.Set(i, step+1)
			model[i] = step + 1
		}
		arrays = append(arrays, &fork)
		models = append(models, model)
	}
	for step := range 5 {
		check(t, arrays[step+1], models[step+1], step*pageLen+1)
	}
}
