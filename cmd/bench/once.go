package main

import (
	"errors"
	"fmt"

	"github.com/redraftdb/redraft/cmd/bench/load"
)

// once compares writes that have a new token each with plain writes. Each kind has its own cluster, so that the stored tokens do not slow
// the plain writes.
func once(o *options, name string, chosen []string) error {
	list, err := chooseSetWorkloads(chosen)
	if err != nil {
		return err
	}
	clusters, err := startAll(o, []string{name, name})
	defer stopAll(clusters)
	if err != nil {
		return err
	}
	if _, err := clusters[1].nodes[0].Ask(replyTimeout, "RAFT", "ONCE", "first", "SET", probeKey, "1"); err != nil {
		return fmt.Errorf("%s refuses a token: %w", name, err)
	}
	labels, commands := []string{"without tokens", "with tokens"}, []load.Command{load.Set, load.SetOnce}
	width := labelWidth(labels)
	printHeading(width)
	for _, w := range list {
		samples, err := inRounds(o, labels, func(i int) (sample, error) {
			w.mix = []load.Share{{Command: commands[i], Weight: 1}}
			return measure(o, w, clusters[i])
		})
		if err != nil {
			return fmt.Errorf("%s %w", w.name, err)
		}
		for i, label := range labels {
			printSamples(w.name, width, label, samples[i], samples[0])
		}
	}
	return nil
}

// chooseSetWorkloads returns the workloads with the given names. There must be one, and they must send only SET.
func chooseSetWorkloads(chosen []string) ([]workload, error) {
	if len(chosen) == 0 {
		return nil, errors.New("name a workload that sends only SET, such as W2")
	}
	list, err := chooseWorkloads(chosen)
	for _, w := range list {
		if len(w.mix) != 1 || w.mix[0].Command != load.Set {
			return nil, fmt.Errorf("%s cannot be used here: name a workload such as W2", w.name)
		}
	}
	return list, err
}
