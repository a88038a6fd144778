package config

import (
	"errors"
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm/parameter"
)

// trafficParameters returns the COMMANDLOG parameters that have no SLOWLOG equivalent, and the parameter of CLUSTER SLOT-STATS.
func trafficParameters() []*parameter.Spec {
	return []*parameter.Spec{
		{Name: "commandlog-request-larger-than", Kind: parameter.Int, Default: "1048576", Min: -1, Max: max64, Usage: "bytes",
			Help: "request size at which a command is recorded in the log of large requests; -1 to disable"},
		{Name: "commandlog-large-request-max-len", Kind: parameter.Int, Default: "128", Max: max64, Usage: "entries",
			Help: "maximum number of entries in the log of large requests"},
		{Name: "commandlog-reply-larger-than", Kind: parameter.Int, Default: "1048576", Min: -1, Max: max64, Usage: "bytes",
			Help: "reply size at which a command is recorded in the log of large replies; -1 to disable"},
		{Name: "commandlog-large-reply-max-len", Kind: parameter.Int, Default: "128", Max: max64, Usage: "entries",
			Help: "maximum number of entries in the log of large replies"},
		{Name: "cluster-slot-stats-enabled", Default: "no", Check: checkSlotStats, Usage: "metric…",
			Help: "statistics that CLUSTER SLOT-STATS shows besides the key count: any of cpu, net and mem, yes for all, or no"},
	}
}

// checkSlotStats returns the canonical form of cluster-slot-stats-enabled.
func checkSlotStats(value string) (string, error) {
	words := strings.Split(strings.ToLower(value), " ")
	kinds := []string{"cpu", "net", "mem"}
	if slices.ContainsFunc(words, func(w string) bool { return w != "yes" && w != "no" && !slices.Contains(kinds, w) }) {
		return "", errors.New("argument(s) must be one of the following: no, yes, cpu, net, mem")
	}
	named := slices.DeleteFunc(slices.Clone(kinds), func(k string) bool { return !slices.Contains(words, k) })
	switch {
	case len(named) == len(kinds) || slices.Contains(words, "yes"):
		return "yes", nil
	case len(named) == 0:
		return "no", nil
	default:
		return strings.Join(named, " "), nil
	}
}
