// Package scenario plays one run: clients work on a cluster while faults are injected, and afterwards everything is checked.
//
//  1. The workloads are prepared, and their clients start.
//  2. The faults are injected, one after the other.
//  3. All faults end. Every node has to recover by itself, and then every client has to make progress.
//  4. The clients stop. All copies of each group must have the same state, and each workload checks what its clients have seen.
//  5. The history of all commands must be possible at the consistency levels that they used.
package scenario

import (
	"errors"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/internal/inject"
	"github.com/redraftdb/redraft/cmd/faults/internal/testbed"
	"github.com/redraftdb/redraft/cmd/faults/internal/workload"
)

// Run is one run of a workload and faults on a cluster.
type Run struct {
	Cluster  *testbed.Cluster
	Load     *workload.Load
	Injector *inject.Injector

	// Violations lists what went wrong: a wrong answer to a client, or a mistake by a node.
	Violations []string
	// Took is how long the clients were working.
	Took time.Duration

	hasFinalValues bool // the history includes the final values
}

// New returns a run on a cluster that has been started.
func New(c *testbed.Cluster, load workload.Options, faults inject.Options) *Run {
	return &Run{Cluster: c, Load: workload.New(c, load), Injector: inject.New(c, faults)}
}

// Play performs steps 1 to 4 of the package comment. An error means that the run could not be played, for instance for lack of permission.
func (r *Run) Play(faults iter.Seq[inject.Fault]) error {
	defer r.checkNodes()
	if err := r.Load.Prepare(); err != nil {
		return err
	}
	recovered, err := r.work(faults)
	if !recovered {
		return err
	}
	r.RecordViolation(r.Cluster.Agree())
	r.RecordViolation(r.Injector.CheckAbandoned())
	for _, violation := range r.Load.Check() {
		r.RecordViolation(violation)
	}
	r.hasFinalValues = true
	return nil
}

// work lets the clients work from before the first fault until the cluster has recovered, and reports whether it recovered.
func (r *Run) work(faults iter.Seq[inject.Fault]) (recovered bool, err error) {
	r.Load.Start()
	defer func() {
		r.Took = time.Since(r.Load.History.Began)
		r.Load.Stop()
	}()
	if err := r.Injector.Run(faults); err != nil {
		return false, err
	}
	r.RecordViolation(r.Injector.Violations())
	r.Load.Calm()
	if err := r.Cluster.Heal(); err != nil {
		r.RecordViolation(err)
		return false, nil
	}
	r.RecordViolation(r.Load.AwaitProgress())
	r.Cluster.Journal.Note("the clients stop")
	return true, nil
}

// checkNodes looks for nodes that have exited by themselves, or have logged a panic.
func (r *Run) checkNodes() {
	for _, n := range r.Cluster.Nodes {
		r.RecordViolation(errors.Join(n.CheckLog(), n.Failure()))
	}
}

// CheckHistory performs step 5, if Play got as far as reading the final values. It must be called in real time, not in simulated time.
func (r *Run) CheckHistory() {
	if r.hasFinalValues {
		r.Violations = append(r.Violations, r.Load.CheckHistory()...)
	}
}

// RecordViolation records an error as a violation. It ignores nil.
func (r *Run) RecordViolation(err error) {
	if err != nil && !slices.Contains(r.Violations, err.Error()) {
		r.Violations = append(r.Violations, err.Error())
	}
}

// Work says in one line what the clients have done.
func (r *Run) Work() string {
	if r.Load.History == nil {
		return "no client has started"
	}
	var parts []string
	for _, w := range r.Load.Workloads {
		parts = append(parts, w.String())
	}
	return strings.Join(parts, ", ")
}
