package main

import (
	"errors"
	"fmt"

	"github.com/redraftdb/redraft/cmd/bench/load"
)

// A feature is something whose cost for SET is measured. It gets its own cluster, so that what it stores does not slow the plain writes.
type feature struct {
	without, with string               // labels
	prepareBoth   func(*cluster) error // for the cluster without the feature too; may be nil
	prepare       func(*cluster) error
	measure       func(workload, *cluster) (sample, error)
	report        func() // prints more about the last workload; may be nil
}

// compare runs the chosen workloads, alternately without and with the feature.
func (f feature) compare(o *options, name string, chosen []string) error {
	list, err := chooseSetWorkloads(chosen)
	if err != nil {
		return err
	}
	clusters, err := startAll(o, []string{name, name})
	defer stopAll(clusters)
	if err != nil {
		return err
	}
	for i := 0; f.prepareBoth != nil && i < len(clusters); i++ {
		if err := f.prepareBoth(clusters[i]); err != nil {
			return err
		}
	}
	if err := f.prepare(clusters[1]); err != nil {
		return err
	}
	labels := []string{f.without, f.with}
	width := labelWidth(labels)
	printHeading(width)
	for _, w := range list {
		samples, err := inRounds(o, labels, func(i int) (sample, error) {
			if i == 0 {
				return measure(o, w, clusters[i])
			}
			return f.measure(w, clusters[i])
		})
		if err != nil {
			return fmt.Errorf("%s, %w", w.name, err)
		}
		for i, label := range labels {
			printSamples(w.name, width, label, samples[i], samples[0])
		}
		if f.report != nil {
			f.report()
		}
	}
	return nil
}

// chooseSetWorkloads returns the workloads with the given names. There must be at least one, and they must send only SET.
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
