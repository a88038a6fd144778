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
	seen := map[string]int{}
	sizes := map[int]bool{}
	faultCount := 0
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

func TestOrderOfWorkloads(t *testing.T) {
	all := workloads()
	if first, last := all[0].name, all[len(all)-1].name; first != "feed" || last != "moves" {
		t.Errorf("the table goes from %s to %s, and workload.Options needs the feed first and the moves last", first, last)
	}
}

func TestChooseSeeds(t *testing.T) {
	seeds, err := chooseSeeds("1-50", "power", 1)
	if err != nil || len(seeds) == 50 || !slices.Contains(NewPlan(seeds[0]).Faults, "power") {
		t.Errorf("the seeds with power failures: %v, error %v", seeds, err)
	}
	if _, err := chooseSeeds("1-50", "nothing", 1); err == nil {
		t.Error("an unknown name was accepted")
	}
	for _, repeat := range []int{-1, 0, maxSeeds} {
		if _, err := chooseSeeds("1-2", "", repeat); err == nil {
			t.Errorf("%d repetitions were accepted", repeat)
		}
	}
}

func TestZonePlans(t *testing.T) {
	seeds, err := chooseSeeds("1-100", "zones", 1)
	if err != nil || len(seeds) != 100 {
		t.Fatalf("there are %d seeds, error %v", len(seeds), err)
	}
	layouts := map[string]bool{}
	for _, seed := range seeds {
		p := NewPlan(seed)
		layouts[p.Zones] = true
		if len(p.Zones) != p.Nodes || (!p.includes(zoneKill) && !p.includes(zoneCut)) {
			t.Errorf("no zone is lost in %v", p)
		}
	}
	if len(layouts) < 50 {
		t.Errorf("100 plans have only %d layouts", len(layouts))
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
