package scenario

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/history"
	"github.com/redraftdb/redraft/cmd/faults/internal/testbed"
)

// Save writes the evidence of a run to a directory. heading is the text at the top of timeline.txt, and logs maps each node's name to the
// path of its log. The clients must have stopped.
//
//	violations.txt  what went wrong
//	faults.txt      what the run has done to the cluster
//	timeline.txt    the same, with all commands, replies and lines of the logs
//	history.jsonl   the commands, in machine-readable form
//	KEY.html        a picture of each key whose history is wrong
func (r *Run) Save(dir, heading string, logs map[string]string) (failed error) {
	write := func(name, text string) {
		failed = errors.Join(failed, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
	}
	violations := strings.Join(r.Violations, "\n") + "\n"
	write("violations.txt", violations)

	faults := r.Cluster.Journal.Lines()
	lines := slices.Clone(faults)
	for name, path := range logs {
		logged, err := testbed.ReadLog(name, path)
		lines = append(lines, logged...)
		failed = errors.Join(failed, err)
	}
	began := earliest(lines)
	if h := r.Load.History; h != nil {
		began = h.Began // so that the times in the violations match those in the timeline
		lines = slices.Concat(lines, commandLines(h), r.Load.Traffic())
		failed = errors.Join(failed, h.Save(filepath.Join(dir, "history.jsonl")), h.Draw(dir, r.Load.ClocksSet))
	}
	write("faults.txt", testbed.Timeline(began, faults))
	write("timeline.txt", heading+"\n\n"+violations+"\n"+testbed.Timeline(began, lines))
	return failed
}

func earliest(lines []testbed.Line) time.Time {
	if len(lines) == 0 {
		return time.Time{}
	}
	return slices.MinFunc(lines, func(a, b testbed.Line) int { return a.At.Compare(b.At) }).At
}

// commandLines returns a line for each command, at the time of its call.
func commandLines(h *history.History) (lines []testbed.Line) {
	for e := range h.Events() {
		result := fmt.Sprintf("%.200s at %.4f", e.Answer, e.Returned.Seconds())
		if e.Outcome == history.Unknown {
			result = "unknown: " + e.Answer
		}
		what := fmt.Sprintf("%s conn %d %s: %.200s -> %s", e.Node, e.Conn, e.Level, strings.Join(e.Words, " "), result)
		lines = append(lines, testbed.Line{At: h.Began.Add(e.Called), Who: fmt.Sprint("c", e.Client), What: what})
	}
	return lines
}
