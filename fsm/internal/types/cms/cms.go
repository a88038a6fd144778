// Package cms implements count-min sketches: the CMS commands of Redis 8.
//
// A sketch is a table of 32-bit counters. An item has one counter in each row, which a hash selects. Increasing the item increases all of
// them, and the smallest is the estimate of its count. Other items share these counters, so the estimate may be too high, but never too
// low. Sizes, hashes and formats match RedisBloom bit for bit, so a sketch can move between the two servers.
package cms

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/datatype"
	"github.com/redraftdb/redraft/fsm/internal/machine"
)

// Component returns the declaration of the type.
func Component() machine.Component {
	return machine.Component{
		Name: "cms",
		Type: &datatype.Type{
			Module:   command.Module{Name: "bf", Version: 80600, Category: "cms"},
			Level:    call.LevelProduction,
			Codec:    codec(),
			Commands: commands,
			Examples: datatype.Examples{
				Create: "CMS.INITBYDIM KEY 20000 5",
				Add:    "CMS.INCRBY KEY # 1",
				Arguments: map[string][]string{"width": {"1", "100"}, "depth": {"1", "5"}, "error": {"0.01", "0.5"},
					"probability": {"0.01", "0.5"}, "increment": {"1", "1000"}, "weight": {"1", "2"}},
				Calls: map[string][]string{"cms.initbydim": {"destination 1000000 5"}, "cms.initbyprob": {"destination 0.000001 0.01"},
					"cms.merge": {"KEY 1 KEY", "KEY 2 KEY KEY WEIGHTS 2 -1"}},
			},
		},
	}
}

func commands() []*command.Spec {
	const write = command.Write | command.DenyOOM
	const creation, manyItems = "O(N) for N counters", "O(N*D) for N items and a depth of D"
	created := command.OneKey(command.RW | command.Insert)
	changed := command.OneKey(command.RW | command.Access | command.Update)
	read := command.OneKey(command.RO | command.Access)
	asIs := call.Replicator(call.AsIs)
	return []*command.Spec{
		{Name: "cms.initbydim", Usage: "key width:integer depth:integer", Since: "8.0.0", Complexity: creation,
			Summary: "Create a count-min sketch of a given size", Flags: write | command.Amplifies, Keys: created,
			Handler: call.Handler(initbydimCommand), Replicate: asIs, Categories: command.CatOnly | command.CatWrite | command.CatFast},
		{Name: "cms.initbyprob", Usage: "key error:double probability:double", Since: "8.0.0", Complexity: creation,
			Summary: "Create a count-min sketch of a given accuracy", Flags: write | command.Amplifies, Keys: created,
			Handler: call.Handler(initbyprobCommand), Replicate: call.Replicator(replicateDimensions),
			Categories: command.CatOnly | command.CatWrite | command.CatFast},
		{Name: "cms.incrby", Usage: "key item increment:integer [item increment:integer ...]", Since: "8.0.0", Complexity: manyItems,
			Summary: "Increase the counts of items in a count-min sketch", Flags: write, Keys: changed,
			Handler: call.Handler(incrbyCommand), Replicate: asIs},
		{Name: "cms.merge", Usage: "destination numkeys source [source ...] [WEIGHTS weight:integer [weight:integer ...]]", Since: "8.0.0",
			Complexity: "O(N*K) for K sketches of N counters", Summary: "Overwrite a count-min sketch with the weighted sum of others",
			Flags: write, Keys: command.Keys(command.OneKey(command.RW|command.Update), command.KeyNum(2, command.RO|command.Access)),
			Handler: call.Handler(mergeCommand), Replicate: asIs,
			Differs: "The sources are declared as keys, so ACL rules apply to them."},
		{Name: "cms.query", Usage: "key item [item ...]", Since: "8.0.0", Complexity: manyItems,
			Summary: "Estimate the counts of items in a count-min sketch", Flags: command.ReadOnly, Keys: read,
			Handler: call.Handler(queryCommand)},
		{Name: "cms.info", Usage: "key", Since: "8.0.0", Complexity: "O(1)",
			Summary: "Describe a count-min sketch", Flags: command.ReadOnly | command.Fast, Keys: read, Handler: call.Handler(infoCommand)},
	}
}
