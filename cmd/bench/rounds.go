package main

import (
	"fmt"
	"slices"
)

// startAll starts the systems with the given names. Even if it fails, it returns the clusters that have started, so that the caller can
// stop them.
func startAll(o *options, names []string) (clusters []*cluster, err error) {
	for _, name := range names { // check all running servers before any of them gets keys
		if !isRemote(name) {
			continue
		}
		if _, err := attach(o, name); err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
	}
	for _, name := range names {
		c, err := start(o, name)
		if err != nil {
			return clusters, fmt.Errorf("starting %s: %w", name, err)
		}
		clusters = append(clusters, c)
	}
	return clusters, nil
}

func stopAll(clusters []*cluster) {
	for _, c := range clusters {
		c.stop()
	}
}

// inRounds measures each system once in each round, so that a change in the machine's load affects all of them alike. measure gets
// the index of the system in names. The samples are indexed by system, and then by round.
func inRounds[S any](o *options, names []string, measure func(system int) (S, error)) ([][]S, error) {
	samples := make([][]S, len(names))
	for range o.rounds {
		for i, name := range names {
			s, err := measure(i)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", name, err)
			}
			samples[i] = append(samples[i], s)
		}
	}
	return samples, nil
}

// median returns the median of n values. n must be at least 1.
func median(n int, value func(i int) float64) float64 {
	list := make([]float64, n)
	for i := range list {
		list[i] = value(i)
	}
	slices.Sort(list)
	return (list[(n-1)/2] + list[n/2]) / 2
}
