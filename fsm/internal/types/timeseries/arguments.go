package timeseries

import (
	"bytes"
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/value/number"
)

// This file tells the options of a command from its labels. Options may come in any order, but an unknown or repeated one is an error. The
// values of the options are parsed later, in options.go and ranges.go.

// An option is a word, and the number of values that follow it.
type option struct {
	name   string
	values int
}

// An optionSet remembers which options of a list a command has, by their positions.
type optionSet uint16

// take finds a word in a list of options, and adds it to the set. An empty word is what programs send for an option that they leave out.
func (set *optionSet) take(known []option, word []byte) (o option, problem string) {
	if len(word) == 0 {
		return o, ""
	}
	at := slices.IndexFunc(known, func(o option) bool { return command.IsWord(word, o.name) })
	switch {
	case at < 0:
		return o, errUnknownOption(word)
	case *set&(1<<at) != 0:
		return o, errRepeatedOption(known[at].name)
	}
	*set |= 1 << at
	return known[at], ""
}

// seriesArgs are the optional arguments of a command that creates or alters a series.
type seriesArgs struct {
	head, tail words // the options before and after the labels
	labels     words
	hasLabels  bool
}

// after returns the arguments that follow an option.
func (a *seriesArgs) after(option string) (rest words, found bool) {
	if rest, found := a.head.after(option); found {
		return rest, true
	}
	return a.tail.after(option)
}

func (a *seriesArgs) has(option string) bool {
	_, found := a.after(option)
	return found
}

// splitSeriesArgs divides the command's arguments from the position start on. own is an option that only this command has, or empty.
func splitSeriesArgs(ctx *call.Context, start int, own string) (a seriesArgs, problem string) {
	if parsesAsRedis(ctx) {
		return legacySeriesArgs(ctx), ""
	}
	args := words(ctx.Args[start:])
	if len(args) == 0 {
		return a, ""
	}
	all := [...]option{{"LABELS", 0}, {"RETENTION", 1}, {"CHUNK_SIZE", 1}, {"DUPLICATE_POLICY", 1}, {"IGNORE", 2}, {"ENCODING", 1},
		{"COMPRESSED", 0}, {"UNCOMPRESSED", 0}, {own, 1}}
	known := all[:]
	if own == "" {
		known = all[:len(all)-1]
	}
	var seen optionSet
	at := 0
	for at < len(args) && !command.IsWord(args[at], "LABELS") {
		o, problem := seen.take(known, args[at])
		if problem != "" {
			return a, problem
		}
		at += 1 + o.values
	}
	if at >= len(args) {
		return seriesArgs{head: args}, ""
	}

	a = seriesArgs{head: args[:at], labels: args[at+1:], hasLabels: true}
	if last := len(a.labels) - 1; last%2 == 0 && len(a.labels[last]) == 0 { // an option that is left out
		a.labels = a.labels[:last]
	}
	const longestTail = 8
	for end := max(0, len(a.labels)-longestTail) &^ 1; end < len(a.labels); end += 2 {
		if isTail(a.labels[end:], known, seen) {
			a.tail = a.labels[end:]
			a.labels = a.labels[:end]
		}
	}
	if len(a.labels)%2 != 0 {
		return a, errLabels
	}
	return a, a.checkLabelNames()
}

// checkLabelNames returns an error for a label that may be a misplaced option, which Redis would obey. Either guess could lose samples or
// settings. The label is unambiguous if the option also comes before LABELS.
func (a *seriesArgs) checkLabelNames() (problem string) {
	for i := 0; i < len(a.labels); i += 2 {
		switch name := string(a.labels[i]); name {
		case "RETENTION", "CHUNK_SIZE", "ENCODING":
			if !a.has(name) {
				return errMisplacedOption(name)
			}
		}
	}
	return ""
}

