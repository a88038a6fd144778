package cluster

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/redraftdb/redraft/cluster/panics"
)

// Close transfers the leadership of each group that this node leads, and stops the node. ctx limits only the transfers.
//
// Close stops the node's goroutines, closes its files, and unlocks its directory last. So it waits for callbacks that are running, and for
// a write to a disk that hangs. It may be called more than once, and after Options.Fatal.
func (n *Node) Close(ctx context.Context) error {
	var transfers sync.WaitGroup
	for _, g := range n.groups() {
		transfers.Go(panics.Guard(n.fatal, func() { g.transferBeforeStop(ctx) }))
	}
	transfers.Wait()
	return n.stop()
}

// Abort stops the node as a crash would: it transfers no leadership, waits for no proposal, and tells the other nodes nothing. It releases
// the same resources as Close. It may be called more than once, during Close, and after Options.Fatal.
func (n *Node) Abort() {
	if err := n.abort(); err != nil {
		n.log.Warn("the stores could not be closed", "error", err)
	}
}

func (n *Node) abort() error {
	n.hosted.silence()
	n.link.Disconnect()
	return n.stop()
}

// stop stops everything that start and OpenGroup have started. A second call only waits for the first.
func (n *Node) stop() error {
	n.stopping.Lock()
	defer n.stopping.Unlock()
	if n.stopped {
		return nil
	}
	n.stopped = true
	n.hosted.close()
	groups := n.groups()
	errs := make([]error, len(groups))
	var stops sync.WaitGroup
	for i, g := range groups {
		stops.Go(func() {
			defer panics.Catch(n.fatal, &errs[i])
			errs[i] = g.stop()
		})
	}
	stops.Wait()
	if n.link != nil {
		n.link.Close()
	}
	err := errors.Join(errs...)
	if errors.As(err, new(*panics.Error)) { // the group that panicked may still be writing
		return fmt.Errorf("the directory stays locked: %w", err)
	}
	for _, g := range groups {
		if g.number != 0 {
			g.dir.Close()
		}
	}
	n.dir.Close()
	if err != nil {
		return fmt.Errorf("stopping: %w", err)
	}
	return nil
}
