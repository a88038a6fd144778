package controller

import (
	"context"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/server/mover"
)

// RestoreTargets returns the numbers of the data groups that can take restored slots now, in ascending order.
func (c *Controller) RestoreTargets() (numbers []int) {
	m := c.Map()
	for i := range m.Groups {
		if number := m.Groups[i].Number; number != 0 && c.canTake(m, number) {
			numbers = append(numbers, number)
		}
	}
	return numbers
}

// Restore runs mover.Mover.Restore, taking the keys from machine.
func (c *Controller) Restore(ctx context.Context, machine *fsm.Machine, set slots.Set, target int) error {
	config := c.moverConfig(clustermap.RestoreGroup, machine)
	config.Leads = func() bool { return true }
	return mover.New(config).Restore(ctx, set, target)
}
