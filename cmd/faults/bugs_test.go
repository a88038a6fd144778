package faults

import (
	"errors"
	"flag"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
)

var (
	bugRuns  = flag.Int("faults.bugs", 0, "how many `runs` may be needed to find each deliberate bug; 0 skips TestFaultsFindBugs")
	bugNames = flag.String("faults.bug-names", "", "the names of the `bugs` to find, separated by commas; empty for all")
)

// bug is a deliberate bug in the program, and the kind of run that can reveal it.
type bug struct {
	name  string // as in cluster/bug.go or server/mover/bug.go
	kind  string
	lasts time.Duration // how long a run takes
}

func bugPackages() []string { return []string{"cluster", "server/mover"} }

func bugs() []bug {
	return []bug{
		{"lease", "late", 15 * time.Second},
		{"verify-leader", "late", 15 * time.Second},
		{"definite", "isolate", 15 * time.Second},
		{"late-snapshot", "late-snapshot", 15 * time.Second},
		{"crash-installing", "install", 45 * time.Second},
		{"damaged-log", "damage", 20 * time.Second},
		{"damaged-snapshot", "damage", 20 * time.Second},
		{"emptied-voter", "damage", 40 * time.Second},
		{"copied-member", "clone", 20 * time.Second},
		{"full-disks", "full", 20 * time.Second},
		{"own-clock", "spread-wrong-clocks", 15 * time.Second},
		{"last-keys", "spread-step", 10 * time.Second},
		{"retake-unasked", "spread-step", 30 * time.Second},
		{"drop-unasked", "spread-step", 30 * time.Second},
	}
}

// TestFaultsFindBugs checks that TestFaults can find real bugs. It builds the program with one deliberate bug at a time, and
// plays runs until one has a violation.
func TestFaultsFindBugs(t *testing.T) {
	if *bugRuns == 0 {
		t.Skip("skipped: this takes minutes; make faults-bugs runs it")
	}
	var known []byte
	for _, name := range bugPackages() {
		text, err := os.ReadFile("../../" + name + "/bug.go")
		if err != nil {
			t.Fatal(err)
		}
		known = append(known, text...)
	}
	wanted := strings.Split(*bugNames, ",")
	for _, b := range bugs() {
		if *bugNames != "" && !slices.Contains(wanted, b.name) {
			continue
		}
		t.Run(b.name, func(t *testing.T) {
			if !strings.Contains(string(known), `= "`+b.name+`"`) {
				t.Fatal("no file bug.go has this bug")
			}
			b.find(t, *bugRuns)
		})
	}
}

// find plays runs until one has a violation. The test fails if none of them has.
func (b bug) find(t *testing.T, runs int) {
	kind := kindNamed(t, b.kind)
	bin := build(t, kind, b.name)
	for i := range runs {
		r := NewRun([]Kind{kind}, max(1, *seedFlag), i, b.lasts)
		r.Bin = bin
		r.size = 3 // with five nodes, a fault would affect the relevant ones less often
		if err := errors.Join(r.Play(), r.Close()); err != nil {
			t.Fatalf("%s: %v", r.Name(), err)
		}
		t.Logf("%s: %s", r.Name(), r.Verdict())
		if len(r.Violations()) > 0 {
			t.Logf("%s: found in run %d", b.name, i+1)
			return
		}
	}
	t.Errorf("bug %s was not found in %d runs", b.name, runs)
}
