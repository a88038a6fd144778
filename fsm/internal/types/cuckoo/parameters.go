package cuckoo

import (
	"math/bits"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/datatype"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/paged"
	"github.com/redraftdb/redraft/fsm/parameter"
)

const (
	paramCapacity   = "cf-initial-size"
	paramBucketSize = "cf-bucket-size"
	paramIterations = "cf-max-iterations"
	paramExpansion  = "cf-expansion-factor"
	paramMaxLayers  = "cf-max-expansions"
)

// settings say how to create a filter.
type settings struct{ capacity, bucketSize, iterations, expansion int64 }

// defaultSettings returns the defaults of the parameters.
func defaultSettings() settings {
	return settings{capacity: 1024, bucketSize: 2, iterations: 20, expansion: 1}
}

// minCapacity is the capacity of two buckets of the default size.
const minCapacity = 4

// shape returns the shape of a new filter. It has at least two buckets.
func (s settings) shape() shape {
	return shape{buckets: roundUp(max(2, s.capacity/s.bucketSize)), bucketSize: uint64(s.bucketSize), iterations: uint64(s.iterations),
		expansion: roundUp(s.expansion)}
}

// roundUp returns the smallest power of two that is not below n, or 0 for 0.
func roundUp(n int64) uint64 {
	if n == 0 {
		return 0
	}
	return 1 << bits.Len64(uint64(n-1))
}

func parameters() (specs []*parameter.Spec) {
	d := defaultSettings()
	for _, p := range []datatype.IntegerParameter{
		{Name: paramBucketSize, Default: d.bucketSize, Min: 1, Max: maxBucketSize, Help: "default BUCKETSIZE of a new cuckoo filter"},
		{Name: paramCapacity, Default: d.capacity, Min: minCapacity, Max: maxCapacity, Help: "default capacity of a new cuckoo filter"},
		{Name: paramIterations, Default: d.iterations, Min: 1, Max: maxIterations, Help: "default MAXITERATIONS of a new cuckoo filter"},
		{Name: paramExpansion, Default: d.expansion, Max: maxExpansion,
			Help: "default EXPANSION of a new cuckoo filter, where 0 means that it does not grow"},
		{Name: paramMaxLayers, Default: 32, Min: 1, Max: maxLayers + 1, Help: "number of layers at which a cuckoo filter rejects new items"},
	} {
		specs = append(specs, p.Spec())
	}
	return specs
}

// configured returns the settings that the parameters give a new filter.
func configured(ctx *call.Context) settings {
	values, ok := machine.SettingsOf(ctx)
	if !ok {
		return defaultSettings()
	}
	return settings{capacity: values.Int(paramCapacity), bucketSize: values.Int(paramBucketSize), iterations: values.Int(paramIterations),
		expansion: values.Int(paramExpansion)}
}

// layerLimit returns cf-max-expansions, or 0 if there is no limit. The limit does not apply to a command that has already been
// accepted elsewhere: by the source of a migration, or by the source of a move.
func layerLimit(ctx *call.Context) int64 {
	values, ok := machine.SettingsOf(ctx)
	if !ok || ctx.State.Foreign {
		return 0
	}
	return values.Int(paramMaxLayers)
}

// announce is called when the command has created a filter of the given shape. Replicas and the target of a move do not have the
// cluster's parameters. So unless these have their defaults, repeating the command is not enough to get the same filter.
func announce(ctx *call.Context, s shape) {
	if configured(ctx) == defaultSettings() {
		return
	}
	ctx.Result.Effects.Incomplete = true
	if ctx.State.Sends() {
		blank, _ := newFilter(s)
		ctx.Send("CF.LOADCHUNK", ctx.Args[1], call.Decimal(paged.FirstPosition), blank.Header())
	}
}

// replicateReserve sends CF.RESERVE, unless announce has already sent the filter.
func replicateReserve(ctx *call.Context) {
	if configured(ctx) == defaultSettings() {
		call.AsIs(ctx)
	}
}
