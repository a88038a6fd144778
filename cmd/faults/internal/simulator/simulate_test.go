package simulator

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cluster/storage/storagetest"
	"github.com/redraftdb/redraft/fsm/redistest"
)

var (
	seedsFlag = flag.String("simulate.seeds", "3,13", "the `seeds` to play, such as 1-500,731")
	withFlag  = flag.String("simulate.with", "", "the `name` of a workload or a fault that each run must have, or zones")
	bugFlag   = flag.String("simulate.bug", "", "the `name` of a seeded bug that the nodes have")
	repeat    = flag.Int("simulate.repeat", 1, "how many `times` to play each seed")
	workers   = flag.Int("simulate.workers", runtime.NumCPU(), "how many `runs` to play side by side")
	keepFlag  = flag.String("simulate.keep", "", "`directory` for the files of failed runs; empty for one in the temporary directory")
	keepAll   = flag.Bool("simulate.all", false, "keep the files of every run, not only of those that fail")
	runDir    = flag.String("simulate.dir", "", "the `directory` of the one run that TestRun plays for a batch")
)

// longBatch is the number of distinct seeds at or above which a batch must reach every rare path.
const longBatch = 500

// TestSimulate plays a batch, and fails if a run has a violation. After Ctrl-C it reports the runs that have ended.
func TestSimulate(t *testing.T) {
	seeds, err := chooseSeeds(*seedsFlag, *withFlag, *repeat)
	if err != nil {
		t.Fatal(err)
	}
	interrupted, stop := signal.NotifyContext(t.Context(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	b := newBatch(t, *bugFlag, cmp.Or(*keepFlag, filepath.Join(os.TempDir(), "redraft-simulator")))
	var sum Summary
	began := time.Now()
	for o := range b.Play(slices.Repeat(seeds, *repeat)) {
		if interrupted.Err() != nil {
			t.Error("the batch was interrupted")
			break
		}
		sum.Add(o)
		fmt.Println(describe(o, *bugFlag))
	}
	if sum.Runs > 0 {
		fmt.Printf("\n%s\n%s\n", sum.Paths(), sum.Totals(time.Since(began)))
	}
	if len(sum.Failed) > 0 {
		t.Errorf("these seeds have failed: %v", slices.Compact(slices.Sorted(slices.Values(sum.Failed))))
	}
	isLong := len(seeds) >= longBatch && *withFlag == "" && interrupted.Err() == nil
	if unreached := sum.Unreached(); isLong && len(unreached) > 0 {
		t.Errorf("no run has reached these paths: %q", unreached)
	}
}

// describe returns the line of a run. If the run has failed, it adds where the evidence is, and how to repeat the run.
func describe(o Outcome, bug string) string {
	text := o.String()
	if o.Kept != "" {
		text += "\n    kept in " + o.Kept
	}
	if o.Failed() {
		text += fmt.Sprintf("\n    to try it again: make simulate SEEDS=%d REPEAT=50", o.Seed)
	}
	if o.Failed() && bug != "" {
		text += " BUG=" + bug
	}
	return text
}

// TestRun is the process of one run in a batch.
func TestRun(t *testing.T) {
	if *runDir == "" {
		t.Skip("skipped: a batch starts it")
	}
	seed, err := strconv.ParseUint(*seedsFlag, 10, 64)
	if err != nil {
		t.Fatal(err)
	}
	redistest.UseHugePages(1024)
	result, err := Run(t, NewPlan(seed), *runDir, *keepAll)
	if err := cmp.Or(err, WriteResult(*runDir, result)); err != nil {
		t.Fatal(err)
	}
}

// newBatch returns a batch whose processes are this program. The seeded bug and the directory for the evidence may be empty.
func newBatch(t *testing.T, bug, keep string) *Batch {
	if bug != "" && (!hasSeededBugs() || !slices.Contains(listedBugs(), bug)) {
		t.Fatalf("this build has no bug %q; with the tag seededbug, the bugs are %q", bug, listedBugs())
	}
	if keep != "" {
		if err := os.MkdirAll(keep, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	command := func(ctx context.Context, seed uint64, dir string) *exec.Cmd {
		cmd := exec.CommandContext(ctx, os.Args[0], "-test.run=^TestRun$", "-test.timeout=20m", fmt.Sprint("-simulate.seeds=", seed),
			"-simulate.dir="+dir, fmt.Sprint("-simulate.all=", *keepAll))
		if dir := flag.Lookup("test.gocoverdir").Value.String(); dir != "" {
			cmd.Args = append(cmd.Args, "-test.gocoverdir="+dir)
		}
		// One CPU is the cheapest. With more, goroutines also interleave in the middle of their work.
		processors := 1
		if seed%10 == 0 {
			processors = 2
		}
		// GOGC and GODEBUG make a run a sixth cheaper: it has fewer collections, and fewer page faults.
		cmd.Env = append(os.Environ(), "REDRAFT_SEEDED_BUG="+bug, fmt.Sprint("GOMAXPROCS=", processors), "GOGC=200", "GODEBUG=madvdontneed=0")
		return cmd
	}
	return &Batch{Command: command, Workers: max(1, *workers), Scratch: storagetest.MemoryDir(t), Keep: keep, KeepAll: *keepAll}
}

// maxSeeds is the size of the largest batch.
const maxSeeds = 1_000_000

// chooseSeeds returns the seeds of a list whose plans include a workload or a fault, or all seeds if with is empty. If with is "zones",
// it adds zoneSeeds to each seed instead, so that every plan has zones.
func chooseSeeds(list, with string, repeat int) ([]uint64, error) {
	seeds, err := parseSeeds(list)
	if err != nil {
		return nil, err
	}
	switch with {
	case "":
	case "zones":
		for i := range seeds {
			seeds[i] += zoneSeeds
		}
	default:
		seeds = slices.DeleteFunc(seeds, func(seed uint64) bool { return !NewPlan(seed).includes(with) })
	}
	if len(seeds) == 0 {
		return nil, fmt.Errorf("none of the seeds %s has a workload or a fault %q", list, with)
	}
	if most := maxSeeds / len(seeds); repeat < 1 || repeat > most {
		return nil, fmt.Errorf("these seeds can be repeated from 1 to %d times, not %d", most, repeat)
	}
	return seeds, nil
}

// parseSeeds reads a list such as "1-500,731".
func parseSeeds(text string) (seeds []uint64, err error) {
	for part := range strings.SplitSeq(text, ",") {
		from, to, isRange := strings.Cut(strings.TrimSpace(part), "-")
		if !isRange {
			to = from
		}
		first, errFirst := strconv.ParseUint(from, 10, 63)
		last, errLast := strconv.ParseUint(to, 10, 63)
		if errFirst != nil || errLast != nil || first > last || uint64(len(seeds))+last-first >= maxSeeds {
			return nil, fmt.Errorf("%q is not a list of up to %d seeds, such as 1-500,731", text, maxSeeds)
		}
		for seed := first; seed <= last; seed++ {
			seeds = append(seeds, seed)
		}
	}
	return seeds, nil
}
