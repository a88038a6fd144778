package mover

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/ownership"
	"github.com/redraftdb/redraft/fsm/slots"
)

func TestSmallSlotTakesSevenCommits(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.want(":1", "INCR", "k")
	w.plan(slotsOf("k"), 1)
	commits := 0
	d := w.start(0, func(c *Config) {
		c.BeforeStep = func(step Step) {
			if step == Freeze {
				w.want(":2", "INCR", "k")
			}
		}
		c.Propose = func(ctx context.Context, group int, items ...[]byte) ([]byte, uint64, error) {
			commits++
			return w.propose(ctx, group, items...)
		}
	})
	w.awaitRest()
	d.stop()
	const want = "leave arrive freeze give take moved drop"
	if steps := w.stepsSoFar(); strings.Replace(steps, "arrive arrive", "arrive", 1) != want || commits != len(strings.Fields(steps)) {
		t.Errorf("%d commits for the steps %s, want %s", commits, steps, want) // a slow machine asks the target again
	}
	w.want(":3", "INCR", "k")
	w.wantOwner("k", 1)
	w.wantNoKeys(0)
	if at := w.clusterMap().Group(1).TakenAt; at == 0 || at != w.logs[1].Ownership().ArrivalFrom(0).Index {
		t.Errorf("TakenAt is %d", at)
	}
	p := d.Progress()
	if p.Attempts != 1 || p.Succeeded != 1 || p.Failed != 0 || p.SlotsMoved != 1 || p.KeysMoved != 1 || p.BytesSent == 0 ||
		p.LastPause <= 0 || p.MedianPause != p.LastPause || p.LongestPause != p.LastPause {
		t.Errorf("progress: %+v", p)
	}
}

func TestEmptySlotsMoveInOneAttemptForEachTarget(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.plan(slots.Range(0, 8191), 1)
	w.plan(slots.Range(8192, slots.Count-1), 2)
	d := w.start(0, nil)
	w.awaitRest()
	w.await("the line in the log", func() bool { return strings.Contains(w.logged(), "have moved") })
	if p, log := d.Progress(), w.logged(); p.Attempts != 2 || p.Step != "" || !strings.Contains(log, `to="[1 2]" slots=16384 keys=0`) {
		t.Errorf("%d attempts, step %q, log:\n%s", p.Attempts, p.Step, log)
	}
}

func TestLargeMoveIsCutAndLargeKeysGoInParts(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.fill("large", 20, 1<<20)
	w.fill("{small}", 5000, 10)
	before := w.logs[0].DigestSlots(slots.All())
	w.plan(slots.All(), 1)
	const limit = 300 << 10
	d := w.start(0, func(c *Config) {
		c.MaxItem = func() int { return limit }
		c.Propose = func(ctx context.Context, group int, items ...[]byte) ([]byte, uint64, error) {
			if size(items) > limit {
				t.Errorf("a proposal has %d bytes", size(items))
			}
			return w.propose(ctx, group, items...)
		}
	})
	w.awaitRest()
	if p := d.Progress(); w.logs[1].DigestSlots(slots.All()) != before || p.Succeeded != 2 || p.KeysMoved != 5020 || p.BytesSent < 20<<20 {
		t.Errorf("the keys differ, or the progress is wrong: %d attempts, %d keys, %d bytes", p.Succeeded, p.KeysMoved, p.BytesSent)
	}
	w.wantNoKeys(0)
}

func TestOnlyLeaderMovesAndOnlyToGroupsThatCanTake(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.plan(slotsOf("a"), 1)
	w.plan(slotsOf("b"), 2)
	var leads atomic.Bool
	var asked atomic.Int64
	d := w.start(0, func(c *Config) {
		c.Leads = func() bool { defer asked.Add(1); return leads.Load() }
		c.CanTake = func(_ *clustermap.Map, group int) bool { return group == 2 }
	})
	w.await("two turns", func() bool { d.Wake(); return asked.Load() >= 2 })
	if steps := w.stepsSoFar(); steps != "" {
		t.Errorf("a follower did %s", steps)
	}
	leads.Store(true)
	d.Wake()
	w.await("the move", func() bool { p := d.Progress(); return p.Succeeded > 0 && p.Step == "" })
	w.wantOwner("a", 0)
	w.wantOwner("b", 2)
}

func TestSuccessorResolvesEachStage(t *testing.T) {
	t.Parallel()
	for last, want := range map[Step]string{Arrive: "abort", Freeze: "abort", Give: "abort", Take: "take moved drop",
		Moved: "take moved drop", Drop: "drop"} {
		t.Run(string(last), func(t *testing.T) {
			w := newWorld(t)
			w.want(":1", "INCR", "k")
			w.plan(slotsOf("k"), 1)
			w.runUntil(0, last, nil)
			w.steps = nil
			w.start(0, nil)
			w.awaitRest()
			if steps := w.stepsSoFar(); !strings.HasPrefix(steps, want) {
				t.Errorf("the successor did %s, want %s first", steps, want)
			}
			w.want(":2", "INCR", "k")
			w.wantOwner("k", 1)
		})
	}
}

