package simulator

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Summary adds up the outcomes of a batch.
type Summary struct {
	Runs   int
	Failed []uint64 // seeds

	acknowledged, faults int
	simulated, cpu       time.Duration
	paths, pathRuns      map[string]int // how often each path was reached, and in how many runs
}

// Add adds the outcome of a run.
func (s *Summary) Add(o Outcome) {
	if s.paths == nil {
		s.paths = map[string]int{}
		s.pathRuns = map[string]int{}
	}
	s.Runs++
	if o.Failed() {
		s.Failed = append(s.Failed, o.Seed)
	}
	s.acknowledged += o.Acknowledged
	s.faults += o.Faults
	s.simulated += o.Simulated
	s.cpu += o.CPU
	for name, count := range o.Paths {
		s.paths[name] += count
		s.pathRuns[name]++
	}
}

// Unreached returns the rare paths that no run has reached.
func (s *Summary) Unreached() []string {
	return slices.DeleteFunc(pathNames(), func(name string) bool { return s.paths[name] > 0 })
}

// Paths returns a line for each rare path that was reached.
func (s *Summary) Paths() string {
	var b strings.Builder
	for _, name := range pathNames() {
		if s.paths[name] == 0 {
			continue
		}
		fmt.Fprintf(&b, "%-36s %8d times in %5d runs\n", name, s.paths[name], s.pathRuns[name])
	}
	return b.String()
}

// Totals returns a one-line summary of the batch. took is how long the batch ran.
func (s *Summary) Totals(took time.Duration) string {
	runs := float64(s.Runs)
	return fmt.Sprintf("%d runs, %d failed, in %v: %.0f runs an hour. On average %.0f acknowledged operations, %.1f faults, "+
		"%.0f simulated seconds, %.1f s of CPU", s.Runs, len(s.Failed), took.Round(time.Second), runs/took.Hours(),
		float64(s.acknowledged)/runs, float64(s.faults)/runs, s.simulated.Seconds()/runs, s.cpu.Seconds()/runs)
}
