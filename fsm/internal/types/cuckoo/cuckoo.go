// Package cuckoo implements cuckoo filters: the CF commands of Redis 8.
//
// A filter stores a fingerprint of one byte for each item, so unlike a Bloom filter it can delete and count items. The filter is a list of
// layers, and each layer is a table of buckets with a few slots each. An item may be in two buckets of each layer. If all of these are
// full, the item evicts a fingerprint in the last layer, which moves to its other bucket and may evict another in turn. If that does not
// end within a limit, the evictions are undone and the filter gets another layer. Compaction moves fingerprints back to earlier layers.
//
// Nothing is random. Sizes, hashes, the choice of slots and the formats match RedisBloom, so both servers get the same bytes from the same
// commands.
package cuckoo

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/datatype"
	"github.com/redraftdb/redraft/fsm/internal/machine"
)

// Component returns the declaration of the type.
func Component() machine.Component {
	return machine.Component{
		Name:       "cuckoo",
		Parameters: parameters,
		Type: &datatype.Type{
			Module:   command.Module{Name: "bf", Version: 80600, Category: "cuckoo"},
			Level:    call.LevelProduction,
			Codec:    codec(),
			Commands: func() []*command.Spec { return append(writeCommands(), readCommands()...) },
			Examples: datatype.Examples{
				Create: "CF.RESERVE KEY 100000",
				Add:    "CF.ADD KEY #",
				Arguments: map[string][]string{"capacity": {"8", "1000"}, "bucketsize": {"1", "4"}, "maxiterations": {"1", "20"},
					"expansion": {"1", "2"}, "iterator": {"0", "2"}, "data": {"x"}},
				Calls: map[string][]string{"cf.reserve": {"destination 10000000"}},
			},
		},
	}
}

const (
	oneItem   = "O(L) for L layers"
	manyItems = "O(N*L) for N items and L layers"
	oneChunk  = "O(N) for a chunk of N bytes"
)

func writeCommands() []*command.Spec {
	const grows = command.Write | command.DenyOOM | command.Amplifies
	const insertUsage = "key [CAPACITY capacity:integer] [NOCREATE] ITEMS item [item ...]"
	inserts := command.OneKey(command.RW | command.Insert)
	updates := command.OneKey(command.RW | command.Update)
	asIs := call.Replicator(call.AsIs)
	return []*command.Spec{
		{Name: "cf.reserve",
			Usage: "key capacity:integer [BUCKETSIZE bucketsize:integer] [MAXITERATIONS maxiterations:integer] [EXPANSION expansion:integer]",
			Since: "8.0.0", Complexity: "O(N) for a capacity of N", Summary: "Create an empty cuckoo filter",
			Flags: grows, Keys: inserts, Handler: call.Handler(reserveCommand), Replicate: call.Replicator(replicateReserve),
			Categories: command.CatOnly | command.CatWrite | command.CatFast},
		{Name: "cf.add", Usage: "key item", Since: "8.0.0", Complexity: oneItem,
			Summary: "Add an item to a cuckoo filter", Flags: grows, Keys: inserts, Handler: call.Handler(addCommand), Replicate: asIs},
		{Name: "cf.addnx", Usage: "key item", Since: "8.0.0", Complexity: oneItem,
			Summary: "Add an item to a cuckoo filter, unless the filter may have it",
			Flags:   grows, Keys: inserts, Handler: call.Handler(addnxCommand), Replicate: asIs},
		{Name: "cf.insert", Usage: insertUsage, Since: "8.0.0", Complexity: manyItems,
			Summary: "Add items to a cuckoo filter", Flags: grows, Keys: inserts, Handler: call.Handler(insertCommand), Replicate: asIs},
		{Name: "cf.insertnx", Usage: insertUsage, Since: "8.0.0", Complexity: manyItems,
			Summary: "Add items to a cuckoo filter, except those that it may have",
			Flags:   grows, Keys: inserts, Handler: call.Handler(insertnxCommand), Replicate: asIs},
		{Name: "cf.del", Usage: "key item", Since: "8.0.0", Complexity: oneItem + ", and sometimes that of CF.COMPACT",
			Summary: "Delete one occurrence of an item from a cuckoo filter", Flags: command.Write | command.Fast,
			Keys: command.OneKey(command.RW | command.Delete), Handler: call.Handler(delCommand), Replicate: asIs,
			Categories: command.CatOnly | command.CatWrite},
		{Name: "cf.compact", Usage: "key", Since: "8.0.0", Complexity: "O(N*L) for a size of N and L layers",
			Summary: "Move the items of a cuckoo filter to its first layers, and free the empty layers at its end",
			Flags:   command.Write, Keys: updates, Handler: call.Handler(compactCommand), Replicate: asIs,
			Differs: "It is a write. Redis declares it as read-only, although it changes the filter."},
		{Name: "cf.loadchunk", Usage: "key iterator:integer data", Since: "8.0.0", Complexity: oneChunk,
			Summary: "Restore a chunk that CF.SCANDUMP has returned",
			Flags:   grows, Keys: updates, Handler: call.Handler(loadchunkCommand), Replicate: asIs},
	}
}

func readCommands() []*command.Spec {
	const flags = command.ReadOnly | command.Fast
	const onlyRead = command.CatOnly | command.CatRead // Redis does not list the command in @fast
	keys := command.OneKey(command.RO | command.Access)
	return []*command.Spec{
		{Name: "cf.exists", Usage: "key item", Since: "8.0.0", Complexity: oneItem,
			Summary: "Check whether a cuckoo filter may have an item", Flags: flags, Keys: keys, Handler: call.Handler(existsCommand),
			Categories: onlyRead},
		{Name: "cf.mexists", Usage: "key item [item ...]", Since: "8.0.0", Complexity: manyItems,
			Summary: "Check which items a cuckoo filter may have", Flags: flags, Keys: keys, Handler: call.Handler(mexistsCommand),
			Categories: onlyRead},
		{Name: "cf.count", Usage: "key item", Since: "8.0.0", Complexity: oneItem,
			Summary: "Estimate how many times an item is in a cuckoo filter", Flags: flags, Keys: keys, Handler: call.Handler(countCommand),
			Categories: onlyRead},
		{Name: "cf.info", Usage: "key", Since: "8.0.0", Complexity: "O(1)",
			Summary: "Describe a cuckoo filter", Flags: flags, Keys: keys, Handler: call.Handler(infoCommand)},
		{Name: "cf.debug", Usage: "key", Since: "8.0.0", Complexity: "O(1)",
			Summary: "Describe a cuckoo filter in one line", Flags: flags, Keys: keys, Handler: call.Handler(debugCommand),
			Categories: onlyRead},
		{Name: "cf.scandump", Usage: "key iterator:integer", Since: "8.0.0", Complexity: oneChunk,
			Summary: "Return the next chunk of a cuckoo filter", Flags: flags, Keys: keys, Handler: call.Handler(scandumpCommand),
			Categories: onlyRead},
	}
}
