package workload

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/history"
	"github.com/redraftdb/redraft/cmd/faults/internal/testbed"
)

// Types writes cuckoo filters, count-min sketches, top-k sketches, t-digests, time series with a compaction rule, vector sets and
// suggestions. Each writer has a ledger, whose values must agree with its list in every read and in every restored backup. The list itself
// must have each acknowledged change exactly once.
type Types struct {
	clients []*crossClient

	mu                     sync.Mutex
	changes                [ledgers]map[int]change // by item, which is negative for a removal
	audits, ranges, copies int
}

// ledgers is the number of ledgers. Each is in a slot of its own.
const ledgers = 3

// The clients pause for at least these times at any pace, because each read returns everything that was written.
const (
	writePause = 30 * time.Millisecond
	readPause  = 200 * time.Millisecond
)

// A change is an attempt to add or remove an item.
type change struct {
	called, returned time.Duration // returned is set only if the outcome is known
	outcome          history.Outcome
}

// Prepare implements Workload. It creates the ledgers.
func (t *Types) Prepare(l *Load) error {
	if err := l.needsLevel(typesLevel); err != nil {
		return err
	}
	for g := range ledger(ledgers) {
		t.changes[g] = map[int]change{}
		var deletions [][]string // so that the script can be retried
		for _, words := range g.creation() {
			deletions = append(deletions, []string{"DEL", words[1]})
		}
		script := request{wrapper: "EVAL", commands: append(deletions, g.creation()...), strict: true}
		if _, err := l.cluster.Ask(script.wire()[0]...); err != nil {
			return err
		}
	}
	return nil
}

// Start implements Workload.
func (t *Types) Start(l *Load) {
	for g := range ledger(ledgers) {
		write := func(c *crossClient) { t.write(c, g) }
		t.clients = append(t.clients, l.startCrossClient("ledger writes", false, 10*time.Millisecond, write))
	}
	t.clients = append(t.clients, l.startCrossClient("ledger audits", false, 40*time.Millisecond, t.audit),
		l.startCrossClient("ranges of all series", false, 40*time.Millisecond, t.readAllSeries))
}

// write adds the client's next item, or removes an old one. Items are not added in order, so some samples go into closed buckets.
func (t *Types) write(c *crossClient, g ledger) {
	item := 1 + (c.seq ^ 5)
	if old := item - 3*bucketItems; t.mayRemove(g, old) && c.chance(50) {
		t.send(c, g, -old, g.removal(old))
	}
	t.send(c, g, item, g.addition(item))
	c.sleep(writePause)
}

// mayRemove reports whether an item is known to exist, and is old enough that its bucket is closed.
func (t *Types) mayRemove(g ledger, item int) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	isAcknowledged := func(item int) bool {
		c, found := t.changes[g][item]
		return found && c.outcome == history.Acknowledged
	}
	return item > 0 && item%3 == 0 && isAcknowledged(item) && isAcknowledged(item+2*bucketItems)
}

// send runs the commands for a change in a transaction or in a script, and records the outcome.
func (t *Types) send(c *crossClient, g ledger, item int, commands [][]string) {
	r := crossRequest{commands: commands, multi: true}
	if c.chance(25) {
		r = crossRequest{commands: request{wrapper: "EVAL", commands: commands, strict: true}.wire()}
	}
	attempt := change{called: c.load.now(), outcome: history.Unknown}
	t.record(g, item, attempt)
	_, attempt.outcome = c.request(r)
	attempt.returned = c.load.now()
	t.record(g, item, attempt)
}

func (t *Types) record(g ledger, item int, c change) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.changes[g][item] = c
}

func (t *Types) count(counter *int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	*counter++
}

// audit reads a random ledger.
func (t *Types) audit(c *crossClient) {
	c.sleep(readPause)
	g := ledger(c.rnd.IntN(ledgers))
	from := c.load.now()
	answers, result := c.request(crossRequest{commands: g.audit(), multi: true})
	if result != history.Acknowledged {
		return
	}
	t.count(&t.audits)
	if err := t.checkAudit(g, answers, from, c.load.now()); err != nil {
		c.fail("%v", err)
	}
}