func TestLastKeysThatNeverArriveCauseRetake(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.plan(slotsOf("k"), 1)
	w.runUntil(0, Take, func(c *Config) {
		c.BeforeStep = func(step Step) {
			if step == Freeze {
				w.want(":1", "INCR", "k")
			}
		}
	})
	w.start(0, nil)
	w.awaitRest()
	if steps := w.stepsSoFar(); !strings.Contains(steps, "take retake leave") {
		t.Errorf("steps: %s", steps)
	}
	w.want(":2", "INCR", "k")
}

func TestTargetIsDroppedAfterItHasTaken(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.want(":1", "INCR", "k")
	w.plan(slotsOf("k"), 1)
	w.start(0, func(c *Config) {
		c.BeforeStep = func(step Step) {
			if step == Moved {
				w.change(clustermap.Step{DropGroup: new(1)})
			}
		}
	})
	w.awaitRest()
	w.want(":2", "INCR", "k")
	w.wantOwner("k", 0)
}

func TestNoRetakeFromTargetThatHasPassedSlotsOn(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.plan(slotsOf("k"), 1)
	w.runUntil(0, Drop, nil)
	w.want(":1", "INCR", "k")
	w.plan(slotsOf("k"), 2)
	w.runUntil(1, Drop, nil)
	w.change(clustermap.Step{DropUnsealed: new(1)})
	var current atomic.Bool
	w.start(0, func(c *Config) { // its map is from before the target existed, until it asks
		c.WaitLinearizable = func(context.Context, int) error { current.Store(true); return nil }
		c.Map = func() *clustermap.Map {
			if current.Load() {
				return w.clusterMap()
			}
			return clustermap.New()
		}
	})
	w.awaitRest()
	w.want(":2", "INCR", "k")
}

func TestCancelledPlanAbortsAndTargetTidiesUp(t *testing.T) {
	t.Parallel()
	for _, at := range []Step{Copy, Freeze} {
		w := newWorld(t)
		w.fill("{k}", 5000, 100)
		w.plan(slotsOf("k"), 1)
		w.start(1, nil)
		w.start(0, func(c *Config) {
			c.BeforeStep = func(step Step) {
				if step == at {
					w.change(clustermap.Step{CancelMove: &clustermap.CancelMove{Slots: slots.All()}})
				}
			}
		})
		w.awaitRest()
		if steps := w.stepsSoFar(); strings.Contains(steps, "give") {
			t.Errorf("cancelled at %s: %s", at, steps)
		}
		w.wantNoKeys(1)
	}
}

func TestTargetTidiesUpAfterSourceIsGone(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.fill("{k}", 5000, 10)
	w.plan(slotsOf("k"), 1)
	w.start(0, nil)
	w.awaitRest()
	w.plan(slotsOf("k"), 2)
	w.runUntil(1, Freeze, nil)
	w.plan(slotsOf("k"), 0)
	source := w.start(1, nil)
	w.await("the move back", func() bool { return source.Progress().Succeeded == 1 })
	w.change(clustermap.Step{DropUnsealed: new(1)})
	source.stop()
	if !hasPending(w.logs[2].Ownership()) {
		t.Fatal("the target has no arrival")
	}
	w.start(2, nil)
	w.awaitRest()
	w.wantNoKeys(2)
}

func TestSlowLastKeysThawTheSlots(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.plan(slotsOf("k"), 1)
	var present Step
	var thawed atomic.Bool
	d := w.start(0, func(c *Config) {
		c.MaxFreeze = 100 * time.Millisecond
		c.BeforeStep = func(step Step) {
			present = step
			if step == Freeze && !thawed.Load() {
				w.fill("{k}", 1, 2*fewBytes)
			}
			thawed.CompareAndSwap(false, step == Abort)
		}
		c.Propose = func(ctx context.Context, group int, items ...[]byte) ([]byte, uint64, error) {
			if present == Last {
				<-ctx.Done()
				return nil, 0, errUnknown
			}
			return w.propose(ctx, group, items...)
		}
	})
	w.awaitRest()
	if p := d.Progress(); p.Failed == 0 || p.LongestPause < 50*time.Millisecond { // it begins a moment after the time limit
		t.Errorf("%d attempts have failed, the longest pause is %v; steps: %s", p.Failed, p.LongestPause, w.stepsSoFar())
	}
	w.want(fmt.Sprint(":", 2*fewBytes), "STRLEN", "{k}0")
}

func TestLargeBusyKeyCancelsTheMoveOfItsSlot(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.fill("busy", 1, maxFrozenBytes+1000)
	w.fill("other", 20, 10)
	w.plan(slots.All(), 1)
	d := w.start(0, func(c *Config) {
		c.MaxItem = func() int { return 16 << 20 }
		c.BeforeStep = func(Step) { w.do("APPEND", "busy0", "x") }
	})
	w.start(1, nil)
	w.awaitRest()
	d.stop()
	cm := w.clusterMap()
	if cm.Groups[0].Slots != slotsOf("busy0") || cm.Failure.Slots != slotsOf("busy0") || !strings.Contains(cm.Failure.Reason, `"busy0"`) {
		t.Errorf("group 0 has %v, and the failure is %v", cm.Groups[0].Slots, cm.Failure)
	}
	if log := w.logged(); strings.Count(log, "level=WARN") != 1 || !strings.Contains(log, "busy0") {
		t.Errorf("log:\n%s", log)
	}
}

