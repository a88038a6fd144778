package faults

import (
	"fmt"

	"github.com/redraftdb/redraft/cmd/faults/internal/retry"
)

// onceLevel is the feature level that has tokens and the change feed.
const onceLevel = 11

// onceClients show that a write with a token is applied once, and that the feed gives each change once.
type onceClients struct {
	retries retryClients
	feed    feedClients
	totals  totals
}

// report returns the part of the verdict about the feed and the tokens.
func (o *onceClients) report() string {
	switch {
	case !o.retries.enabled:
		return fmt.Sprintf("no feed and no tokens below feature level %d", onceLevel)
	case o.feed.mirror == nil:
		return "the feed is skipped, redis-server is not installed; " + o.totals.ofRetries()
	}
	return fmt.Sprintf("feed from %s, %s; %s", o.feed.mirror.Start, o.totals.ofFeed(), o.totals.ofRetries())
}

// prepare sets up the tokens and the feed, unless older nodes keep the feature level too low. The cluster must be empty.
func (o *onceClients) prepare(r *Run) error {
	if level, err := r.cluster.featureLevel(); err != nil || level < onceLevel {
		return err
	}
	if err := o.retries.prepare(r.cluster); err != nil {
		return err
	}
	return o.feed.prepare(r)
}

// totals counts what the consumer of the feed and the repeating clients have done, in a run or in a series.
type totals struct {
	changes, restarts int
	tokens, control   retry.Counts
}

func (t *totals) add(other totals) {
	t.changes += other.changes
	t.restarts += other.restarts
	t.tokens.Add(other.tokens)
	t.control.Add(other.control)
}

func (t *totals) ofFeed() string {
	return fmt.Sprintf("%d changes applied, %d consumer restarts", t.changes, t.restarts)
}

func (t *totals) ofRetries() string {
	return fmt.Sprintf("%d tokens, %d repetitions, %d doubled; without tokens %d writes, %d doubled",
		t.tokens.Writes, t.tokens.Repetitions, t.tokens.Doubled, t.control.Writes, t.control.Doubled)
}
