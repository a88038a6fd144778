package simulator

import (
	"reflect"
	"slices"
	"testing"
)

func TestSeedDecidesPlan(t *testing.T) {
	for seed := range uint64(100) {
		if a, b := NewPlan(seed), NewPlan(seed); !reflect.DeepEqual(a, b) {
			t.Errorf("one seed has two plans:\n%v\n%v", a, b)
		}
	}
}

// A fault or a workload whose conditions no plan meets would be dead code.
func TestPlansHaveEverything(t *testing.T) {
	const plans = longBatch
	seen, sizes, faultCount := map[string]int{}, map[int]bool{}, 0
	for seed := range uint64(plans) {
		p := NewPlan(seed)
		sizes[p.Nodes] = true
		faultCount += len(p.Faults)
		for _, name := range slices.Compact(slices.Sorted(slices.Values(slices.Concat(p.Faults, p.Workloads)))) {
			seen[name]++
		}
	}
	for _, f := range faults() {
		if seen[f.name] == 0 || seen[f.name] > plans/2 {
			t.Errorf("the fault %s is in %d of %d plans", f.name, seen[f.name], plans)
		}
	}
	for _, w := range workloads() {
		if seen[w.name] == 0 {
			t.Errorf("the workload %s is in none of %d plans", w.name, plans)
		}
	}
	if len(sizes) != 7 || faultCount < 5*plans {
		t.Errorf("%d plans have the sizes %v and %d faults; want 1 to 7 nodes, and five faults on average", plans, sizes, faultCount)
	}
}

func TestParseSeeds(t *testing.T) {
	for text, want := range map[string][]uint64{
		"7": {7}, "1-3": {1, 2, 3}, "0-1, 9,4-4": {0, 1, 9, 4},
		"": nil, "3-1": nil, "-1": nil, "1-": nil, "1,,2": nil, "one": nil, "1-2-3": nil, "0-9223372036854775807": nil,
	} {
		if got, err := parseSeeds(text); !slices.Equal(got, want) || (err == nil) != (want != nil) {
			t.Errorf("%q: %v, error %v; want %v", text, got, err, want)
		}
	}
}
