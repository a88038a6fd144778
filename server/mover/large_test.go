package mover

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm"
)

// raiseLevel gives group 0 the newest feature level, and passes it on to other groups.
func (w *world) raiseLevel(others ...int) {
	w.logs[0].apply(fsm.SetLevel(fsm.NewestLevel))
	shared, _ := w.logs[0].SharedItem()
	for _, group := range others {
		w.logs[group].apply(shared)
	}
}

// The client writes more than half of a page for each page that is sent, so the driver needs more than maxRounds.
func TestLargeBusyKeyMovesInOneAttempt(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.raiseLevel(1)
	length, more := 2*maxFrozenBytes, strings.Repeat("x", pageBytes/16)
	w.fill("busy", 1, length)
	w.plan(slotsOf("busy0"), 1)
	d := w.start(0, func(c *Config) {
		c.BeforeStep = func(step Step) {
			for i := 0; i < 9 && step == Copy; i++ {
				length += len(more)
				w.do("APPEND", "busy0", more)
			}
		}
		c.Propose = func(ctx context.Context, group int, items ...[]byte) ([]byte, uint64, error) {
			if size(items) > pageBytes+1000 {
				t.Errorf("a proposal has %d bytes", size(items))
			}
			return w.propose(ctx, group, items...)
		}
	})
	w.awaitRest()
	d.stop()
	w.wantOwner("busy0", 1)
	w.want(fmt.Sprint(":", length), "STRLEN", "busy0")
	if p := d.Progress(); p.Attempts != 1 || p.BytesSent > int64(length+length/10) || strings.Count(w.stepsSoFar(), string(Last)) > 1 {
		t.Errorf("%d attempts have sent %d bytes for %d; steps: %s", p.Attempts, p.BytesSent, length, w.stepsSoFar())
	}
}

func TestKeyThatIsAlwaysReplacedMovesWhileFrozen(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.raiseLevel(1)
	w.plan(slotsOf("busy0"), 1)
	w.start(0, func(c *Config) {
		c.MaxFreeze = time.Hour
		c.BeforeStep = func(step Step) {
			if step == Leave || step == Arrive || step == Copy {
				w.fill("busy", 1, maxFrozenBytes+1000)
			}
		}
	})
	w.start(1, nil)
	w.awaitRest()
	w.wantOwner("busy0", 1)
	w.want(fmt.Sprint(":", maxFrozenBytes+1000), "STRLEN", "busy0")
}

func TestKeyThatIsAlwaysReplacedCancelsTheMoveOfItsSlot(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.raiseLevel(1)
	w.plan(slotsOf("busy0"), 1)
	w.start(0, func(c *Config) {
		c.MaxFreeze, c.BeforeStep = time.Microsecond, func(Step) { w.fill("busy", 1, maxFrozenBytes+1000) }
	})
	w.start(1, nil)
	w.awaitRest()
	if cm := w.clusterMap(); cm.Failure.Slots != slotsOf("busy0") || !strings.Contains(cm.Failure.Reason, `"busy0"`) {
		t.Errorf("the failure is %v", cm.Failure)
	}
}

func TestPiecesWaitForTheLevelOfTheTarget(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.raiseLevel()
	w.do("RPUSH", "k", strings.Repeat("x", pageBytes), strings.Repeat("y", 3<<20), "z") // the second element needs parts
	before := w.logs[0].DigestSlots(slotsOf("k"))
	w.plan(slotsOf("k"), 1)
	d := w.start(0, func(c *Config) {
		c.Propose = func(ctx context.Context, group int, items ...[]byte) ([]byte, uint64, error) {
			if group == 1 {
				defer w.raiseLevel(1)
			}
			return w.propose(ctx, group, items...)
		}
	})
	w.awaitRest()
	if p := d.Progress(); p.Attempts != 1 || w.logs[1].DigestSlots(slotsOf("k")) != before {
		t.Errorf("the key differs, or has needed %d attempts", p.Attempts)
	}
}
