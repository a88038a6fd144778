package faults

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/redraftdb/redraft/cmd/faults/internal/inject"
)

// holdVariable is the environment variable that names a directory. A file in that directory makes a mover, which moves slots between
// groups, wait before a step; see fileHolds.
const holdVariable = "REDRAFT_HOLD_MOVES"

// heldSuffix is appended to the name of a step to form the name of the file that a held mover writes.
const heldSuffix = ".held"

// fileHolds implements inject.Holds for programs that were built with the tag seededbug. server/mover/hold_on.go describes the protocol.
type fileHolds struct{ cluster *cluster }

func (c *cluster) holdFile(name string) string { return filepath.Join(c.root, "hold", name) }

func (f fileHolds) Arm(step string) error { return os.WriteFile(f.cluster.holdFile(step), nil, 0o600) }

func (f fileHolds) Held(step string) *inject.HeldMover {
	line, _ := os.ReadFile(f.cluster.holdFile(step + heldSuffix))
	if !strings.HasSuffix(string(line), "\n") {
		return nil
	}
	h := new(inject.HeldMover)
	pid := 0
	_, _ = fmt.Sscan(string(line), &pid, &h.Group, &h.To, &h.Slots) // Slots stays empty if the mover has no attempt in progress
	for _, p := range f.cluster.processes {
		if p.PID() == pid {
			h.Node = f.cluster.Node(p.ID)
			return h
		}
	}
	return nil
}

func (f fileHolds) Release(step string) (failed error) {
	for _, name := range []string{step, step + heldSuffix} {
		if err := os.Remove(f.cluster.holdFile(name)); !errors.Is(err, os.ErrNotExist) {
			failed = errors.Join(failed, err)
		}
	}
	return failed
}

// StepReport returns a line with the number of faults at each step of a move. counts holds the results of Run.Steps, summed over several
// runs.
func StepReport(counts map[string]int) string {
	var parts []string
	for _, name := range inject.StepNames() {
		parts = append(parts, fmt.Sprintf("%s %d", name, counts[name]))
	}
	return strings.Join(parts, ", ")
}
