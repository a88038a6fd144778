package mover

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/snapshot/meter"
)

const (
	// quietTime is how long the Mover must be idle before it logs what it has moved. Tools plan moves one slot at a time, so without the
	// delay each slot would get its own log line.
	quietTime = time.Second
	// warnAfter is how long steps must keep failing before a warning is logged.
	warnAfter = 3 * time.Second
)

// A report writes the log lines of a Mover. It summarizes moves that happen in quick succession. Only the Run goroutine uses it.
type report struct {
	log *slog.Logger

	meter   *meter.Meter // counts the bytes sent; nil while there is nothing to summarize
	stop    func()       // stops the meter's log lines
	targets []int
	slots   int
	keys    int64
	lastAt  time.Time // when slots last moved

	failingSince time.Time // zero if nothing has failed since the last success or idle period
	warned       bool
}

// begin is called before an attempt.
func (r *report) begin() {
	if r.meter != nil {
		return
	}
	r.meter = meter.New(0, meter.Bytes)
	log := r.log
	r.stop = r.meter.Report(func(now meter.Reading) {
		if now.Idle < meter.Interval && now.Done > 0 {
			log.Info("slots are moving to other groups", "progress", now.String())
		}
	})
}

// step is called before each step.
func (r *report) step(ctx context.Context, progress func() Progress) {
	if r.log.Enabled(ctx, slog.LevelDebug) {
		p := progress()
		r.log.Debug("a step of a slot move begins", "step", p.Step, "to", p.To, "slots", p.Slots.String())
	}
}

func (r *report) sent(bytes int) { r.meter.Add(int64(bytes)) }

// moved is called after an attempt has succeeded. remaining is the number of slots that are still to be moved.
func (r *report) moved(a fsm.Attempt, keys int64, remaining int) {
	r.begin()
	if !slices.Contains(r.targets, a.To) {
		r.targets = append(r.targets, a.To)
	}
	r.slots += a.Slots.Len()
	r.keys += keys
	r.lastAt = time.Now()
	r.meter.Extrapolate(uint64(r.slots), uint64(r.slots+remaining))
	if r.warned {
		r.log.Info("slots move again")
	}
	r.failingSince, r.warned = time.Time{}, false
}

// failed is called after a failure. If failures continue for warnAfter, it logs one warning.
func (r *report) failed(err error) {
	r.log.Debug("a step of a slot move has failed", "error", err)
	if r.failingSince.IsZero() {
		r.failingSince = time.Now()
	}
	if !r.warned && time.Since(r.failingSince) >= warnAfter {
		r.warned = true
		r.log.Warn("slots cannot move at the moment, and this node keeps trying: check the nodes of the groups", "error", err)
	}
}

func (r *report) cancelled(to int, set slots.Set, reason string) {
	first, _ := set.Next(0)
	r.log.Warn("a move of slots is cancelled", "to", to, "slots", set.Len(), "first", first, "reason", reason)
}

// idle is called when there is no work. It returns a channel that fires when report.end should be called, or nil if there is nothing to
// log.
func (r *report) idle() <-chan time.Time {
	r.failingSince, r.warned = time.Time{}, false
	if r.meter == nil {
		return nil
	}
	return time.After(quietTime - time.Since(r.lastAt))
}

// end logs what has moved since the last call.
func (r *report) end() {
	if r.meter == nil {
		return
	}
	r.stop()
	if sum := r.meter.At(r.lastAt); r.slots > 0 {
		slices.Sort(r.targets)
		r.log.Info("slots have moved to other groups", "to", r.targets, "slots", r.slots, "keys", r.keys, "sent", meter.Size(sum.Done),
			"took", sum.Elapsed.Round(time.Millisecond))
	}
	r.meter = nil
	r.targets = nil
	r.slots = 0
	r.keys = 0
}
