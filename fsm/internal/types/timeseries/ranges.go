package timeseries

import (
	"cmp"
	"math"
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/types/timeseries/aggregate"
	"github.com/redraftdb/redraft/fsm/value/number"
)

// A rangeQuery holds the arguments that TS.RANGE and its relatives share.
type rangeQuery struct {
	aggregate.Query
	latest bool  // a destination also has the open bucket of its rule
	count  int64 // the most samples to return
}

// parseTimestamp parses a number that is not negative.
func parseTimestamp(arg []byte) (time int64, ok bool) {
	time, ok = number.ParseInt(arg)
	return time, ok && time >= 0
}

// parseBounds parses the two ends of a range.
func parseBounds(args words) (from, to int64, problem string) {
	from, ok := parseTimestamp(args[0])
	if !ok && string(args[0]) != "-" {
		return 0, 0, errFrom
	}
	to, ok = parseTimestamp(args[1])
	if string(args[1]) == "+" {
		to = math.MaxInt64
	} else if !ok {
		return 0, 0, errTo
	}
	return from, to, ""
}

// parseRangeCommand parses the arguments of TS.RANGE or TS.REVRANGE that follow the key.
func parseRangeCommand(args words, reverse, legacy bool) (q rangeQuery, problem string) {
	if legacy {
		return parseRange(args, reverse, true)
	}
	parts, unknown := splitQueryArgs(args[2:], rangeOptions())
	q, problem = parseRange(slices.Concat(args[:2], parts.ranges), reverse, false)
	return q, cmp.Or(problem, unknown)
}

// parseRange parses the two ends of a range, and the options that follow.
func parseRange(args words, reverse, legacy bool) (q rangeQuery, problem string) {
	q.Reverse = reverse
	q.Legacy = legacy
	q.latest = args.index("LATEST") >= 0
	q.From, q.To, problem = parseBounds(args)
	return q, cmp.Or(problem, q.parseCount(args), q.parseBuckets(args), q.parseAlign(args), q.parseValues(args), q.parseTimes(args))
}

func (q *rangeQuery) parseCount(args words) (problem string) {
	q.count = math.MaxInt64
	for i := 1; i < len(args); i++ {
		isAggregator := command.IsWord(args[i-1], "AGGREGATION") || command.IsWord(args[i-1], "REDUCE")
		if isAggregator || !command.IsWord(args[i], "COUNT") {
			continue
		}
		var ok bool
		q.count, ok = number.ParseInt(args.at(i + 1))
		switch {
		case i == len(args)-1:
			return errNoCount
		case !ok:
			return errCount
		case q.count < 1:
			return errCountRange
		}
		break
	}
	return ""
}

// parseAggregation parses what follows the word AGGREGATION.
func parseAggregation(args words) (kind aggregate.Kind, duration int64, problem string) {
	kind = aggregate.Parse(args.at(0))
	duration, ok := number.ParseInt(args.at(1))
	switch {
	case !ok:
		problem = errAggregation
	case kind == aggregate.None:
		problem = errAggregator
	case duration <= 0:
		problem = errDuration
	}
	return kind, duration, problem
}

func (q *rangeQuery) parseBuckets(args words) (problem string) {
	at := args.index("AGGREGATION")
	if at < 0 {
		return ""
	}
	q.Kind, q.Buckets.Duration, problem = parseAggregation(args[at+1:])
	empty, stamp := args.index("EMPTY"), args.index("BUCKETTIMESTAMP")
	q.Empty = empty >= 0
	switch {
	case problem != "":
		return problem
	case q.Empty && empty != at+3 && empty != at+5:
		return errEmptyPlace
	case stamp < 0:
		return ""
	case stamp != at+3 && stamp != at+4:
		return errStampPlace
	case stamp == len(args)-1:
		return errArity
	}
	switch word := args[stamp+1]; {
	case isEnd(word):
		q.Offset = q.Buckets.Duration
	case string(word) == "~" || command.IsWord(word, "MID"):
		q.Offset = q.Buckets.Duration / 2
	case !isStart(word):
		return errStamp
	}
	return ""
}

func isStart(word []byte) bool { return string(word) == "-" || command.IsWord(word, "START") }

func isEnd(word []byte) bool { return string(word) == "+" || command.IsWord(word, "END") }

func (q *rangeQuery) parseAlign(args words) (problem string) {
	rest, found := args.after("ALIGN")
	if !found {
		return ""
	}
	word := rest.at(0)
	time, isTime := parseTimestamp(word)
	switch {
	case len(rest) == 0:
		return errArity
	case !isTime && !isStart(word) && !isEnd(word):
		return errAlign
	case q.Kind == aggregate.None:
		return errAlignAlone
	case isStart(word) && string(args[0]) == "-":
		return errAlignStart
	case isEnd(word) && string(args[1]) == "+":
		return errAlignEnd
	case isStart(word):
		time = q.From
	case isEnd(word):
		time = q.To
	}
	q.Buckets.Align = time
	return ""
}

func (q *rangeQuery) parseValues(args words) (problem string) {
	var rest words
	rest, q.ByValue = args.after("FILTER_BY_VALUE")
	if !q.ByValue {
		return ""
	}
	var hasMin, hasMax bool
	q.Min, hasMin = number.ParseFloat(rest.at(0))
	q.Max, hasMax = number.ParseFloat(rest.at(1))
	switch {
	case len(rest) < 2:
		return errNoValueRange
	case !hasMin:
		return errMin
	case !hasMax:
		return errMax
	}
	return ""
}

func (q *rangeQuery) parseTimes(args words) (problem string) {
	rest, found := args.after("FILTER_BY_TS")
	if !found {
		return ""
	}
	if q.Legacy {
		rest = rest[:min(len(rest), maxLegacyTimes)]
	}
	for _, arg := range rest {
		time, ok := parseTimestamp(arg)
		if !ok {
			break
		}
		q.Times = append(q.Times, time)
	}
	if q.Times == nil {
		return errNoTimes
	}
	slices.Sort(q.Times)
	q.Times = slices.Compact(q.Times)
	return ""
}
