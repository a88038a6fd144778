package mover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/ownership"
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/server/internal/seeded"
	"github.com/redraftdb/redraft/snapshot/meter"
)

// These sizes are in bytes of memory in the source group. If the sender sends effects (changes to keys instead of whole values), a unit of
// work counts as a byte too.
const (
	// pageBytes limits the size of the keys in one item, because the source applies no log entries while those keys are being read.
	pageBytes = 256 << 10
	// fewBytes is how much may be pending for the slots to be frozen immediately.
	fewBytes = 64 << 10
	// maxRounds is how many times changed keys are sent before the slots are frozen with more than fewBytes pending. With effects, a round
	// does not count if it leaves at least a tenth less pending than the first round and every earlier uncounted round.
	maxRounds = 6
	// maxFrozenBytes is how much may be pending after maxRounds. With more, the attempt fails with a heavyError, unless fitsIntoFreeze
	// returns true.
	maxFrozenBytes = 4 << 20
	// maxAnswerAge is how old the last answers from the target and from group 0 may be when the slots are frozen.
	maxAnswerAge = 100 * time.Millisecond
)

var errNotPlanned = errors.New("the move is no longer planned")

// A heavyError means that an attempt failed because of its keys. An attempt with fewer slots may succeed.
type heavyError struct {
	reason string
	key    string // the largest key that had to be sent again
	hasKey bool
}

func (e *heavyError) Error() string { return e.reason }

// An attempt moves one set of slots to one target. It holds the Mover's state from the step Leave to the step Give.
type attempt struct {
	*Mover
	fsm.Attempt
	sender    *fsm.Sender
	mapRead   time.Time   // when the map was last known to be current
	answered  time.Time   // when the target last answered
	heavyKeys *heavyError // not nil if many keys are pending after the last round

	sentBytes int64         // total for all steps in the target
	sendTime  time.Duration // time that those steps took
}

// begin carries out the next attempt, and reports whether there was one.
func (m *Mover) begin(ctx context.Context) (worked bool, err error) {
	if _, movable := m.nextTarget(); movable.IsEmpty() {
		return false, nil
	}
	if err := cmp.Or(m.catchUp(ctx, m.c.Group), m.catchUp(ctx, 0)); err != nil {
		return true, err
	}
	to, movable := m.nextTarget()
	o := m.c.Machine.Ownership()
	if movable.IsEmpty() || o.Stage != ownership.None {
		return true, nil
	}
	m.chooser.lastTarget = to
	m.report.begin()
	a := &attempt{Mover: m, mapRead: time.Now(),
		From: m.c.Group, To: to, Number: o.LastAttempt + 1, Slots: m.chooser.cut(m.c.Machine, movable)}
	m.progress.update(func(p *Progress) {
		p.Attempts++
		p.Attempt = a.Number
		p.To = a.To
		p.Slots = a.Slots
	})
	err = a.run(ctx)
	errFinish := m.finish(ctx) // before handleResult, because commands may be waiting for the slots
	return true, cmp.Or(a.handleResult(ctx, err), errFinish)
}

// handleResult acts on the error of run: it adjusts the size of the next attempt, or cancels the move.
// It returns nil if the next attempt need not wait.
func (a *attempt) handleResult(ctx context.Context, err error) error {
	var heavy *heavyError
	switch {
	case err == nil:
		a.chooser.succeeded()
	case errors.Is(err, errNotPlanned):
		a.limiter = rateLimiter{} // at a low rate, the last page of a cancelled move would hold up the next move for a long time
	case errors.Is(err, errOutOfSpace):
		return a.cancelMove(ctx, a.stillPlanned(), fmt.Sprintf("group %d is out of memory or disk space", a.To))
	case !errors.As(err, &heavy):
		return err
	case a.Slots.Len() > 1:
		a.chooser.tooHeavy(a.Slots, heavy)
	default:
		return a.cancelMove(ctx, a.Slots, heavy.reason)
	}
	return nil
}

// stillPlanned returns all slots that are planned to move to the target, including those that are not in this attempt.
func (a *attempt) stillPlanned() slots.Set { return planned(a.c.Map(), a.From, a.To) }

