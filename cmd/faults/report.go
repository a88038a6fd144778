package faults

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/redraftdb/redraft/cmd/faults/internal/clones"
)

// Keep writes the evidence of a run to a directory below dir, and returns its name: the violations, the history, the faults in
// order, the same with the log lines of all nodes and the stacks of their goroutines, the data directories, and a picture of each
// key whose history is wrong. It ends the nodes.
func (r *Run) Keep(dir, command string) (string, error) {
	dir = filepath.Join(dir, fmt.Sprintf("%d-%s", r.Seed, r.Name()))
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return dir, err
	}
	failed := r.once.feed.save(dir)
	write := func(name, text string) {
		failed = errors.Join(failed, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
	}
	write("violations.txt", strings.Join(r.violations, "\n")+"\n")
	write("repeat.sh", command+"\n")
	logs := map[string]string{}
	for _, n := range r.cluster.nodes {
		n.Dump()
		logs[n.ID] = n.Log
		if _, err := os.Stat(clones.Log(n)); err == nil {
			logs[n.ID+"'"] = clones.Log(n)
		}
		failed = errors.Join(failed, n.Save(dir))
	}
	if r.history == nil {
		return dir, failed
	}
	notes := r.injector.notes
	if r.operator != nil {
		notes = slices.Concat(notes, r.operator.notes)
	}
	faults, err := timeline(r.history.Began, notes, nil)
	write("faults.txt", faults)
	failed = errors.Join(failed, err)
	everything, err := timeline(r.history.Began, notes, logs)
	write("timeline.txt", everything)
	failed = errors.Join(failed, err, r.history.Save(filepath.Join(dir, "history.jsonl")), r.history.Draw(dir, r.Kind.clocks))
	return dir, failed
}
