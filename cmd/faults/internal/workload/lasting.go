package workload

import (
	"fmt"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/internal/testbed"
)

// Lasting stores keys with long TTLs before the faults. No TTL may decrease by more than the time that has really passed.
type Lasting struct {
	// BeganBehind says that the clock of the node that created the cluster was behind.
	BeganBehind bool

	since time.Time // just before the keys were stored
}

const (
	// lastingTTL is longer than a run, and shorter than the offset of any wrong clock.
	lastingTTL = 50 * time.Minute
	// lastingSlack is how far the log's clock may get ahead of real time during a run, because nodes read each other's clocks over the
	// network.
	lastingSlack = time.Second
)

// lastingKey returns the name of key n. In a sharded run, it shares its slot with static keys (see testbed.StaticTags).
func lastingKey(n int) string { return "lasting{" + testbed.StaticTag(n) + "}" }

// Prepare implements Workload.
func (w *Lasting) Prepare(l *Load) error {
	w.since = time.Now()
	for n := range testbed.StaticTags {
		if _, err := l.cluster.Ask("SET", lastingKey(n), "v", "PX", fmt.Sprint(lastingTTL.Milliseconds())); err != nil {
			return err
		}
	}
	return nil
}

// Start implements Workload.
func (*Lasting) Start(*Load) {}

// Check implements Workload.
func (w *Lasting) Check(l *Load) error {
	for n := range testbed.StaticTags {
		left, err := l.cluster.AskNumber("PTTL", lastingKey(n))
		if err != nil {
			return err
		}
		passed := time.Since(w.since)
		minLeft := lastingTTL - passed - lastingSlack
		if w.BeganBehind { // the log's clock may run 10% fast until it has caught up with the correct clocks
			minLeft -= passed / 10
		}
		if left < minLeft.Milliseconds() {
			return fmt.Errorf("%s: PTTL is %d after %v of %v", lastingKey(n), left, passed.Round(time.Millisecond), lastingTTL)
		}
	}
	return nil
}

// String implements Workload.
func (*Lasting) String() string { return fmt.Sprintf("%d long deadlines", testbed.StaticTags) }
