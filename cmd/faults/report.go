package faults

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/redraftdb/redraft/cmd/faults/internal/inject"
)

// A run that does less than this proves nothing. The minimum rate is lower for a sharded run, because every client soon has to wait if any
// one group has no leader.
const (
	minRate       = 300 // replies per second to the clients of workload.Registers
	minSpreadRate = 100
	minMoves      = 5 // moves of the slots that clients use
	minSearches   = 20
	minTokens     = 20
)

// hasBegun reports whether the clients were started.
func (r *Run) hasBegun() bool { return r.scenario != nil && r.scenario.Load.History != nil }

func (r *Run) rate() float64 { return float64(r.registers.Answered()) / r.scenario.Took.Seconds() }

// Violations returns what went wrong, one per line: a wrong answer to a client, or a mistake of a node.
func (r *Run) Violations() []string {
	if r.scenario == nil {
		return nil
	}
	return r.scenario.Violations
}

// Inconclusive returns why a run without violations proves nothing, or an empty string if it counts.
func (r *Run) Inconclusive() string {
	if !r.hasBegun() {
		return "it did not begin"
	}
	load := r.scenario.Load
	tally := r.scenario.Injector.Tally
	switch {
	case r.Kind.rolling && tally.Replaced < inject.MinReplacements:
		return fmt.Sprintf("less than %d replacements", inject.MinReplacements)
	case r.Kind.lateSnapshot && tally.LateSnapshots == 0:
		return "no snapshot was late"
	case !r.Kind.spread && r.rate() < minRate:
		return fmt.Sprintf("less than %d op/s", minRate)
	case r.Kind.spread && (r.rate() < minSpreadRate || r.moves.Moved() < minMoves):
		return fmt.Sprintf("less than %d op/s or %d moves", minSpreadRate, minMoves)
	case load.Has(&r.searches) && r.searches.Answered() < minSearches:
		return fmt.Sprintf("less than %d searches", minSearches)
	case load.Has(&r.tokens) && r.tokens.Writes() < minTokens:
		return fmt.Sprintf("less than %d tokens", minTokens)
	}
	return ""
}

// Steps returns the number of faults at each step of a move.
func (r *Run) Steps() map[string]int {
	if r.scenario == nil {
		return nil
	}
	return r.scenario.Injector.Tally.Steps
}

// Verdict returns a summary of the run in one line.
func (r *Run) Verdict() string {
	if !r.hasBegun() {
		return "left out"
	}
	verdict := "ok"
	if violations := r.Violations(); len(violations) > 0 {
		verdict = fmt.Sprintf("%d violations, the first: %.200s", len(violations), violations[0])
	} else if reason := r.Inconclusive(); reason != "" {
		verdict = "does not count: " + reason
	}
	if r.cluster.noTCP != nil {
		verdict += "; by proxies, not by TCP: " + r.cluster.noTCP.Error()
	}
	if r.cluster.redis == nil {
		verdict += "; the feed is skipped, redis-server is not installed"
	}
	if r.oldBin != "" {
		verdict = fmt.Sprintf("old at the end: %v; %s", r.cluster.oldNodes(), verdict)
	}
	if r.Kind.spread {
		verdict = fmt.Sprintf("faults at the steps %v; %s", slices.Sorted(maps.Keys(r.Steps())), verdict)
	}
	return fmt.Sprintf("%d faults, %.0f op/s, %s; %s", r.scenario.Injector.Tally.Faults, r.rate(), r.scenario.Work(), verdict)
}

// Keep stops the nodes, writes the evidence of a run to a directory below dir, and returns that directory's path. The evidence is the
// violations, the history, the timeline of faults (alone, and merged with the nodes' logs and goroutine stacks), the data directories, and
// a picture of each key whose history is wrong.
func (r *Run) Keep(dir, command string) (string, error) {
	dir = filepath.Join(dir, fmt.Sprintf("%d-%s", r.Seed, r.Name()))
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return dir, err
	}
	failed := errors.Join(r.cluster.saveRedis(dir), os.WriteFile(filepath.Join(dir, "repeat.sh"), []byte(command+"\n"), 0o644))
	logs := map[string]string{}
	for _, p := range r.cluster.processes {
		p.Dump()
		logs[p.ID] = p.Log
		failed = errors.Join(failed, p.Save(dir))
	}
	if r.scenario == nil {
		return dir, failed
	}
	return dir, errors.Join(failed, r.scenario.Save(dir, command, logs))
}