// cancelMove cancels the plan for the slots in set that are still planned to move to the target.
func (a *attempt) cancelMove(ctx context.Context, set slots.Set, reason string) error {
	set = set.Intersect(a.stillPlanned())
	if set.IsEmpty() {
		return nil
	}
	if err := a.changeMap(ctx, CancelMove, clustermap.Step{CancelMove: &clustermap.CancelMove{Slots: set, Reason: reason}}); err != nil {
		return err
	}
	a.report.cancelled(a.To, set, reason)
	return nil
}

// run performs the steps from Leave to the first Drop. Whatever its result, finish must follow.
func (a *attempt) run(ctx context.Context) (err error) {
	if err := a.advance(ctx, Leave, fsm.Leave(a.Attempt), ownership.Leaving); err != nil {
		return err
	}
	a.sender, err = a.c.Machine.Send(a.Attempt)
	if err != nil {
		return err
	}
	defer a.sender.Close()
	if err := a.copyKeys(ctx); err != nil {
		return err
	}
	if err := a.confirm(ctx); err != nil {
		return err
	}
	unsent, err := a.freezeAndGive(ctx)
	if err != nil {
		return err
	}
	if o := a.c.Machine.Ownership(); o.Stage == ownership.Given && o.Outgoing == a.Attempt {
		return a.take(ctx, o, unsent...)
	}
	return fsm.ErrAttemptEnded
}

// advance performs a step in the source, and returns when this node has applied it. The reply alone does not prove that: it may come from
// another node if the leader has changed.
func (a *attempt) advance(ctx context.Context, step Step, item []byte, stage ownership.Stage) error {
	reached := func() bool {
		o := a.c.Machine.Ownership()
		return o.Stage == stage && o.Outgoing == a.Attempt
	}
	if err := a.expectOK(ctx, step, a.From, item); err != nil || reached() {
		return err
	}
	if err := a.catchUp(ctx, a.From); err != nil || reached() {
		return err
	}
	return fsm.ErrAttemptEnded
}

// check returns an error if the attempt must not continue.
func (a *attempt) check() error {
	switch {
	case !a.c.Leads():
		return errNotLeader
	case !a.Slots.Minus(a.stillPlanned()).IsEmpty():
		return errNotPlanned
	}
	return nil
}

// copyKeys sends all keys, and then rounds of changed keys until few are left. Only the first round obeys the rate limit, because later
// rounds must send keys faster than clients change them. Their bytes still count towards the limit, and so delay the next attempt.
func (a *attempt) copyKeys(ctx context.Context) error {
	minPending := int64(0) // bytes pending after the first round, or after the latest round that was shrinking
	for firstRound, round := true, 0; ; firstRound = false {
		if err := a.copyRound(ctx, firstRound); err != nil {
			return err
		}
		keys, bytes, largest := a.sender.Pending()
		shrinking := a.sender.SendsEffects() && bytes < minPending-minPending/10
		if firstRound || shrinking {
			minPending = bytes
		}
		switch {
		case bytes <= fewBytes:
			return nil
		case shrinking:
			continue
		case round < maxRounds:
			round++
			continue
		}
		a.heavyKeys = &heavyError{key: largest, hasKey: true, reason: fmt.Sprintf(
			"keys change faster than they can be sent: %s were left; the largest of %d keys is %.100q", meter.Size(bytes), keys, largest)}
		if bytes > maxFrozenBytes && !a.fitsIntoFreeze(bytes) {
			return a.heavyKeys
		}
		return nil
	}
}

// fitsIntoFreeze reports whether the attempt has only one slot, and can send the given number of bytes within MaxFreeze at its speed so
// far. That is the only way to move a large key that is constantly overwritten. The sender must be able to send the key in pieces
// (SendsEffects), or the rest of the group would wait too.
func (a *attempt) fitsIntoFreeze(bytes int64) bool {
	seconds := a.sendTime.Seconds() * float64(bytes) / float64(a.sentBytes)
	return a.Slots.Len() == 1 && a.sender.SendsEffects() && seconds < a.c.MaxFreeze.Seconds()
}

