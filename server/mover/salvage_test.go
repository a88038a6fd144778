package mover

import (
	"context"
	"errors"
	"log/slog"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/ownership"
	"github.com/redraftdb/redraft/fsm/slots"
)

// worldBeforeLoss returns a world in which group 1 has the keys a and b, and a is to move to group 2.
func worldBeforeLoss(t *testing.T) *world {
	w := newWorld(t)
	for _, group := range []int{1, 2} {
		w.change(clustermap.Step{Report: &clustermap.Report{Group: group}})
	}
	w.want("+OK", "SET", "a", "1")
	w.want("+OK", "SET", "b", "2")
	w.start(0, nil)
	w.plan(slotsOf("a", "b"), 1)
	w.awaitRest()
	w.plan(slotsOf("a"), 2)
	return w
}

// salvage salvages a group from its machine. It is interrupted before the step last, unless that is empty.
func (w *world) salvage(group int, available slots.Set, last Step) (Salvaged, error) {
	stopped := false
	return New(Config{Group: group, Machine: w.logs[group].Machine, Log: slog.New(slog.DiscardHandler), Map: w.clusterMap, Propose: w.propose,
		Leads: func() bool { return !stopped }, BeforeStep: func(step Step) { stopped = stopped || step == last },
		WaitLinearizable: func(context.Context, int) error { return nil }, MaxItem: func() int { return 1 << 20 },
	}).Salvage(context.Background(), available)
}

// TestSalvageSource: at whichever step a source is lost, and its salvage is interrupted, each slot ends with its keys and with one owner.
func TestSalvageSource(t *testing.T) {
	t.Parallel()
	for _, lostAt := range []Step{Arrive, Freeze, Give, Take, Moved, Drop} {
		for _, interruptedAt := range []Step{Copy, Take, Moved} {
			t.Run(string(lostAt+"/"+interruptedAt), func(t *testing.T) {
				w := worldBeforeLoss(t)
				w.runUntil(1, lostAt, nil)
				o := w.logs[1].Ownership()
				if _, err := w.salvage(1, o.Complete(), ""); !errors.Is(err, ErrNotAbandoned) {
					t.Fatalf("a group that is not abandoned: %v", err)
				}
				w.change(clustermap.Step{Abandon: new(1)})
				if _, err := w.salvage(1, o.Complete(), interruptedAt); err == nil {
					t.Fatal("the salvage was not interrupted")
				}
				if _, err := w.salvage(1, o.Complete(), ""); err != nil || w.clusterMap().Group(1) != nil {
					t.Fatalf("the salvage has ended with %v, and the map %s", err, w.clusterMap().Encode())
				}
				late, _ := w.logs[2].apply(fsm.Take(o.Outgoing, o.Receipt))
				if answer := answerOf(string(late[1 : len(late)-2])); answer != ownership.Outdated {
					t.Errorf("a late step of the lost group answers %v", answer)
				}
				w.start(2, nil)
				w.awaitRest()
				w.want(":2", "INCR", "a")
				w.want(":3", "INCR", "b")
			})
		}
	}
}

// TestSalvageTarget: a source keeps its slots if their target is abandoned before the map has them there.
func TestSalvageTarget(t *testing.T) {
	t.Parallel()
	w := worldBeforeLoss(t)
	w.runUntil(1, Moved, nil)
	o := w.logs[1].Ownership()
	w.change(clustermap.Step{Abandon: new(2)})
	moved := clustermap.Step{Moved: &clustermap.Moved{Slots: o.Outgoing.Slots, From: 1, To: 2, Attempt: o.Outgoing.Number}}
	if _, err := w.clusterMap().Apply(clustermap.Do(moved)); err == nil {
		t.Error("the map gives slots to an abandoned group")
	}
	w.start(1, nil)
	w.await("the slots to be retaken", func() bool { return w.logs[1].Ownership().Owned.Has(slotOf("a")) })
	if result, err := w.salvage(2, w.logs[2].Ownership().Complete(), ""); err != nil || !result.Slots.IsEmpty() {
		t.Fatalf("the salvage has moved the slots %q, with error %v", result.Slots.String(), err)
	}
	w.awaitRest()
	w.want(":2", "INCR", "a")
}
