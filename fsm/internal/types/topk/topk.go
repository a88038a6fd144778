// Package topk implements top-k sketches: the TOPK commands of Redis 8.
//
// A sketch finds the k most frequent items of a stream with the HeavyKeeper algorithm (Gong et al., 2018). It has depth rows of width
// buckets, and an item hashes to one bucket in each row. A bucket counts only the item that owns it. Any other item that hashes to it may
// decrease the count, and takes over the bucket when the count reaches 0. The larger the count, the less likely it is to decay, so
// frequent items keep their buckets. A heap has the k items with the largest counts. Hashes, the order of the heap and the RDB encoding
// match RedisBloom, so a sketch can move between the two servers.
//
// The random numbers for decay come from a counter in the sketch, not from the entry. So a command is its own effect: it gives the same
// result on every copy of the sketch, whether that is on another node, in the target of a slot move, or rebuilt from the change feed.
//
//   - sketch.go, heap.go and decay.go implement the value. They know nothing of keys and replies.
//   - rdb.go and pieces.go implement the formats.
//   - cmd_*.go are the handlers, and errors.go has their errors.
package topk

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/datatype"
	"github.com/redraftdb/redraft/fsm/internal/machine"
)

// Component returns the declaration of the type.
func Component() machine.Component {
	return machine.Component{
		Name: "topk",
		Type: &datatype.Type{
			Module:   command.Module{Name: "bf", Version: 80600, Category: "topk"},
			Level:    call.LevelProduction,
			Codec:    codec(),
			Commands: commands,
			Examples: datatype.Examples{
				Create: "TOPK.RESERVE KEY 1000 100 4 0.9",
				Add:    "TOPK.ADD KEY #",
				Arguments: map[string][]string{"topk": {"1", "10"}, "width": {"1", "50"}, "depth": {"1", "4"}, "decay": {"0.9", "1"},
					"increment": {"0", "3", "100000"}},
				Calls: map[string][]string{"topk.reserve": {"destination 1000 300000 4 0.9"}},
			},
		},
	}
}

func commands() []*command.Spec {
	const (
		write     = command.Write | command.DenyOOM
		manyItems = "O(N*(K+D)) for N items, K top items and a depth of D"
		decays    = "Decay depends only on the sketch and the items, so it is the same on all nodes. A count never wraps around."
	)
	writeKey := command.OneKey(command.RW | command.Access | command.Update)
	readKey := command.OneKey(command.RO | command.Access)
	asIs := call.Replicator(call.AsIs)
	return []*command.Spec{
		{Name: "topk.reserve", Usage: "key topk:integer [width:integer depth:integer decay:double]", Since: "8.0.0", Complexity: "O(1)",
			Summary: "Create an empty top-k sketch", Flags: write | command.Amplifies | command.Fast,
			Keys: command.OneKey(command.RW | command.Insert), Handler: call.Handler(reserveCommand), Replicate: asIs},
		{Name: "topk.add", Usage: "key item [item ...]", Since: "8.0.0", Complexity: manyItems,
			Summary: "Count items in a top-k sketch, and return the items that they expel from the top", Differs: decays,
			Flags: write, Keys: writeKey, Handler: call.Handler(addCommand), Replicate: asIs},
		{Name: "topk.incrby", Usage: "key item increment:integer [item increment:integer ...]", Since: "8.0.0", Complexity: manyItems,
			Summary: "Count items several times in a top-k sketch, and return the items that they expel from the top", Differs: decays,
			Flags: write, Keys: writeKey, Handler: call.Handler(incrbyCommand), Replicate: asIs},
		{Name: "topk.query", Usage: "key item [item ...]", Since: "8.0.0", Complexity: "O(N*K) for N items and K top items",
			Summary: "Check which items are among the top items", Flags: command.ReadOnly, Keys: readKey, Handler: call.Handler(queryCommand)},
		{Name: "topk.count", Usage: "key item [item ...]", Since: "8.0.0", Complexity: manyItems,
			Summary: "Estimate the counts of items", Flags: command.ReadOnly, Keys: readKey, Handler: call.Handler(countCommand)},
		{Name: "topk.list", Usage: "key [WITHCOUNT]", Since: "8.0.0", Complexity: "O(K log K) for K top items",
			Summary: "Return the top items, the most frequent first", Flags: command.ReadOnly, Keys: readKey,
			Handler: call.Handler(listCommand)},
		{Name: "topk.info", Usage: "key", Since: "8.0.0", Complexity: "O(1)",
			Summary: "Describe a top-k sketch", Flags: command.ReadOnly | command.Fast, Keys: readKey, Handler: call.Handler(infoCommand)},
	}
}
