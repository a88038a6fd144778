// Package mover drives the moves of slots from one group to others.
//
// A Mover runs on every member of a group, and works while its node leads the group. It moves the slots that the cluster map assigns to the
// group and lists as Incoming for another group. Slots move in attempts, each of which takes one set of slots from the source group to one
// target group. A Mover also cleans up what other groups' failed attempts have left in its own group.
//
// A Mover keeps nothing that safety depends on. Each step is a log item that does no harm if it is applied late or twice. After a failure,
// the Mover or its successor reads the state of the group, and continues from there. docs/internals/decisions/slot-moves.md describes the
// protocol.
package mover

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/ownership"
)

// DefaultMaxFreeze is the default of Config.MaxFreeze.
const DefaultMaxFreeze = time.Second

// The waits after a failure. They start at shortestWait, and double up to urgentWait or longestWait.
const (
	shortestWait = 2 * time.Millisecond
	urgentWait   = 50 * time.Millisecond // the limit for retries within a step, and while commands wait for slots
	longestWait  = time.Second
)

// Config is what a Mover needs. Its functions are called by the Run goroutine. Only MaxFreeze and BeforeStep are optional.
type Config struct {
	Group   int          // the number of the group
	Machine *fsm.Machine // this node's machine of the group
	Log     *slog.Logger

	// Leads reports whether this node leads the group, as far as it knows.
	Leads func() bool
	// Map returns this node's cluster map, which may be outdated.
	Map func() *clustermap.Map
	// CanTake reports whether slots may move into a group.
	CanTake func(m *clustermap.Map, group int) bool
	// WaitLinearizable returns when a read of this node's machine of a group is linearizable. The group is 0 or Group.
	WaitLinearizable func(ctx context.Context, group int) error
	// Propose proposes items to any group, which applies them in order. It returns their concatenated RESP replies, and an index of the
	// group's log that is at least the index of the last item. After an error the items may have been applied, or may be applied later. It
	// must return soon after ctx has ended. The Mover does not modify the items after the call. If the error has the method OutOfSpace()
	// bool, that method reports whether the group's memory or disks are full.
	Propose func(ctx context.Context, group int, items ...[]byte) (replies []byte, index uint64, err error)
	// MaxItem returns max-item-bytes.
	MaxItem func() int
	// Rate returns how many bytes may be sent per second; 0 for no limit.
	Rate func() int64

	// MaxFreeze is how long sending the last keys of an attempt may take. After that, the slots are unfrozen. 0 stands for
	// DefaultMaxFreeze.
	MaxFreeze time.Duration
	// BeforeStep is called before each step. It is for tests, and may block.
	BeforeStep func(Step)
}

// A Mover drives the moves out of one group. Wake and Progress may be called from any goroutine.
type Mover struct {
	c        Config
	wake     chan struct{}
	progress tracker

	// The other fields belong to the Run goroutine.
	chooser  chooser
	limiter  rateLimiter
	report   report
	frozenAt time.Time // when Freeze was proposed; zero unless commands are waiting for the slots
	counted  uint64    // the number of the last attempt that was counted as a success
}

// New returns a Mover, which does nothing until Run is called.
func New(c Config) *Mover {
	c.MaxFreeze = cmp.Or(c.MaxFreeze, DefaultMaxFreeze)
	return &Mover{c: c, wake: make(chan struct{}, 1), report: report{log: c.Log.With("group", c.Group)}}
}

// Wake must be called after the cluster map, the group's leader, or the Ownership of the machine has changed. It does not block, and may
// be called under a machine's lock.
func (m *Mover) Wake() {
	select {
	case m.wake <- struct{}{}:
	default:
	}
}

// Run works until ctx ends. It must be called once.
func (m *Mover) Run(ctx context.Context) {
	defer m.report.end()
	for failures := 0; ctx.Err() == nil; {
		worked, err := m.turn(ctx)
		switch {
		case ctx.Err() != nil, errors.Is(err, errNotLeader):
		case err != nil:
			m.progress.update(func(p *Progress) { p.Problem = err.Error() })
			m.report.failed(err)
			m.backOff(ctx, failures)
			failures++
		case worked:
			failures = 0
		default:
			failures = 0
			m.idle(ctx)
		}
	}
}

// turn does the next piece of work, and reports whether there was any.
func (m *Mover) turn(ctx context.Context) (worked bool, err error) {
	if !m.c.Leads() {
		return false, nil
	}
	if m.c.Machine.Ownership().Stage != ownership.None {
		err = m.finish(ctx)
		_, errClear := m.clearArrivals(ctx) // even while a target is not answering
		return true, cmp.Or(err, errClear)
	}
	worked, err = m.clearArrivals(ctx)
	if worked {
		return true, err
	}
	return m.begin(ctx)
}

// idle waits for Wake.
func (m *Mover) idle(ctx context.Context) {
	m.chooser = chooser{}
	m.frozenAt = time.Time{}
	m.progress.update(func(p *Progress) {
		p.Step = ""
		p.Problem = ""
		p.Attempt = 0
	})
	for quiet := m.report.idle(); ; {
		select {
		case <-quiet:
			m.report.end()
		case <-m.wake:
			return
		case <-ctx.Done():
			return
		}
	}
}

// backOff waits after a failure. A call of Wake ends the wait only if the map has changed or commands are waiting for slots. That is
// because a failed attempt changes the ownership, and so causes a call of Wake itself.
func (m *Mover) backOff(ctx context.Context, failures int) {
	limit, epoch := longestWait, m.c.Map().Epoch
	if m.paused() {
		limit = urgentWait
	}
	timer := time.NewTimer(waitAfter(failures, limit))
	defer timer.Stop()
	for {
		select {
		case <-m.wake:
			if m.paused() || m.c.Map().Epoch != epoch {
				return
			}
		case <-timer.C:
			return
		case <-ctx.Done():
			return
		}
	}
}

// paused reports whether commands are waiting for slots of the group.
func (m *Mover) paused() bool {
	stage := m.c.Machine.Ownership().Stage
	return stage == ownership.Frozen || stage == ownership.Given
}

func waitAfter(failures int, limit time.Duration) time.Duration {
	return min(shortestWait<<min(failures, 20), limit)
}

// sleep waits for d. It returns an error if ctx ends first.
func sleep(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
