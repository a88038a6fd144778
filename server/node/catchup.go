package node

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/redraftdb/redraft/cluster"
)

const (
	catchUpPause   = 10 * time.Millisecond // pause between attempts of catchUp
	catchUpTimeout = 10 * time.Second      // timeout of one attempt; also the minimum time between log messages
	catchUpWarning = time.Minute           // interval between warnings that there is no leader
)

// catchUp waits until this node has applied everything that the cluster had acknowledged before the call. It needs a leader, so
// it may have to wait for other nodes to start. It returns an error only if ctx ends.
func catchUp(ctx context.Context, n *cluster.Node, log *slog.Logger) error {
	nextLine := time.Now().Add(catchUpTimeout)
	for {
		attempt, cancel := context.WithTimeout(ctx, catchUpTimeout)
		err := n.WaitLinearizable(attempt, 0, false)
		cancel()
		if err == nil {
			return nil
		}
		if time.Now().After(nextLine) && ctx.Err() == nil {
			nextLine = time.Now().Add(logCatchUp(n, log, err))
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(catchUpPause):
		}
	}
}

// logCatchUp logs why the node has not caught up yet, and returns how long to wait before logging that again.
func logCatchUp(n *cluster.Node, log *slog.Logger, err error) time.Duration {
	const text = "still catching up with the cluster; until then clients only get stale reads"
	if s := n.Status(0); s.LeaderID != "" {
		if !errors.Is(err, context.DeadlineExceeded) { // a timeout explains nothing
			log = log.With("reason", err)
		}
		log.Info(text, "applied", s.Applied, "last_entry", s.Last)
		return catchUpTimeout
	}
	log.Warn(text+". There is no leader: check that a majority of the voters runs and can reach this node", "error", err)
	return catchUpWarning
}
