package command

import (
	"errors"
	"fmt"

	"github.com/redraftdb/redraft/fsm/command/usage"
)

// ChannelFlags say what a command does with the channels among its arguments.
type ChannelFlags uint8

// A command with channels has one of the first three flags.
const (
	// ChannelPublish: publishes to the channels.
	ChannelPublish ChannelFlags = 1 << iota
	// ChannelSubscribe: subscribes to the channels.
	ChannelSubscribe
	// ChannelUnsubscribe: unsubscribes from the channels, for which no permission is needed.
	ChannelUnsubscribe
	// ChannelPattern: the arguments are patterns of channels.
	ChannelPattern
)

// ChannelSpec says which arguments are channels: those from First to Last. A negative Last counts from the end as
// in KeyRange. The zero ChannelSpec means that there are none.
type ChannelSpec struct {
	Flags       ChannelFlags
	First, Last int
}

// Of returns the channels of an invocation: the subslice of args that contains them.
func (c ChannelSpec) Of(args [][]byte) [][]byte {
	end := c.Last + 1
	if c.Last < 0 {
		end += len(args)
	}
	if c.Flags == 0 || c.First >= min(end, len(args)) {
		return nil
	}
	return args[c.First:min(end, len(args))]
}

// check returns an error if the ChannelSpec does not match the usage line or does not say how the channels are
// used.
func (c ChannelSpec) check(d *derived) error {
	if c == (ChannelSpec{}) {
		return nil
	}
	if use := c.Flags &^ ChannelPattern; use == 0 || use&(use-1) != 0 {
		return errors.New("channels need exactly one of ChannelPublish, ChannelSubscribe and ChannelUnsubscribe")
	}
	_, maxWords := usage.WordCount(d.args)
	pastEnd := maxWords != usage.Unbounded && (c.First > maxWords || c.Last > maxWords)
	if c.First < 1 || pastEnd {
		return fmt.Errorf("there are no arguments %d to %d for channels", c.First, c.Last)
	}
	return nil
}