func TestKeyBeyondMaxUploadCancelsTheMoveOfItsSlot(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.logs[0].apply(fsm.SetParameters(fsm.Setting{Name: "max-upload-bytes", Value: "1048576"}))
	shared, _ := w.logs[0].SharedItem()
	w.logs[1].apply(shared)
	w.fill("large", 1, 2<<20)
	w.plan(slotsOf("a", "b", "c", "large0"), 1)
	w.start(0, nil)
	w.start(1, nil)
	w.awaitRest()
	if cm := w.clusterMap(); cm.Groups[1].Slots != slotsOf("a", "b", "c") || !strings.Contains(cm.Failure.Reason, "max-upload-bytes") {
		t.Errorf("group 1 has %v, and the failure is %v", cm.Groups[1].Slots, cm.Failure)
	}
}

type outOfSpace struct{ error }

func (outOfSpace) OutOfSpace() bool { return true }

func TestTargetWithoutMemoryCancelsTheMove(t *testing.T) {
	t.Parallel()
	for _, at := range []Step{Arrive, Take} {
		w := newWorld(t)
		w.start(1, nil)
		w.plan(slotsOf("k"), 1)
		w.start(0, func(c *Config) {
			c.BeforeStep = func(step Step) {
				if step == Leave && at == Arrive || step == Freeze {
					w.want(":1", "INCR", "k")
				}
			}
			c.Propose = func(ctx context.Context, group int, items ...[]byte) ([]byte, uint64, error) {
				if group == 1 && (w.logs[1].AdmitShort(items[0], false) == nil || w.logs[1].AdmitShort(items[len(items)-1], false) == nil) {
					return nil, 0, outOfSpace{errUnknown}
				}
				return w.propose(ctx, group, items...)
			}
		})
		w.awaitRest()
		if reason := w.clusterMap().Failure.Reason; reason != "group 1 is out of memory or disk space" {
			t.Errorf("at %s the reason is %q", at, reason)
		}
		w.want(":2", "INCR", "k")
		w.wantOwner("k", 0)
	}
}

func TestRateIsLimitedAndCanChange(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.fill("{k}", 10, 200_000)
	w.plan(slotsOf("k"), 1)
	var rate, asked atomic.Int64
	rate.Store(1)
	d := w.start(0, func(c *Config) { c.Rate = func() int64 { asked.Add(1); return rate.Load() } })
	w.await("the wait for the rate", func() bool { return asked.Load() >= 6 })
	if sent := d.Progress().BytesSent; sent > pageBytes {
		t.Errorf("%d bytes were sent", sent)
	}
	began := time.Now()
	rate.Store(10_000_000)
	w.awaitRest()
	if took := time.Since(began); took < 100*time.Millisecond {
		t.Errorf("2 MB took %v at 10 MB a second", took)
	}
}

func TestCancelledMoveDoesNotDelayNext(t *testing.T) {
	t.Parallel()
	a := attempt{Mover: new(Mover)}
	a.limiter.add(pageBytes, 100)
	if err := a.handleResult(t.Context(), errNotPlanned); err != nil || a.limiter.left(100) != 0 {
		t.Errorf("got the error %v, and a wait of %v", err, a.limiter.left(100))
	}
}

func TestFreezeOnlyAfterTargetHasJustAnswered(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.plan(slotsOf("k"), 1)
	w.start(0, func(c *Config) { // the copy and the read of the map are slow
		c.BeforeStep = func(step Step) {
			if step == Leave {
				time.Sleep(maxAnswerAge)
			}
		}
		c.WaitLinearizable = func(context.Context, int) error {
			if c.Machine.Ownership().Stage == ownership.Leaving {
				time.Sleep(maxAnswerAge)
			}
			return nil
		}
	})
	w.awaitRest()
	if steps := w.stepsSoFar(); !strings.HasPrefix(steps, "leave arrive arrive freeze") {
		t.Errorf("steps: %s", steps)
	}
}

func TestLastingProblemGetsOneWarning(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	r := &report{log: slog.New(slog.NewTextHandler(w, nil))}
	r.failed(errUnknown)
	if log := w.logged(); log != "" {
		t.Errorf("after the first failure: %s", log)
	}
	r.failingSince = r.failingSince.Add(-warnAfter)
	r.failed(errUnknown)
	r.failed(errUnknown)
	r.moved(fsm.Attempt{To: 1, Slots: slotsOf("k")}, 0, 0)
	r.end()
	if log := w.logged(); strings.Count(log, "level=WARN") != 1 || !strings.Contains(log, "move again") {
		t.Errorf("log:\n%s", log)
	}
}
