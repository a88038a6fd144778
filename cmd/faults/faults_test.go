package faults

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"
)

// The flags of the tests. The seed and the number identify a run. They determine its kind, the size of the cluster, and the
// random choices of the injector and the clients.
var (
	runs     = flag.Int("faults.runs", 0, "how many `runs` to play; 0 skips TestFaults")
	from     = flag.Int("faults.from", 0, "`number` of the first run, to continue a series or to repeat one of its runs")
	seedFlag = flag.Uint64("faults.seed", 0, "`seed` of the series; 0 for a random one")
	lasts    = flag.Duration("faults.for", 5*time.Second, "how `long` the clients of a run send commands")
	kinds    = flag.String("faults.kinds", "", "the `kinds` of runs to alternate, separated by commas; empty for all")
	spread   = flag.Bool("faults.spread", false, "alternate the kinds of runs with a spread cluster, unless faults.kinds names some")
	program  = flag.String("faults.program", "", "`path` of a program to test instead of a new build; without the tag seededbug no mover is held")
	oldBin   = flag.String("faults.old", "", "`path` of an older program that some nodes of each run have")
	keepAll  = flag.Bool("faults.all", false, "keep the files of every run, not only of those that fail")
	keep     = flag.String("faults.keep", "", "`directory` for the files of failed runs; empty for a new one")
)

// binaries is the directory of the programs that build has built.
var binaries string

func TestMain(m *testing.M) {
	dir, err := os.MkdirTemp("", "redraft-test-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	binaries = dir
	status := m.Run()
	_ = os.RemoveAll(dir)
	os.Exit(status)
}

// TestFaults plays runs, and fails if one of them has a violation. It keeps the files of a failed run, and prints the command
// that repeats it.
func TestFaults(t *testing.T) {
	if *runs == 0 {
		t.Skip("skipped: make faults and make nightly run it")
	}
	seed := *seedFlag
	if seed == 0 {
		seed = rand.Uint64N(1 << 32)
	}
	chosen := chosenKinds(t)
	var good, bad, void int
	stepped := map[string]int{}
	for i := *from; i < *from+*runs; i++ {
		r := NewRun(chosen, seed, i, *lasts)
		r.oldBin = *oldBin
		r.Bin = *program
		if r.Bin == "" {
			r.Bin = build(t, r.Kind)
		}
		passed := t.Run(r.Name(), func(t *testing.T) { play(t, r) })
		t.Logf("%s: %s", r.Name(), r.Verdict())
		for name, count := range r.Steps() {
			stepped[name] += count
		}
		switch {
		case !passed:
			bad++
		case r.Inconclusive() != "":
			void++
		default:
			good++
		}
	}
	t.Logf("seed %d, runs %d to %d of %v: %d passed, %d failed, %d were inconclusive",
		seed, *from, *from+*runs-1, *lasts, good, bad, void)
	if void == *runs && void >= 5 { // a few may be inconclusive on a busy machine
		t.Error("all runs were inconclusive")
	}
	if len(stepped) > 0 {
		t.Logf("faults at the steps of moves: %s", StepReport(stepped))
	}
}

// chosenKinds returns the kinds of runs that the flag faults.kinds names.
func chosenKinds(t *testing.T) []Kind {
	t.Helper()
	var chosen []Kind
	switch {
	case *kinds == "" && *spread:
		return SpreadKinds()
	case *kinds == "":
		return Kinds()
	}
	for name := range strings.SplitSeq(*kinds, ",") {
		chosen = append(chosen, kindNamed(t, name))
	}
	return chosen
}

func kindNamed(t *testing.T, name string) Kind {
	t.Helper()
	all := slices.Concat(Kinds(), SpreadKinds())
	i := slices.IndexFunc(all, func(k Kind) bool { return k.Name == name })
	if i < 0 {
		t.Fatalf("there is no kind of runs with the name %q", name)
	}
	return all[i]
}

// play plays a run, and fails the test if it has a violation.
func play(t *testing.T, r *Run) {
	t.Helper()
	leaks := goleak.IgnoreCurrent()
	defer goleak.VerifyNone(t, leaks)
	defer func() {
		if err := r.Close(); err != nil {
			t.Error(err)
		}
	}()
	err := r.Play()
	if errors.Is(err, os.ErrPermission) && os.Getenv("REDRAFT_CI") != "1" {
		t.Skipf("skipped, this needs root: %v", err)
	}
	if errors.Is(err, errors.ErrUnsupported) {
		t.Skipf("skipped: %v", err)
	}
	if err != nil {
		t.Error(err)
	}
	failed := len(r.Violations()) > 0 || err != nil
	if !failed && !*keepAll {
		return
	}
	command := fmt.Sprintf("go test ./cmd/faults -run TestFaults$ -v -timeout 0 -faults.runs 1 -faults.seed %d -faults.from %d -faults.for %v "+
		"-faults.kinds %q", r.Seed, r.Number, r.Duration, *kinds)
	if *spread {
		command += " -faults.spread"
	}
	if r.oldBin != "" {
		command += fmt.Sprintf(" -faults.old %q", r.oldBin)
	}
	dir := *keep
	if dir == "" {
		dir = filepath.Join(os.TempDir(), "redraft-faults")
	}
	dir, err = r.Keep(dir, command)
	if err != nil {
		t.Errorf("the files of the run cannot be kept: %v", err)
	}
	if !failed {
		t.Logf("kept in %s", dir)
		return
	}
	some := r.Violations()[:min(len(r.Violations()), 20)]
	t.Errorf("%s\nkept in %s; to repeat it:\n%s", strings.Join(some, "\n"), dir, command)
}

// build builds the program for a kind of run, unless it was built before. It uses the race detector if this test does.
func build(t *testing.T, kind Kind) string {
	t.Helper()
	bin := filepath.Join(binaries, fmt.Sprintf("redraft-%t", kind.spread))
	if _, err := os.Stat(bin); err == nil {
		return bin
	}
	args := []string{"build", "-o", bin}
	if kind.spread {
		args = append(args, "-tags", "seededbug")
	}
	cgo := "CGO_ENABLED=0" // as make build does
	if info, ok := debug.ReadBuildInfo(); ok && slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"}) {
		args = append(args, "-race")
		cgo = "CGO_ENABLED=1"
	}
	cmd := exec.Command("go", append(args, "-ldflags", "-w -X main.version=test", "../redraft")...)
	cmd.Env = append(os.Environ(), cgo)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return bin
}
