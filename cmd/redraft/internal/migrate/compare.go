package migrate

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/transfer"
)

// changingKeysLimit is how long the cut-over may pause writes in order to compare the keys that change all the time.
const changingKeysLimit = 300 * time.Millisecond

var errDifferent = errors.New("the data differs, so the cluster has not taken over. --overwrite copies it again, and --skip-compare accepts it")

// compare compares the data of both sides. The result is nil with SkipCompare.
func (m *migration) compare(ctx context.Context) (*transfer.LiveComparison, error) {
	if m.SkipCompare {
		return nil, nil
	}
	m.heading("Comparing the data")
	sides := m.Sides
	sides.Target.Host, sides.Target.Port = m.cluster.nodes[0].hostPort()
	catchUp := func(ctx context.Context) error { return m.catchUpWithin(ctx, stallLimit) }
	c, err := transfer.CompareLive(ctx, sides, catchUp, func(difference string) { m.item("differs", "%s", difference) })
	switch {
	case err != nil:
		return nil, fmt.Errorf("comparing the data: %w", err)
	case c.Differences > 0:
		return nil, errDifferent
	}
	m.item("ok", "no differences in %s", plural(c.Keys-int64(c.Skipped), "key"))
	if n := c.Changing(); n > 0 {
		m.item("", "the cut-over will compare %s that kept changing", plural(n, "key"))
	}
	return c, nil
}

// compareChanging compares the keys that compare had to leave out. The old server must be paused, and the cluster must have caught up.
func (m *migration) compareChanging(ctx context.Context, c *transfer.LiveComparison) error {
	if c == nil {
		return nil
	}
	limited, cancel := context.WithTimeout(ctx, changingKeysLimit)
	defer cancel()
	err := c.CompareChanging(limited)
	switch {
	case c.Differences > 0:
		return errDifferent
	case err != nil && limited.Err() == nil:
		return fmt.Errorf("comparing the data: %w", err)
	}
	return context.Cause(ctx)
}
