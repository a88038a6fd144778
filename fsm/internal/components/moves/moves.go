// Package moves hands slots from one group to another.
//
// A move is a sequence of items in the logs of both groups. Package ownership describes their order, and cmd_move.go applies them. The
// leader of the source group uses a [Sender] to make the items that carry the keys and tokens. Package move has their format.
//
// Which slots a group owns is part of the core's state, because every command depends on it.
package moves

import (
	"cmp"
	"math"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/move"
	"github.com/redraftdb/redraft/fsm/internal/settings"
	"github.com/redraftdb/redraft/fsm/internal/types/streams"
	"github.com/redraftdb/redraft/fsm/parameter"
	"github.com/redraftdb/redraft/fsm/random"
)

const (
	paramAutoBalance = "cluster-auto-balance"
	paramRate        = "cluster-move-rate"
)

// Component declares the component.
func Component() machine.Component {
	return machine.Component{
		Name:       "moves",
		Commands:   moveCommands,
		Parameters: parameters,
		Attach:     func(m *machine.Machine) machine.Instance { return &Moves{machine: m} },
	}
}

func parameters() []*parameter.Spec {
	return []*parameter.Spec{
		{Name: paramAutoBalance, Kind: parameter.Bool, Default: "no", Level: call.LevelGroups,
			Help: "shard the slots over several groups, and rebalance them whenever nodes are added or removed"},
		{Name: paramRate, Kind: parameter.Memory, Default: "33554432", Max: math.MaxInt64, Level: call.LevelGroups,
			Help: "bytes per second that a group sends while slots move to another group; 0 for no limit"},
	}
}

// AutoBalance returns the value of cluster-auto-balance.
func AutoBalance(values *settings.Values) bool { return values.Bool(paramAutoBalance) }

// Rate returns the value of cluster-move-rate, in bytes per second; 0 for no limit.
func Rate(values *settings.Values) int64 { return values.Int(paramRate) }

// Moves is the component's instance. It tells the senders of this node how keys change.
type Moves struct {
	machine *machine.Machine
	senders []*Sender

	// While collecting is set, the effects of a command are being collected. budget and random are that command's values from before its
	// handler ran.
	collecting bool
	budget     int64
	random     random.Source
}

// Of returns m's Moves component.
func Of(m *machine.Machine) *Moves { return machine.Find[*Moves](m) }

// Hooks implements machine.Instance.
func (mv *Moves) Hooks() machine.Hooks {
	return machine.Hooks{
		Stats: mv.stats,
		Writes: &machine.WriteHooks{
			Idle:         func() bool { return len(mv.senders) == 0 },
			KeyChanged:   mv.keyChanged,
			BeginCommand: mv.beginCommand,
			EndHandler:   mv.endHandler,
		},
	}
}

// stats adds the memory of the effects that are waiting to be sent. This memory counts as pending instead of used, because evicting keys
// would not free it.
func (mv *Moves) stats(stats *machine.Stats) {
	for _, s := range mv.senders {
		mv.machine.Freezing(func() { stats.Memory.Pending += s.queue.Backlog() }) // Sender.fill changes it under the read lock
	}
}

// keyChanged notes that a key has changed in any way, or is about to be deleted.
func (mv *Moves) keyChanged(c machine.KeyChange) {
	st := mv.machine.State()
	byActiveExpiry := c.Expiry != nil && c.Expiry.Active
	if byActiveExpiry {
		mv.beginEffects()
	}
	for _, s := range mv.senders {
		if c.DB == 0 && s.state == st && s.attempt.Number == st.Ownership.Outgoing.Number {
			s.keyChanged(c.Key)
		}
	}
	if byActiveExpiry {
		mv.endEffects(causeOfExpiry(c, st.Clock))
	}
}

// causeOfExpiry returns a command that does what active expiry has done to part of a value, so that the whole value need not be sent again.
func causeOfExpiry(c machine.KeyChange, now int64) move.Cause {
	x := c.Expiry
	if x.Stream != nil {
		return move.Cause{Clock: now, Command: streams.ExpiryEffect(c.Key, x.Stream), Work: call.WorkStore * int64(x.Records)}
	}
	hdel := append([][]byte{[]byte("HDEL"), c.Key}, x.Fields...)
	return move.Cause{Command: hdel, Work: call.WorkStore * int64(len(x.Fields))} // with the clock at 0, so that HDEL still finds the fields
}

// beginCommand starts to collect the effects of a command. A command that has effects never runs other commands, so these calls do not
// nest.
func (mv *Moves) beginCommand(ctx *machine.Context) {
	if len(mv.senders) == 0 || ctx.DBNumber != 0 || ctx.FindsExpired() || !call.HasEffects(ctx.Spec) {
		return
	}
	mv.collecting = true
	mv.budget = ctx.Budget
	mv.random = ctx.Random
	ctx.Result.Effects.Wanted = true
	mv.beginEffects()
}

// endHandler gives the effects of the command to the senders.
func (mv *Moves) endHandler(ctx *machine.Context, completed bool) {
	if !mv.collecting {
		return
	}
	mv.collecting = false
	ctx.UpdateSizes() // announces the keys that were changed in place
	c := move.Cause{Clock: cmp.Or(ctx.Result.Effects.Clock, ctx.Now), Work: mv.budget - ctx.Budget}
	if completed && !ctx.Result.Effects.Incomplete {
		c.Stated = ctx.Result.Effects.Commands
		if ctx.Random == mv.random { // the command has drawn no random number, so it can be repeated
			c.Command = ctx.Args
		}
	}
	mv.endEffects(c)
}

// beginEffects lets the senders collect the keys that change, until endEffects.
func (mv *Moves) beginEffects() {
	for _, s := range mv.senders {
		joined := mv.machine.Join(s.queue)
		if joined {
			s.queue.BeginTentative()
		}
		s.recorder.Begin()
	}
}

// endEffects tells the senders what has changed the keys. It adds the state and the parameters to c.
func (mv *Moves) endEffects(c move.Cause) {
	st := mv.machine.State()
	c.State = &st.State
	c.Parameters = &st.Settings.Data
	for _, s := range mv.senders {
		s.recorder.End(&c)
	}
}