// isTail reports whether the last arguments of a command are options, although they follow LABELS. redis-py, go-redis and NRedisStack put
// these four there. They count only in upper case, with valid values, and if they have not come before LABELS.
func isTail(args words, known []option, seen optionSet) bool {
	for len(args) > 0 {
		var isValid bool
		switch string(args[0]) {
		case "IGNORE":
			isValid = isInteger(args.at(1)) && isNumber(args.at(2))
		case "DUPLICATE_POLICY", "ON_DUPLICATE":
			isValid = policyNamed(args.at(1)) != noPolicy
		case "UNCOMPRESSED":
			isValid = len(args) != 2 // otherwise it is the name of the last label
		}
		if !isValid {
			return false
		}
		o, problem := seen.take(known, args[0])
		if problem != "" {
			return false
		}
		args = args[1+o.values:]
	}
	return true
}

func isInteger(arg []byte) bool {
	_, ok := number.ParseInt(arg)
	return ok
}

func isNumber(arg []byte) bool {
	_, ok := number.ParseFloat(arg)
	return ok
}

// queryArgs are the optional arguments of a command that reads ranges, or selects series by their labels.
type queryArgs struct {
	ranges      words // the options for parseRange, with their values
	withLabels  bool
	selected    words // the names in SELECTED_LABELS
	hasSelected bool
	filter      words // everything after FILTER
}

func rangeOptions() []option {
	return []option{{"LATEST", 0}, {"FILTER_BY_TS", 0}, {"FILTER_BY_VALUE", 2}, {"COUNT", 1}, {"ALIGN", 1}, {"AGGREGATION", 2},
		{"BUCKETTIMESTAMP", 1}, {"EMPTY", 0}}
}

func selectionOptions() []option {
	return []option{{"WITHLABELS", 0}, {"SELECTED_LABELS", 0}, {"FILTER", 0}, {"GROUPBY", 0}}
}

// splitQueryArgs divides the options of a query. If there is a problem, the result has the options before it.
func splitQueryArgs(args words, known []option) (a queryArgs, problem string) {
	var seen optionSet
	for len(args) > 0 {
		o, problem := seen.take(known, args[0])
		if problem != "" {
			return a, problem
		}
		end := min(len(args), 1+o.values)
		switch o.name {
		case "FILTER":
			a.filter = args[1:]
			return a, ""
		case "GROUPBY":
			return a, errGroupPlace
		case "WITHLABELS":
			a.withLabels = true
		case "SELECTED_LABELS":
			for end < len(args) && !beginsWithOption(args[end:]) {
				end++
			}
			a.selected = args[1:end]
			a.hasSelected = true
		case "FILTER_BY_TS":
			for end < len(args) && isTimestamp(args[end]) {
				end++
			}
			fallthrough
		default:
			a.ranges = append(a.ranges, args[:end]...)
		}
		args = args[end:]
	}
	return a, ""
}

func isTimestamp(arg []byte) bool {
	_, ok := parseTimestamp(arg)
	return ok
}

// beginsWithOption reports whether the list of SELECTED_LABELS ends before args. A label may be named like an option. So a word is an
// option only if a suitable value follows it or, if the option has no value, if it is in upper case.
func beginsWithOption(args words) bool {
	word, value := args[0], args.at(1)
	switch {
	case command.IsWord(word, "FILTER"):
		return len(args) == 1 || bytes.Contains(value, []byte("="))
	case command.IsWord(word, "COUNT"), command.IsWord(word, "FILTER_BY_TS"):
		return isInteger(value)
	case command.IsWord(word, "FILTER_BY_VALUE"):
		return isNumber(value)
	case command.IsWord(word, "ALIGN"), command.IsWord(word, "BUCKETTIMESTAMP"):
		return isInteger(value) || isStart(value) || isEnd(value)
	case command.IsWord(word, "AGGREGATION"):
		return isInteger(args.at(2))
	case command.IsWord(word, "GROUPBY"):
		return command.IsWord(args.at(2), "REDUCE")
	}
	return string(word) == "LATEST" || string(word) == "WITHLABELS"
}
