package bloom

import (
	"strconv"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/datatype"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/paged"
	"github.com/redraftdb/redraft/fsm/parameter"
	"github.com/redraftdb/redraft/fsm/value/number"
)

const (
	paramErrorRate = "bf-error-rate"
	paramCapacity  = "bf-initial-size"
	paramExpansion = "bf-expansion-factor"
)

// defaultSettings returns the defaults of the parameters.
func defaultSettings() settings { return settings{capacity: 100, errorRate: 0.01, expansion: 2} }

func parameters() []*parameter.Spec {
	d := defaultSettings()
	return []*parameter.Spec{
		{Name: paramErrorRate, Default: formatRate(d.errorRate), Level: call.LevelProduction, Check: checkErrorRate, Usage: "rate",
			Help: "default error rate of a new Bloom filter; above 0 and below 1. A rate above 0.25 is reduced to 0.25"},
		datatype.IntegerParameter{Name: paramCapacity, Default: d.capacity, Min: 1, Max: maxCapacity,
			Help: "default capacity of a new Bloom filter"}.Spec(),
		datatype.IntegerParameter{Name: paramExpansion, Default: d.expansion, Max: maxExpansion,
			Help: "default EXPANSION of a new Bloom filter, where 0 means NONSCALING"}.Spec(),
	}
}

func formatRate(rate float64) string { return strconv.FormatFloat(rate, 'g', -1, 64) }

func checkErrorRate(value string) (string, error) {
	var s settings
	switch s.setErrorRate([]byte(value)) {
	case errRate:
		return "", datatype.ErrInvalidValue(paramErrorRate)
	case errRateRange:
		return "", datatype.ErrOutOfRange(paramErrorRate, rateInterval)
	}
	return formatRate(s.errorRate), nil
}

// configured returns the settings that the parameters give a new filter.
func configured(ctx *call.Context) settings {
	values, ok := machine.SettingsOf(ctx)
	if !ok {
		return defaultSettings()
	}
	rate, _ := number.ParseFloat([]byte(values.Text(paramErrorRate)))
	expansion := values.Int(paramExpansion)
	return settings{capacity: values.Int(paramCapacity), errorRate: rate, expansion: expansion, nonScaling: expansion == 0}
}

// announce is called for a filter that the command has created, before any item is added. Replicas and the target of a move do not have
// the cluster's parameters. So unless these have their defaults, repeating the command is not enough to get the same filter.
func announce(ctx *call.Context, f *filter) {
	if configured(ctx) == defaultSettings() {
		return
	}
	ctx.Result.Effects.Incomplete = true
	if ctx.State.Sends() {
		ctx.Send("BF.LOADCHUNK", ctx.Args[1], call.Decimal(paged.FirstPosition), f.Header())
	}
}

// replicateReserve sends BF.RESERVE, unless announce has already sent the filter.
func replicateReserve(ctx *call.Context) {
	if configured(ctx) == defaultSettings() {
		call.AsIs(ctx)
	}
}
