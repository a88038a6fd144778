package main

import (
	"slices"
	"strings"
)

// withPeers adds a variant of the first system for each server in options.peers, provided that the first system is a Redis system and does
// not name a binary. The result begins with that system and its variants, which are n systems in all.
func withPeers(o *options, names []string) (all []string, n int) {
	isRedis := slices.ContainsFunc(systems(), func(s system) bool { return s.name == names[0] && s.redis != nil })
	if !isRedis || o.peers == "" {
		return names, 1
	}
	all = []string{names[0]}
	for binary := range strings.SplitSeq(o.peers, ",") {
		all = append(all, names[0]+"="+binary)
	}
	return append(all, names[1:]...), len(all)
}

// fastest returns the index of the system with the highest median rate.
func fastest(samples [][]sample) int {
	var rates []float64
	for _, rounds := range samples {
		rates = append(rates, median(len(rounds), func(i int) float64 { return rounds[i].rate }))
	}
	return slices.Index(rates, slices.Max(rates))
}
