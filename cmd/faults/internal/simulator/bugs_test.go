package simulator

import (
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
)

var bugsFlag = flag.String("simulate.bugs", "", "the `names` of the seeded bugs to find, separated by commas; empty for all")

// bugSeeds is the number of seeds, starting at 1, within which each bug must be revealed.
const bugSeeds = 200

// seededBugs has the name of each bug in the packages named seeded, and the faults or workloads that are likely to reveal it. Such seeds are
// played first, which only saves time.
var seededBugs = []struct {
	name   string
	faults []string
}{
	{"lease", []string{"late"}},
	{"verify-leader", []string{"late-transfer"}},
	{"definite", []string{"isolate", "one-way", "flap"}},
	{"late-snapshot", []string{"late-snapshot"}},
	{"crash-installing", []string{"install-crash"}},
	{"damaged-log", []string{"corrupt-log", "damage"}},
	{"damaged-snapshot", []string{"damage"}},
	{"emptied-voter", []string{"emptied"}},
	{"copied-member", []string{"clone", "clone-all"}},
	{"full-disks", []string{"full-disks"}},
	{"own-clock", []string{"wrong-clocks"}},
	{"directory-sync", []string{"power", "crash-at"}},
	{"early-acknowledgement", []string{"slow-disk"}},
	{"last-keys", []string{"step"}},
	{"retake-unasked", []string{"step"}},
	{"drop-unasked", []string{"step"}},
	{"repeat-uncertain", []string{"isolate", "one-way", "flap", "links"}},
	{"early-token-expiry", []string{"restore-paused"}},
	{"skip-at-takeover", []string{"bucket"}},
	{"zone-blind", []string{"zone-kill", "zone-cut"}},
	{"early-run", []string{"lag"}},
	{"ignored-predecessors", []string{"lag"}},
	{"early-check", []string{"appends", "bank"}},
	{"unkept-replies", []string{"appends", "bank"}},
	{"assume-present", []string{"kill"}},
	{"shared-time", []string{"times"}},
	{"skip-messages", []string{"kill", "crash-at", "step", "isolate"}},
	{"stale-caches", []string{"cut-off"}},
	{"unordered-pipelines", []string{"pipelines", "appends"}},
	{"flush-by-group", []string{"flushes"}},
	{"no-rollback", []string{"limits"}},
	{"leave-together", []string{"terminate"}},
}

// TestFindBugs shows that the simulator finds real bugs. It gives the nodes one bug at a time, and plays seeds until one has a violation.
func TestFindBugs(t *testing.T) {
	if !hasSeededBugs() {
		t.Skip("skipped: make simulate-bugs runs it")
	}
	wanted := strings.Fields(strings.ReplaceAll(*bugsFlag, ",", " "))
	for _, name := range wanted {
		if !slices.Contains(listedBugs(), name) {
			t.Fatalf("there is no bug %q; the bugs are %q", name, listedBugs())
		}
	}
	for _, bug := range seededBugs {
		if len(wanted) > 0 && !slices.Contains(wanted, bug.name) {
			continue
		}
		t.Run(bug.name, func(t *testing.T) {
			b := newBatch(t, bug.name, *keepFlag)
			runs := 0
			for o := range b.Play(seedsByFaults(bug.name, bug.faults)) {
				runs++
				if len(o.Violations) > 0 {
					t.Logf("%s: found in run %d, by %s", bug.name, runs, describe(o, bug.name))
					return
				}
				if o.Failed() {
					t.Fatal(o)
				}
			}
			t.Errorf("none of the seeds 1 to %d has revealed the bug %s", bugSeeds, bug.name)
		})
	}
}

// mayReveal reports whether a plan has the cluster and the workload without which a bug cannot show.
func mayReveal(p *Plan, bug string) bool {
	switch bug {
	case "assume-present":
		return p.hasWorkload("queue") && isNewest(p) && p.Nodes >= 3
	case "skip-messages":
		return p.hasWorkload("messages") && p.Sharded && p.Nodes >= 4
	case "stale-caches":
		return p.hasWorkload("caches")
	}
	return true
}

// seedsByFaults returns the seeds from 1 to bugSeeds that may reveal a bug. The more of the given faults a seed has, the earlier it comes.
func seedsByFaults(bug string, faults []string) (seeds []uint64) {
	counts := map[uint64]int{}
	for seed := uint64(1); seed <= bugSeeds; seed++ {
		plan := NewPlan(seed)
		if !mayReveal(plan, bug) {
			continue
		}
		seeds = append(seeds, seed)
		for _, name := range slices.Concat(plan.Faults, plan.Workloads) {
			if slices.Contains(faults, name) {
				counts[seed]++
			}
		}
	}
	slices.SortStableFunc(seeds, func(a, b uint64) int { return counts[b] - counts[a] })
	return seeds
}

func hasSeededBugs() bool {
	info, _ := debug.ReadBuildInfo()
	return slices.Contains(info.Settings, debug.BuildSetting{Key: "-tags", Value: "seededbug"})
}

func listedBugs() (names []string) {
	for _, bug := range seededBugs {
		names = append(names, bug.name)
	}
	return names
}

// TestBugsAreListed compares seededBugs with the source, and with the table of faults.
func TestBugsAreListed(t *testing.T) {
	files, err := filepath.Glob("../../../../*/internal/seeded/bugs.go")
	if err != nil {
		t.Fatal(err)
	}
	files = append(files, "../../../redraft/internal/seeded/bugs.go")
	var inSource []string
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range regexp.MustCompile(`\w = "([a-z-]+)"`).FindAllStringSubmatch(string(text), -1) {
			inSource = append(inSource, match[1])
		}
	}
	slices.Sort(inSource)
	if listed := slices.Sorted(slices.Values(listedBugs())); !slices.Equal(listed, inSource) {
		t.Errorf("seededBugs has\n%q, and the source has\n%q", listed, inSource)
	}
	for _, bug := range seededBugs {
		for _, name := range bug.faults {
			isWorkload := slices.ContainsFunc(workloads(), func(w workloadKind) bool { return w.name == name })
			if !isWorkload && !slices.ContainsFunc(faults(), func(f fault) bool { return f.name == name }) {
				t.Errorf("%s: there is no fault or workload %q", bug.name, name)
			}
		}
	}
}
