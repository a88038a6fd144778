// Package bloom implements scalable Bloom filters: the BF commands of Redis 8.
//
// A filter is a list of layers. Each layer is a classic Bloom filter: a bitmap in which an item sets a few bits. New items go to
// the last layer. When that is full, the filter gets another layer, by default twice as large, with half the error rate. So the sum
// of the rates stays below the rate that the client asked for. Sizes, hashes and formats match RedisBloom bit for bit, so a filter can
// move between the two servers.
//
// The package also serves as the example of a data type (package datatype):
//
//   - bloom.go declares the type and its commands, and parameters.go its parameters.
//   - filter.go and layer.go implement the value. They know nothing of keys and replies.
//   - rdb.go, chunks.go and pieces.go implement its formats.
//   - cmd_*.go are the handlers, and errors.go has their errors.
//   - testdata has the transcripts.
package bloom

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/datatype"
	"github.com/redraftdb/redraft/fsm/internal/machine"
)

// Component returns the declaration of the type.
func Component() machine.Component {
	return machine.Component{
		Name:       "bloom",
		Parameters: parameters,
		Type: &datatype.Type{
			Module:   command.Module{Name: "bf", Version: 80600, Category: "bloom"},
			Level:    call.LevelModules,
			Codec:    codec(),
			Commands: func() []*command.Spec { return append(writeCommands(), readCommands()...) },
			Examples: datatype.Examples{
				Add: "BF.ADD KEY #",
				Arguments: map[string][]string{"error_rate": {"0.01", "0.5"}, "error": {"0.01", "0.5"}, "iterator": {"0", "2"}, "data": {"x"},
					"capacity": {"1", "1000"}, "expansion": {"1", "2"}},
				Calls: map[string][]string{"bf.reserve": {"destination 0.01 10000000"}},
			},
		},
	}
}

const (
	oneItem   = "O(K) for K hash functions"
	manyItems = "O(N*K) for N items and K hash functions"
	oneChunk  = "O(N) for a chunk of N bytes"
)

func writeCommands() []*command.Spec {
	const flags = command.Write | command.DenyOOM | command.Amplifies
	keys := command.OneKey(command.RW | command.Insert)
	asIs := call.Replicator(call.AsIs)
	return []*command.Spec{
		{Name: "bf.reserve", Usage: "key error_rate:double capacity:integer [EXPANSION expansion:integer] [NONSCALING]",
			Since: "8.0.0", Complexity: "O(N) for a capacity of N", Summary: "Create an empty Bloom filter",
			Flags: flags, Keys: keys, Handler: call.Handler(reserveCommand), Replicate: call.Replicator(replicateReserve),
			Categories: command.CatOnly | command.CatWrite | command.CatFast},
		{Name: "bf.add", Usage: "key item", Since: "8.0.0", Complexity: oneItem,
			Summary: "Add an item to a Bloom filter", Flags: flags, Keys: keys, Handler: call.Handler(addCommand), Replicate: asIs},
		{Name: "bf.madd", Usage: "key item [item ...]", Since: "8.0.0", Complexity: manyItems,
			Summary: "Add items to a Bloom filter", Flags: flags, Keys: keys, Handler: call.Handler(maddCommand), Replicate: asIs},
		{Name: "bf.insert",
			Usage: "key [CAPACITY capacity:integer] [ERROR error:double] [EXPANSION expansion:integer] [NOCREATE] [NONSCALING] " +
				"ITEMS item [item ...]",
			Since: "8.0.0", Complexity: manyItems, Summary: "Add items to a Bloom filter, and say how to create it",
			Flags: flags, Keys: keys, Handler: call.Handler(insertCommand), Replicate: asIs},
		{Name: "bf.loadchunk", Usage: "key iterator:integer data", Since: "8.0.0", Complexity: oneChunk,
			Summary: "Restore a chunk that BF.SCANDUMP has returned", Flags: flags, Keys: command.OneKey(command.RW | command.Update),
			Handler: call.Handler(loadchunkCommand), Replicate: asIs},
	}
}

func readCommands() []*command.Spec {
	const flags = command.ReadOnly | command.Fast
	const onlyRead = command.CatOnly | command.CatRead // Redis does not list the command in @fast
	keys := command.OneKey(command.RO | command.Access)
	return []*command.Spec{
		{Name: "bf.exists", Usage: "key item", Since: "8.0.0", Complexity: oneItem,
			Summary: "Check whether a Bloom filter may have an item", Flags: flags, Keys: keys, Handler: call.Handler(existsCommand),
			Categories: onlyRead},
		{Name: "bf.mexists", Usage: "key item [item ...]", Since: "8.0.0", Complexity: manyItems,
			Summary: "Check which items a Bloom filter may have", Flags: flags, Keys: keys, Handler: call.Handler(mexistsCommand),
			Categories: onlyRead},
		{Name: "bf.card", Usage: "key", Since: "8.0.0", Complexity: "O(1)",
			Summary: "Count the items that were added to a Bloom filter", Flags: flags, Keys: keys, Handler: call.Handler(cardCommand)},
		{Name: "bf.info", Usage: "key [single_value=<CAPACITY | SIZE | FILTERS | ITEMS | EXPANSION>]", Since: "8.0.0", Complexity: "O(1)",
			Summary: "Describe a Bloom filter", Flags: flags, Keys: keys, Handler: call.Handler(infoCommand)},
		{Name: "bf.debug", Usage: "key", Since: "8.0.0", Complexity: "O(N) for N layers",
			Summary: "Describe the layers of a Bloom filter", Flags: flags, Keys: keys, Handler: call.Handler(debugCommand),
			Categories: onlyRead},
		{Name: "bf.scandump", Usage: "key iterator:integer", Since: "8.0.0", Complexity: oneChunk,
			Summary: "Return the next chunk of a Bloom filter", Flags: flags, Keys: keys, Handler: call.Handler(scandumpCommand),
			Categories: onlyRead},
	}
}
