// Package hotspots finds out which keys and slots cause the load on a node, for HOTKEYS and CLUSTER SLOT-STATS.
//
// Sessions report the Cost of each command to Keys and to Slots. Both are off by default. While they are off they have no tables, and a
// session checks whether they are on once for all commands that arrive together. A command is counted on the node to which its client is
// connected, wherever it runs. Any goroutine may use Keys and Slots.
package hotspots

// A Cost is what one or more commands have used.
type Cost struct {
	Nanos   int64 // execution time
	In, Out int64 // bytes of the requests, and of the replies
}

// Bytes returns the traffic in both directions.
func (c Cost) Bytes() int64 { return c.In + c.Out }

func (c *Cost) add(other Cost) { *c = Cost{c.Nanos + other.Nanos, c.In + other.In, c.Out + other.Out} }
