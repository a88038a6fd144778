// Package mover drives the moves of slots from one group to others.
//
// A Mover runs on every member of a group, and works while its node leads the group. It moves the slots that the cluster map has in the
// group and Incoming at another one. It also cancels what attempts of other groups have left in its own.
//
// A Mover keeps nothing that safety depends on. Each step is an item of a log, which does no harm if it comes late or twice. After a
// failure, the Mover or its successor reads the state of the group, and goes on from there. docs/decisions/slot-moves.md has the protocol.
package mover

import (
	"cmp"
	"context"
	"log/slog"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/clustermap"
)

// DefaultMaxFreeze is the default of Config.MaxFreeze.
const DefaultMaxFreeze = time.Second

// Config is what a Mover needs. Its functions are called by the goroutine of Run. Only the last two fields may be zero.
type Config struct {
	Group   int          // the number of the group
	Machine *fsm.Machine // this node's machine of the group
	Log     *slog.Logger

	// Leads reports whether this node leads the group, as far as it knows.
	Leads func() bool
	// Map returns this node's cluster map, which may be old.
	Map func() *clustermap.Map
	// CanTake reports whether slots may move into a group.
	CanTake func(m *clustermap.Map, group int) bool
	// WaitLinearizable returns when a read of this node's machine of a group is linearizable. The group is 0 or Group.
	WaitLinearizable func(ctx context.Context, group int) error
	// Propose has items applied in order by any group. It returns their replies in RESP, one after the other, and an index of the group's
	// log that is not lower than that of the last item. After an error the items may have been applied, or may be applied later. It must
	// return soon after ctx has ended. Nobody changes the items afterwards.
	Propose func(ctx context.Context, group int, items ...[]byte) (replies []byte, index uint64, err error)
	// MaxItem returns max-item-bytes.
	MaxItem func() int
	// Rate returns how many bytes may be sent in a second; 0 for no limit.
	Rate func() int64

	// MaxFreeze is how long the last keys of an attempt may take. After that, the slots are thawed. 0 stands for DefaultMaxFreeze.
	MaxFreeze time.Duration
	// BeforeStep is called before each step. It is for tests, and may block.
	BeforeStep func(Step)
}

// A Mover drives the moves out of one group. Wake and Progress may be called from any goroutine.
type Mover struct {
	c        Config
	wake     chan struct{}
	progress tracker
}

// New returns a Mover, which does nothing until Run is called.
func New(c Config) *Mover {
	c.MaxFreeze = cmp.Or(c.MaxFreeze, DefaultMaxFreeze)
	return &Mover{c: c, wake: make(chan struct{}, 1)}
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
	for ctx.Err() == nil {
		select {
		case <-m.wake:
		case <-ctx.Done():
		}
	}
}
