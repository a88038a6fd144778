package mover

import (
	"context"
	"errors"
	"fmt"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/ownership"
	"github.com/redraftdb/redraft/fsm/slots"
)

// A group that has lost its majority cannot finish or begin an attempt. Once the map marks it as abandoned, Salvage makes the remaining
// attempts on that group's behalf, with group 0 as the target:
//
//  1. Every other group is fenced: it refuses all attempts that the abandoned group has begun or may still begin. If a group has taken
//     slots and the map does not record that yet, the map is updated first. Without this step such slots would have two owners.
//  2. The slots that the map still assigns to the abandoned group arrive in group 0, as in any attempt.
//  3. When the abandoned group has no slots left, it is dropped from the map, and the slots are balanced.
//
// Salvage may be interrupted, repeated, and called on several nodes at once. Fencing returns the number of the last
// attempt. Salvage then reads the map, and uses the next number. So if another call moves the slots first, group 0 rejects this call's
// attempt as outdated.
//
// Attempts with the abandoned group as their target need no step: the map refuses their Moved step, and their sources retake the slots.

// ErrNotAbandoned is returned by Salvage if the map does not list the group as abandoned.
var ErrNotAbandoned = errors.New("the cluster map has no abandoned group with this number")

// Salvaged is the result of Salvage.
type Salvaged struct {
	Slots slots.Set // slots that group 0 has taken
	Keys  uint64    // number of keys in those slots
	Left  slots.Set // slots that the abandoned group still has
}

// Salvage moves an abandoned group's slots to group 0, but only those in the set available. Their keys come from Config.Machine, which must
// not belong to a running group. The Mover must not be used for anything else.
func (m *Mover) Salvage(ctx context.Context, available slots.Set) (Salvaged, error) {
	return m.salvageTo(ctx, 0, available)
}

// Restore is like Salvage, for a Mover of clustermap.RestoreGroup. It moves the slots in set to a data group. Only one node may call it, and
// calls must not overlap.
func (m *Mover) Restore(ctx context.Context, set slots.Set, target int) error {
	_, err := m.salvageTo(ctx, target, set)
	return err
}

func (m *Mover) salvageTo(ctx context.Context, target int, available slots.Set) (result Salvaged, err error) {
	number, err := m.fenceAll(ctx)
	if err != nil {
		return result, err
	}
	g, err := m.abandoned(ctx)
	if err != nil {
		return result, err
	}
	result.Slots = g.Slots.Intersect(available)
	result.Left = g.Slots.Minus(available)
	if !result.Slots.IsEmpty() {
		result.Keys, err = m.sendSalvaged(ctx, fsm.Attempt{From: g.Number, To: target, Number: number + 1, Slots: result.Slots})
	}
	if err == nil && result.Left.IsEmpty() {
		err = m.dropSalvaged(ctx)
	}
	if err != nil {
		return result, err
	}
	return result, m.catchUp(ctx, 0)
}

// dropSalvaged removes the group from the map, and asks the planner to move the slots out of group 0 again. Restored slots are
// already where they belong.
func (m *Mover) dropSalvaged(ctx context.Context) error {
	balance := m.c.Map().Mode == clustermap.Spread && !m.c.Map().IsRestoring()
	change := clustermap.Do(clustermap.Step{DropUnsealed: &m.c.Group}, clustermap.Step{SetBalancing: &balance})
	_, err := m.propose(ctx, Moved, 0, fsm.ChangeMap(change))
	if _, lookupErr := m.abandoned(ctx); errors.Is(lookupErr, ErrNotAbandoned) { // the change fails if it is applied twice
		return nil
	}
	return err
}

// abandoned returns the Mover's group as the newest map describes it, or ErrNotAbandoned.
func (m *Mover) abandoned(ctx context.Context) (*clustermap.Group, error) {
	if err := m.catchUp(ctx, 0); err != nil {
		return nil, err
	}
	if cm := m.c.Map(); cm.IsAbandoned(m.c.Group) && cm.Group(m.c.Group) != nil {
		return cm.Group(m.c.Group), nil
	}
	return nil, ErrNotAbandoned
}

// fenceAll fences all groups that are not abandoned. It returns the number of the abandoned group's last attempt that any of them knows
// about.
func (m *Mover) fenceAll(ctx context.Context) (number uint64, err error) {
	if _, err := m.abandoned(ctx); err != nil {
		return 0, err
	}
	cm := m.c.Map()
	for _, g := range cm.Groups {
		if cm.IsAbandoned(g.Number) || g.Founder != 0 { // a group that is still being created has never been a target
			continue
		}
		last, err := m.fence(ctx, g.Number)
		if err != nil && !errors.Is(err, clustermap.ErrNoGroup) {
			return 0, fmt.Errorf("all other groups have to answer, or be abandoned too: %w", err)
		}
		number = max(number, last)
	}
	return number, nil
}

// fence fences a group, and returns the number of the abandoned group's last attempt that the fenced group knows about.
func (m *Mover) fence(ctx context.Context, group int) (uint64, error) {
	for {
		g, err := m.abandoned(ctx)
		if err != nil {
			return 0, err
		}
		replies, err := m.propose(ctx, CancelArrival, group, fsm.Fence(g.Number, group, g.LastAttempt))
		if err != nil {
			return 0, err
		}
		arrival := fsm.ParseFenced(replies[0])
		switch {
		case arrival.Outcome == ownership.Invalid:
			return 0, unexpected(CancelArrival, group, replies[0])
		case arrival.Outcome != ownership.Taken || arrival.Number <= g.LastAttempt:
			return arrival.Number, nil
		}
		arrival.From, arrival.To = g.Number, group
		if err := m.recordMoved(ctx, arrival.Attempt, arrival.Index); err != nil {
			return 0, err
		}
	}
}

// sendSalvaged carries out the attempt a without any steps in the source, and returns the number of keys moved.
func (m *Mover) sendSalvaged(ctx context.Context, a fsm.Attempt) (keys uint64, err error) {
	sender, receipt, err := m.c.Machine.SendSalvaged(a)
	if err != nil {
		return 0, err
	}
	defer sender.Close()
	for step, item := Arrive, fsm.Arrive(a); item != nil; step = Copy {
		err = m.expectOK(ctx, step, a.To, item)
		if err == nil {
			item, err = sender.Next(m.pageSize())
		}
		if err != nil {
			_, _ = m.propose(ctx, CancelArrival, a.To, fsm.CancelArrival(a)) // if this fails, the next fence cancels the arrival
			return 0, err
		}
	}
	receipt.Items = sender.Receipt().Items
	receipt.Digest = sender.Receipt().Digest
	replies, err := m.propose(ctx, Take, a.To, fsm.Take(a, receipt))
	if err != nil {
		return 0, err
	}
	answer, index := ownership.ParseStatus(replies[0])
	if answer != ownership.Taken {
		return 0, unexpected(Take, a.To, replies[0])
	}
	return receipt.Keys, m.recordMoved(ctx, a, index)
}
