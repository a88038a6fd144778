package timeseries

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/settings"
	"github.com/redraftdb/redraft/fsm/internal/types/timeseries/aggregate"
	"github.com/redraftdb/redraft/fsm/parameter"
	"github.com/redraftdb/redraft/fsm/value/number"
)

const (
	paramCompaction  = "ts-compaction-policy"
	paramEncoding    = "ts-encoding"
	paramRetention   = "ts-retention-policy"
	paramChunkSize   = "ts-chunk-size-bytes"
	paramPolicy      = "ts-duplicate-policy"
	paramIgnoreTime  = "ts-ignore-max-time-diff"
	paramIgnoreValue = "ts-ignore-max-val-diff"
)

func parameters() []*parameter.Spec {
	specs := []*parameter.Spec{
		{Name: paramCompaction, Check: checkCompaction, Usage: "rules",
			Help: "rules for each time series that TS.ADD, TS.INCRBY or TS.DECRBY creates, such as avg:1M:7d;max:1h:0"},
		{Name: paramEncoding, Kind: parameter.Enum, Values: []string{compressed, uncompressed}, Default: compressed,
			Help: "the encoding of the time series that ts-compaction-policy creates"},
		{Name: paramRetention, Kind: parameter.Int, Max: math.MaxInt64, Default: "0", Usage: "milliseconds",
			Help: "the retention of a new time series; 0 keeps all samples"},
		{Name: paramChunkSize, Kind: parameter.Int, Min: minChunkSize, Max: maxChunkSize, Default: "4096", Check: checkChunkSize,
			Usage: "bytes", Help: "the size of the chunks of a new time series; a multiple of 8"},
		{Name: paramPolicy, Kind: parameter.Enum, Values: policyNames[block:], Default: policyNames[block],
			Help: "what a new time series does with a sample whose timestamp exists already"},
		{Name: paramIgnoreTime, Kind: parameter.Int, Max: math.MaxInt64, Default: "0", Usage: "milliseconds",
			Help: "the first number of IGNORE for a new time series"},
		{Name: paramIgnoreValue, Default: "0.000000", Check: checkIgnoreValue, Usage: "number",
			Help: "the second number of IGNORE for a new time series"},
		{Name: "ts-num-threads", Kind: parameter.Int, Min: 1, Max: 16, Default: "3", Flags: parameter.Immutable,
			Reason: "queries across groups need no threads of their own", Help: "has no effect"},
	}
	for _, spec := range specs {
		spec.Level = call.LevelProduction
	}
	return specs
}

// settingsOf returns the replicated parameters. An effect that is replayed has none; see call.State.Replaying.
func settingsOf(ctx *call.Context) *settings.Values { return &machine.ContextOf(ctx).State.Settings }

// defaultOptions returns the options of a new series.
func defaultOptions(ctx *call.Context) options {
	v := settingsOf(ctx)
	ignoreValue, _ := strconv.ParseFloat(v.Text(paramIgnoreValue), 64)
	return options{retention: v.Int(paramRetention), chunkSize: int(v.Int(paramChunkSize)), policy: defaultPolicy(ctx),
		ignoreTime: v.Int(paramIgnoreTime), ignoreValue: ignoreValue}
}

func defaultPolicy(ctx *call.Context) policy {
	if ctx.State.Replaying { // effects state their policy
		return block
	}
	return policyNamed([]byte(settingsOf(ctx).Text(paramPolicy)))
}

func checkChunkSize(value string) (string, error) {
	if size, _ := strconv.Atoi(value); size%8 != 0 {
		return "", errors.New(textChunkSize)
	}
	return value, nil
}

func checkIgnoreValue(value string) (string, error) {
	v, ok := number.ParseFloat([]byte(value))
	if !ok || v < 0 || v > math.MaxFloat64 {
		return "", fmt.Errorf("Invalid value for `%s`: it must be a finite number that is not negative", paramIgnoreValue)
	}
	v = math.Abs(v)
	text := strconv.FormatFloat(v, 'f', 6, 64)
	if rounded, _ := strconv.ParseFloat(text, 64); rounded != v {
		text = strconv.FormatFloat(v, 'g', -1, 64)
	}
	return text, nil
}

// A defaultRule is an element of ts-compaction-policy: aggregator:duration:retention, optionally followed by :alignment.
type defaultRule struct {
	kind      aggregate.Kind
	buckets   aggregate.Buckets
	retention int64 // of the destination
}

// maxDefaultRules limits how many keys a single sample can create.
const maxDefaultRules = 64

// timeUnits are the units of ts-compaction-policy, from the longest on.
var timeUnits = [...]struct {
	letter string
	ms     int64
}{{"d", 24 * 3600_000}, {"h", 3600_000}, {"M", 60_000}, {"s", 1000}, {"m", 1}}

func parseCompaction(text string) (rules []defaultRule, ok bool) {
	for element := range strings.FieldsFuncSeq(text, func(r rune) bool { return r == ';' }) {
		fields := strings.Split(element, ":")
		if len(fields) < 3 || len(fields) > 4 {
			return nil, false
		}
		var times [3]int64
		for i, field := range fields[1:] {
			times[i], ok = parseDuration(field)
			if !ok {
				return nil, false
			}
		}
		r := defaultRule{aggregate.Parse([]byte(fields[0])), aggregate.Buckets{Duration: times[0], Align: times[2]}, times[1]}
		if r.kind == aggregate.None || r.buckets.Duration == 0 {
			return nil, false
		}
		rules = append(rules, r)
	}
	return rules, true
}

func parseDuration(text string) (ms int64, ok bool) {
	for _, unit := range timeUnits {
		if digits, found := strings.CutSuffix(text, unit.letter); found {
			n, err := strconv.ParseUint(digits, 10, 63)
			return int64(n) * unit.ms, err == nil && int64(n) <= math.MaxInt64/unit.ms
		}
	}
	return 0, text == "0"
}

func formatDuration(ms int64) (text string) {
	for _, unit := range timeUnits {
		if ms%unit.ms == 0 {
			text = strconv.FormatInt(ms/unit.ms, 10) + unit.letter
			break
		}
	}
	return text
}

func checkCompaction(value string) (string, error) {
	rules, ok := parseCompaction(value)
	if !ok {
		return "", fmt.Errorf("Invalid compaction policy: %.200s", value)
	}
	if len(rules) > maxDefaultRules {
		return "", fmt.Errorf("a compaction policy can have at most %d rules", maxDefaultRules)
	}
	elements := make([]string, len(rules))
	for i, r := range rules {
		elements[i] = r.kind.Lower() + ":" + formatDuration(r.buckets.Duration) + ":" + formatDuration(r.retention)
		if r.buckets.Align != 0 {
			elements[i] += ":" + formatDuration(r.buckets.Align)
		}
	}
	return strings.Join(elements, ";"), nil
}

// destOf returns the key of the series that the rule writes to for a source.
func (r defaultRule) destOf(source []byte) []byte {
	key := fmt.Appendf(nil, "%s_%s_%d", source, r.kind, r.buckets.Duration)
	if r.buckets.Align != 0 {
		key = fmt.Appendf(key, "_%d", r.buckets.Align)
	}
	return key
}
