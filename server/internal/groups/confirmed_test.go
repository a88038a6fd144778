package groups

import (
	"context"
	"errors"
	"testing"

	"github.com/redraftdb/redraft/server/internal/core"
)

// confirming is a cluster whose WaitLinearizable calls a function.
type confirming struct {
	core.Cluster
	during func() error
}

func (c *confirming) WaitLinearizable(context.Context, int, bool) error { return c.during() }

// TestConfirmation: a read relies only on a confirmation that began after it arrived, and has succeeded.
func TestConfirmation(t *testing.T) {
	t.Parallel()
	node, cluster := new(core.Node), &confirming{during: func() error { return errors.New("no leader") }}
	node.Attach(cluster)
	g := &Copy{node: node, set: &Set{node: node}}
	g.Reads.copy = g
	before, during := g.set.Now(), Moment(0)
	if g.Reads.Confirm(t.Context(), false) == nil || g.Reads.ConfirmedAfter(before, false) {
		t.Error("a confirmation that has failed counts")
	}
	cluster.during = func() error { during = g.set.Now(); return nil }
	if g.Reads.Confirm(t.Context(), false) != nil || !g.Reads.ConfirmedAfter(before, false) {
		t.Error("a read that had arrived is not confirmed")
	}
	if g.Reads.ConfirmedAfter(during, false) || g.Reads.ConfirmedAfter(g.set.Now(), false) {
		t.Error("a read that has arrived later is confirmed")
	}
	if g.Reads.ConfirmedAfter(before, true) {
		t.Error("a lease confirms a strict read")
	}
}
