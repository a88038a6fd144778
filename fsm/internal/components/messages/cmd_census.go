package messages

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machine"
)

const nameCensus = "redraft-count-subscribers"

// The first argument of the item says whether it replaces the census.
const (
	scopeAll     = "all"
	scopeChanges = "changes"
)

func censusCommands() []*command.Spec {
	return []*command.Spec{
		{Name: nameCensus, Usage: "scope records", Group: "pubsub", Level: call.LevelDefaults,
			Summary: "Record the numbers of subscribers", Flags: command.Write | command.Internal, Handler: machine.Handler(censusCommand),
			Hooks: machine.ItemHooks{Unlimited: true}},
	}
}

// A Census is a report of how many subscribers channels and patterns have on all nodes. A leader sends one ahead of the scripts that may
// need these numbers. The zero value reports no changes.
type Census struct {
	// Replaces says that whatever the report does not name has no subscribers. Otherwise it keeps its number.
	Replaces bool

	records []byte
}

// AddChannel adds the number of subscribers of a channel or, if shard is set, of a shard channel.
func (c *Census) AddChannel(name string, shard bool, subscribers int) {
	c.records = appendChannel(c.records, digestOf([]byte(name), shard), subscribers)
}

// AddPattern adds the number of subscribers of a pattern.
func (c *Census) AddPattern(pattern string, subscribers int) {
	c.records = appendPattern(c.records, pattern, subscribers)
}

// Item returns the item that applies the report. It needs feature level 13.
func (c *Census) Item() []byte {
	if c.Replaces {
		return machine.Item(nameCensus, scopeAll, string(c.records))
	}
	return machine.Item(nameCensus, scopeChanges, string(c.records))
}

func censusCommand(ctx *machine.Context) {
	if ctx.State.Level < call.LevelDefaults {
		machine.RefuseSlot(ctx.Out)
		return
	}
	c := censusOf(ctx.State)
	if string(ctx.Args[1]) == scopeAll {
		*c = *newCensus()
	}
	if err := c.update(ctx.Args[2]); err != nil {
		ctx.Out.Error("ERR " + err.Error())
		return
	}
	ctx.Out.Status("OK")
}