// copyRound sends the keys that are pending when it begins. The first round begins with Arrive.
func (a *attempt) copyRound(ctx context.Context, firstRound bool) error {
	step, check := Copy, a.check
	var items [][]byte
	if firstRound {
		step, items = Arrive, [][]byte{fsm.Arrive(a.Attempt)}
		check = func() error { return a.awaitRate(ctx, a.check) }
	}
	// Only the first iteration can be an Arrive. The loop ends when the sender has completed one more round.
	for roundsBefore := a.sender.Rounds(); a.sender.Rounds() == roundsBefore; step, items = Copy, nil {
		if err := check(); err != nil {
			return err
		}
		item, err := a.next()
		if item != nil {
			items = append(items, item)
		}
		if err != nil || len(items) == 0 {
			return err
		}
		if err := a.send(ctx, step, items...); err != nil {
			return err
		}
	}
	return nil
}

// pageSize returns how many bytes of keys one item may have.
func (m *Mover) pageSize() int { return min(pageBytes, m.c.MaxItem()/2) }

// next returns the next item with keys, or nil, and counts it as sent.
func (a *attempt) next() ([]byte, error) {
	item, err := a.sender.Next(a.pageSize())
	a.limiter.add(len(item), a.c.Rate())
	a.report.sent(len(item))
	a.progress.update(func(p *Progress) { p.BytesSent += int64(len(item)) })
	return item, err
}

// send performs a step in the target.
func (a *attempt) send(ctx context.Context, step Step, items ...[]byte) error {
	began := time.Now()
	err := a.expectOK(ctx, step, a.To, items...)
	a.answered = time.Now()
	a.sentBytes += int64(size(items))
	a.sendTime += time.Since(began)
	var replyErr replyError
	if errors.As(err, &replyErr) && !isRetryable(replyErr) && size(items) > a.c.MaxItem() {
		return &heavyError{reason: fmt.Sprintf("group %d refuses a key of %s: %s", a.To, meter.Size(int64(size(items))), replyErr)}
	}
	return err
}

// confirm makes sure that group 0 and the target have just answered. This matters because after Give, commands for the slots wait until
// both groups answer again.
func (a *attempt) confirm(ctx context.Context) error {
	if time.Since(a.mapRead) > maxAnswerAge {
		if err := a.catchUp(ctx, 0); err != nil {
			return err
		}
	}
	if err := a.check(); err != nil || time.Since(a.answered) <= maxAnswerAge {
		return err
	}
	return a.send(ctx, Arrive, fsm.Arrive(a.Attempt))
}

// freezeAndGive performs the steps from Freeze to Give within MaxFreeze. It returns the last item with keys if that item has not been sent
// yet.
func (a *attempt) freezeAndGive(ctx context.Context) (unsent [][]byte, err error) {
	ctx, cancel := context.WithTimeout(ctx, a.c.MaxFreeze)
	defer cancel()
	a.frozenAt = time.Now()
	if err := a.advance(ctx, Freeze, fsm.Freeze(a.Attempt), ownership.Frozen); err != nil {
		return nil, err
	}
	unsent, err = a.sendLast(ctx)
	if err != nil {
		if a.heavyKeys != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
			err = a.heavyKeys
		}
		return nil, err
	}
	if err := a.check(); err != nil {
		return nil, err
	}
	return unsent, a.advance(ctx, Give, fsm.Give(a.Attempt, a.sender.Receipt()), ownership.Given)
}

// sendLast sends the keys that are pending after Freeze. If they fit into one small item, it returns that item unsent, because sending it
// along with Take saves a commit. If the item never arrives, the target refuses the slots.
func (a *attempt) sendLast(ctx context.Context) (unsent [][]byte, err error) {
	if seeded.Bug == seeded.LastKeys {
		return nil, nil
	}
	for {
		item, err := a.next()
		if item == nil {
			return unsent, err
		}
		unsent = append(unsent, item)
		if len(unsent) == 1 && len(item) <= min(fewBytes, a.c.MaxItem()/2) {
			continue
		}
		if err := a.send(ctx, Last, unsent...); err != nil {
			return nil, err
		}
		unsent = nil
	}
}
