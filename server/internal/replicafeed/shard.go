package replicafeed

import (
	"context"
	"errors"
	"io"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/server/internal/core"
)

var errShardChanges = errors.New("slots are moving, or have got another master; try again, or use `redraft backup`")

// exportShard freezes the data groups of which this node is the master, and calls consume with a function that writes their keys to an RDB
// file. root is the export of group 0. redis-cli --cluster backup fetches such a file from each master.
//
// It fails while slots are moving: their keys could end up in the files of two masters, or in no file.
func (f *Feed) exportShard(ctx context.Context, root *fsm.Export, consume func(write func(io.Writer) error) error) error {
	m := f.node.ClusterMap()
	var led []*clustermap.Group
	for i := range m.Groups {
		if g := &m.Groups[i]; !g.Slots.IsEmpty() && (g.Status.Leader == f.node.ID || f.node.Cluster().Leads(g.Number)) {
			led = append(led, g)
		}
	}
	home := m.HomeGroup(f.node.ID)
	isMaster := len(led) > 0 || (home != nil && home.Slots.IsEmpty())
	if !isMaster || !m.Moving().IsEmpty() {
		return errShardChanges
	}
	var frozen []*fsm.Export
	if len(led) > 0 && led[0].Number == core.RootGroup {
		frozen = append(frozen, root)
		led = led[1:]
	}
	return f.freeze(ctx, led, frozen, func(all []*fsm.Export) error {
		return consume(func(w io.Writer) error { return root.WriteShard(w, all) })
	})
}

// freeze adds an export of each data group in pending to frozen, calls consume with the result, and then releases the exports that it
// added. Each export has all writes that were acknowledged before the call.
func (f *Feed) freeze(ctx context.Context, pending []*clustermap.Group, frozen []*fsm.Export, consume func([]*fsm.Export) error) error {
	if len(pending) == 0 {
		return consume(frozen)
	}
	c := f.node.Cluster()
	g := f.groups.Hosted(pending[0].Number)
	if g == nil {
		return errShardChanges
	}
	readCtx, cancel := context.WithTimeout(ctx, f.node.Settings.RequestTimeout())
	defer cancel()
	if err := c.WaitLinearizable(readCtx, g.Number, false); err != nil {
		return err
	}
	return c.BetweenSnapshots(ctx, g.Number, func(func(io.Writer) io.Writer) error {
		e, err := g.Machine.Export()
		if err != nil {
			return err
		}
		defer e.Release()
		if g.Machine.Ownership().Owned != pending[0].Slots {
			return errShardChanges
		}
		return f.freeze(ctx, pending[1:], append(frozen, e), consume)
	})
}