// checkAudit checks the answers to ledger.audit, which show a moment between the times from and to.
func (t *Types) checkAudit(g ledger, answers []any, from, to time.Duration) error {
	times := map[int]int{}
	for _, text := range leaves(answers[0]) {
		item, _ := strconv.Atoi(text)
		times[item]++
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for item, n := range times {
		if n > 1 || !t.mayBeApplied(g, item, to) {
			return fmt.Errorf("the list of ledger %d has the change %d %d times; the client has seen %+v", g, item, n, t.changes[g][item])
		}
	}
	for item := range t.changes[g] {
		if times[item] == 0 && t.mustBeApplied(g, item, from) {
			return fmt.Errorf("the list of ledger %d has lost the change %d", g, item)
		}
	}
	return g.check(answers)
}

// mayBeApplied reports whether a change was sent by the given time, and was not refused. The caller holds mu.
func (t *Types) mayBeApplied(g ledger, item int, by time.Duration) bool {
	c, found := t.changes[g][item]
	return found && c.called <= by && c.outcome != history.NotApplied
}

// mustBeApplied reports whether a change was acknowledged before the given time. The caller holds mu.
func (t *Types) mustBeApplied(g ledger, item int, before time.Duration) bool {
	c, found := t.changes[g][item]
	return found && c.outcome == history.Acknowledged && c.returned < before
}

// allSeries reads the samples of all ledgers, which may be in several groups.
func allSeries() []string { return []string{"TS.MRANGE", "-", "+", "FILTER", "ledger=samples"} }

func (t *Types) readAllSeries(c *crossClient) {
	c.sleep(readPause)
	from := c.load.now()
	answers, result := c.request(oneCommand(allSeries()...))
	if result != history.Acknowledged {
		return
	}
	t.count(&t.ranges)
	if err := t.checkAllSeries(answers[0], from, c.load.now()); err != nil {
		c.fail("%v", err)
	}
}

// checkAllSeries checks an answer to allSeries that was read between the times from and to. It must have each series exactly once, even
// while its slot is moving.
func (t *Types) checkAllSeries(answer any, from, to time.Duration) error {
	list, _ := answer.([]any)
	samples := map[string][]string{}
	for _, series := range list {
		if parts, _ := series.([]any); len(parts) == 3 {
			samples[fmt.Sprint(parts[0])] = pairs(parts[2])
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for g := range ledger(ledgers) {
		got, found := samples[g.key("samples")]
		if !found || len(list) != ledgers {
			return fmt.Errorf("TS.MRANGE has %d series, want those of the %d ledgers: %.300s", len(list), ledgers, fmt.Sprint(answer))
		}
		var required, allowed []int
		for item := range t.changes[g] {
			if item > 0 && t.mustBeApplied(g, item, from) && !t.mayBeApplied(g, -item, to) {
				required = append(required, item)
			}
			if item > 0 && t.mayBeApplied(g, item, to) && !t.mustBeApplied(g, -item, from) {
				allowed = append(allowed, item)
			}
		}
		slices.Sort(required)
		missing, extra := without(formatEach("%[1]d=%[1]d", required), got), without(got, formatEach("%[1]d=%[1]d", allowed))
		if len(missing) > 0 || len(extra) > 0 {
			return fmt.Errorf("TS.MRANGE lacks %.200s of ledger %d, and has %.200s", fmt.Sprint(missing), g, fmt.Sprint(extra))
		}
	}
	return nil
}

// Check implements Workload.
func (t *Types) Check(l *Load) error {
	return errors.Join(violationsOf(t.clients), t.checkAll(l.cluster.Ask, l.now(), l.now()))
}

// checkCopy implements copyChecker.
func (t *Types) checkCopy(restored *testbed.Node, from, to time.Duration) error {
	t.count(&t.copies)
	return t.checkAll(func(words ...string) (any, error) { return restored.Ask(testbed.Timeout, words...) }, from, to)
}

// checkAll checks a server whose data is that of a moment between the times from and to.
func (t *Types) checkAll(ask func(words ...string) (any, error), from, to time.Duration) error {
	for g := range ledger(ledgers) {
		answer, err := ask(request{wrapper: "EVAL_RO", commands: g.audit()}.wire()[0]...)
		if err != nil {
			return err
		}
		answers, _ := answer.([]any)
		if len(answers) != len(g.audit()) {
			return fmt.Errorf("the audit of ledger %d has the reply %.300s", g, fmt.Sprint(answer))
		}
		if err := t.checkAudit(g, answers, from, to); err != nil {
			return err
		}
	}
	answer, err := ask(allSeries()...)
	if err != nil {
		return err
	}
	return t.checkAllSeries(answer, from, to)
}

// String implements Workload.
func (t *Types) String() string {
	changes := 0
	for _, attempts := range t.changes {
		changes += len(attempts)
	}
	return fmt.Sprintf("%d ledger changes, %d audits, %d ranges of all series, %d restored ledgers", changes, t.audits, t.ranges, t.copies)
}
