package simulator

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"
)

// Batch plays runs in parallel, each in a process of its own.
type Batch struct {
	// Command returns the command for a process that plays a seed with its files in dir. That process must call WriteResult.
	Command func(ctx context.Context, seed uint64, dir string) *exec.Cmd
	Workers int
	Scratch string // a directory for the files of the runs, preferably in memory
	Keep    string // a directory for the files of failed runs; empty to keep nothing
	KeepAll bool   // also keep the files of successful runs
}

// Outcome is the Result of a run in a batch.
type Outcome struct {
	Result
	CPU  time.Duration
	Kept string // the directory with the evidence; empty if there is none
}

// String describes the run in one line.
func (o Outcome) String() string {
	verdict := "ok"
	if o.Failed() {
		first, _, _ := strings.Cut(slices.Concat(o.Violations, o.Errors)[0], "\n")
		verdict = fmt.Sprintf("FAILED: %.300s", first)
	}
	if len(o.Violations) > 0 && len(o.Errors) > 0 {
		verdict += fmt.Sprintf("; and then: %.300s", o.Errors[0])
	}
	return fmt.Sprintf("seed %d (%s): %d faults, %d acknowledged, %.0f s in %.1f s of CPU; %s",
		o.Seed, NewPlan(o.Seed).Shape(), o.Faults, o.Acknowledged, o.Simulated.Seconds(), o.CPU.Seconds(), verdict)
}

const resultFile = "result.json"

// WriteResult passes the result of a run on to its batch.
func WriteResult(dir string, r Result) error {
	text, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, resultFile), text, 0o644)
}

// Play plays seeds, and yields their outcomes in the order in which the runs finish. If the caller stops early, the other runs are killed.
func (b *Batch) Play(seeds []uint64) iter.Seq[Outcome] {
	return func(yield func(Outcome) bool) {
		ctx, cancel := context.WithCancel(context.Background())
		queue := make(chan uint64, len(seeds))
		outcomes := make(chan Outcome, len(seeds))
		for _, seed := range seeds {
			queue <- seed
		}
		close(queue)
		var workers sync.WaitGroup
		defer workers.Wait()
		defer cancel()
		for range b.Workers {
			workers.Go(func() {
				for seed := range queue {
					if ctx.Err() == nil {
						outcomes <- b.play(ctx, seed)
					}
				}
			})
		}
		for range seeds {
			if !yield(<-outcomes) {
				return
			}
		}
	}
}

// play plays one seed.
func (b *Batch) play(ctx context.Context, seed uint64) (o Outcome) {
	o.Seed = seed
	fail := func(err error) {
		if err != nil {
			o.Errors = append(o.Errors, err.Error())
		}
	}
	dir, err := os.MkdirTemp(b.Scratch, fmt.Sprint(seed, "-"))
	if err != nil {
		fail(err)
		return o
	}
	defer func() { fail(os.RemoveAll(dir)) }()
	fail(o.run(b.Command(ctx, seed, dir), dir))
	worthKeeping := o.Failed() || b.KeepAll
	if b.Keep != "" && ctx.Err() == nil && worthKeeping {
		kept := filepath.Join(b.Keep, filepath.Base(dir))
		err := keep(dir, kept)
		fail(err)
		if err == nil {
			o.Kept = kept
		}
	}
	return o
}

// run executes the process that plays the seed, and reads its result. A panic is a violation.
func (o *Outcome) run(cmd *exec.Cmd, dir string) error {
	output, err := cmd.CombinedOutput()
	if cmd.ProcessState != nil {
		o.CPU = cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	}
	if err != nil {
		saveErr := os.WriteFile(filepath.Join(dir, "output.txt"), append([]byte(NewPlan(o.Seed).String()+"\n\n"), output...), 0o644)
		if line := findPanic(string(output)); line != "" {
			o.Violations = append(o.Violations, "the process has crashed, see output.txt: "+line)
			return saveErr
		}
		return errors.Join(fmt.Errorf("the process has failed (%w), see output.txt: %.200s", err, output), saveErr)
	}
	text, err := os.ReadFile(filepath.Join(dir, resultFile))
	if err != nil {
		return err
	}
	return json.Unmarshal(text, &o.Result)
}

// findPanic returns the line of a process's output that says why it has crashed, or an empty string.
func findPanic(output string) string {
	for line := range strings.Lines(output) {
		if strings.HasPrefix(line, "panic:") || strings.HasPrefix(line, "fatal error:") {
			return strings.TrimSpace(line)
		}
	}
	return ""
}

// keep copies the files of a run.
func keep(from, to string) error {
	if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
		return err
	}
	return os.CopyFS(to, os.DirFS(from))
}
