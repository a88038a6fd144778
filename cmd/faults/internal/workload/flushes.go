package workload

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/history"
	"github.com/redraftdb/redraft/cmd/faults/internal/testbed"
)

// Flushes flushes database 0 while transactions increment a counter in each busy slot. Whatever a client reads, the counters must be equal, and
// all or none of them must exist. The flushes delete the keys of other workloads, so only those that store nothing can be in the same run.
type Flushes struct {
	clients                    []*crossClient
	flushes, increments, reads atomic.Int64
}

const flushedPattern = "together*"

func flushedCounters() (keys []string) {
	for n := range testbed.BusyTags {
		keys = append(keys, fmt.Sprintf("together%d{%s}", n, testbed.BusyTag(n)))
	}
	return keys
}

// Prepare implements Workload.
func (*Flushes) Prepare(l *Load) error { return l.needsLevel(orderLevel) }

// Start implements Workload.
func (f *Flushes) Start(l *Load) {
	for range 3 {
		f.clients = append(f.clients, l.startCrossClient("increments", false, 5*time.Millisecond, f.increment))
	}
	f.clients = append(f.clients, l.startCrossClient("listings", false, 60*time.Millisecond, f.read))
	f.clients = append(f.clients, l.startCrossClient("flushes", false, 60*time.Millisecond, f.flush))
}

func (f *Flushes) increment(c *crossClient) {
	r := crossRequest{multi: true}
	for _, key := range flushedCounters() {
		r.commands = append(r.commands, []string{"INCR", key})
	}
	answers, result := c.request(r)
	if result != history.Acknowledged {
		return
	}
	f.increments.Add(1)
	if err := checkTogether(answers); err != nil {
		c.fail("EXEC: %v", err)
	}
}

// read lists the counters with KEYS, or reads them with MGET.
func (f *Flushes) read(c *crossClient) {
	lists := c.chance(40)
	r := oneCommand(append([]string{"MGET"}, flushedCounters()...)...)
	if lists {
		r = oneCommand("KEYS", flushedPattern)
	}
	answers, result := c.request(r)
	if result != history.Acknowledged {
		return
	}
	f.reads.Add(1)
	found, _ := answers[0].([]any)
	if lists && len(found) != 0 && len(found) != testbed.BusyTags {
		c.fail("KEYS has found a part of a transaction: %v", found)
	}
	if err := checkTogether(found); err != nil && !lists {
		c.fail("MGET: %v", err)
	}
}

// flush writes a key, flushes, and checks that the key is gone.
func (f *Flushes) flush(c *crossClient) {
	key := fmt.Sprintf("doomed%d{%s}", c.seq, testbed.BusyTag(c.seq))
	name := []string{"FLUSHALL", "FLUSHDB"}[c.rnd.IntN(2)]
	var answers []any
	for _, r := range []crossRequest{oneCommand("SET", key, "1"), oneCommand(name), oneCommand("GET", key)} {
		var result history.Outcome
		answers, result = c.request(r)
		if result != history.Acknowledged {
			return
		}
	}
	f.flushes.Add(1)
	if answers[0] != nil {
		c.fail("%s has survived %s", key, name)
	}
}

// checkTogether checks the values of all counters.
func checkTogether(values []any) error {
	if len(values) != testbed.BusyTags || slices.ContainsFunc(values, func(v any) bool { return v != values[0] }) {
		return fmt.Errorf("a flush has deleted a part of a transaction: the counters are %v", values)
	}
	return nil
}

// Check implements Workload.
func (f *Flushes) Check(l *Load) error {
	answer, err := l.cluster.Ask(append([]string{"MGET"}, flushedCounters()...)...)
	if values, _ := answer.([]any); err == nil {
		err = checkTogether(values)
	}
	return errors.Join(violationsOf(f.clients), err)
}

// String implements Workload.
func (f *Flushes) String() string {
	return fmt.Sprintf("%d flushes among %d transactions and %d reads", f.flushes.Load(), f.increments.Load(), f.reads.Load())
}
