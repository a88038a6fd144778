package simulator

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cluster/storage/storagetest"
	"github.com/redraftdb/redraft/fsm/redistest"
)

var (
	seedsFlag = flag.String("simulate.seeds", "3,13", "the `seeds` to play, such as 1-500,731")
	repeat    = flag.Int("simulate.repeat", 1, "how many `times` to play each seed")
	workers   = flag.Int("simulate.workers", runtime.NumCPU(), "how many `runs` to play side by side")
	keepFlag  = flag.String("simulate.keep", "", "`directory` for the files of failed runs; empty for one in the temporary directory")
	keepAll   = flag.Bool("simulate.all", false, "keep the files of every run, not only of those that fail")
	runDir    = flag.String("simulate.dir", "", "the `directory` of the one run that TestRun plays for a batch")
)

// longBatch is the number of different seeds from which on a batch has to reach every rare path.
const longBatch = 500

// TestSimulate plays a batch, and fails if a run has a violation.
func TestSimulate(t *testing.T) {
	seeds, err := parseSeeds(*seedsFlag)
	if err != nil {
		t.Fatal(err)
	}
	b := newBatch(t)
	b.Keep, b.KeepAll = cmp.Or(*keepFlag, filepath.Join(os.TempDir(), "redraft-simulator")), *keepAll
	var sum Summary
	began := time.Now()
	for o := range b.Play(slices.Repeat(seeds, *repeat)) {
		sum.Add(o)
		fmt.Println(o)
		if o.Kept != "" {
			fmt.Printf("    kept in %s; to try it again: make simulate SEEDS=%d REPEAT=50\n", o.Kept, o.Seed)
		}
	}
	fmt.Printf("\n%s\n%s\n", sum.Paths(), sum.Totals(time.Since(began)))
	if len(sum.Failed) > 0 {
		t.Errorf("these seeds have failed: %v", slices.Sorted(slices.Values(sum.Failed)))
	}
	if unreached := sum.Unreached(); len(seeds) >= longBatch && len(unreached) > 0 {
		t.Errorf("no run has reached these paths: %q", unreached)
	}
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

// newBatch returns a batch whose processes are this program, with more variables.
func newBatch(t *testing.T, env ...string) *Batch {
	command := func(ctx context.Context, seed uint64, dir string) *exec.Cmd {
		cmd := exec.CommandContext(ctx, os.Args[0], "-test.run=^TestRun$", "-test.timeout=20m", fmt.Sprint("-simulate.seeds=", seed),
			"-simulate.dir="+dir, fmt.Sprint("-simulate.all=", *keepAll))
		if dir := flag.Lookup("test.gocoverdir").Value.String(); dir != "" {
			cmd.Args = append(cmd.Args, "-test.gocoverdir="+dir)
		}
		// One processor is the cheapest. With more, goroutines also meet in the middle of what they do.
		processors := 1
		if seed%10 == 0 {
			processors = 2
		}
		// GOGC and GODEBUG make a run a sixth cheaper: it has fewer collections, and fewer page faults.
		cmd.Env = slices.Concat(os.Environ(), env, []string{fmt.Sprint("GOMAXPROCS=", processors), "GOGC=200", "GODEBUG=madvdontneed=0"})
		return cmd
	}
	return &Batch{Command: command, Workers: max(1, *workers), Scratch: storagetest.MemoryDir(t)}
}

// maxSeeds is the size of the largest batch.
const maxSeeds = 1_000_000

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
