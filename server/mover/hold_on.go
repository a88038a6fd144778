//go:build seededbug

package mover

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"
)

// holdAt lets the fault harness hold the Mover before a step. The nodes share the directory that REDRAFT_HOLD_MOVES names:
//
//  1. The harness creates a file with the name of the step.
//  2. The first Mover that comes to the step adds ".held" to the file's name, and writes a line to it: the ID of its process, its group,
//     the target and the slots of its attempt.
//  3. The Mover waits until the harness has removed the file. The rest of its node keeps running.
func (m *Mover) holdAt(ctx context.Context, step Step) {
	dir := os.Getenv("REDRAFT_HOLD_MOVES")
	held := filepath.Join(dir, string(step)+".held")
	if dir == "" || os.Rename(filepath.Join(dir, string(step)), held) != nil {
		return
	}
	f, err := os.OpenFile(held, os.O_WRONLY, 0)
	if err != nil {
		return // the harness has stopped waiting
	}
	defer func() { _ = f.Close() }()
	p := m.Progress()
	if _, err := fmt.Fprintf(f, "%d %d %d %s\n", os.Getpid(), m.c.Group, p.To, p.Slots.String()); err != nil {
		return
	}
	for opened, _ := f.Stat(); sleep(ctx, 200*time.Microsecond) == nil; {
		if current, err := os.Stat(held); err != nil || !os.SameFile(current, opened) {
			return
		}
	}
}
