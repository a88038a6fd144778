package undo

import (
	"crypto/rand"
	"fmt"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// TestUndoGivesWayToWrites: the disk has no room for the data in addition to the files that undo a flush of the same size. No write may be
// refused for that.
func TestUndoGivesWayToWrites(t *testing.T) {
	harness.Simulated(t, func(t *harness.T) {
		harness.SkipIfShort(t)
		p := t.NewNode("a", "--undo-disk-percent", "100")
		harness.SmallDisk(t, p, 64)
		p.Start().Ready()
		value := make([]byte, 128<<10)
		_, _ = rand.Read(value) // so that it cannot be compressed
		for range 6 {
			for i := range 100 {
				p.Must("SET", fmt.Sprint(i), string(value))
			}
			p.Must("FLUSHALL")
		}
		awaitEvents(t, p, "can no longer undo", "the disk is short of space")
	})
}
