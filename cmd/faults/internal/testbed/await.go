package testbed

import (
	"errors"
	"fmt"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/node"
)

const (
	// Timeout is how long a cluster without faults may take for any operation other than slot moves.
	Timeout = 30 * time.Second
	// SettleTimeout is how long the groups of a cluster may take to become complete (see Cluster.Copies), or to finish their moves.
	SettleTimeout = 3 * Timeout
)

// Await waits until f returns nil. After Timeout, it gives up and returns the last error of f, prefixed with description.
func Await(description string, f func() error) error {
	return AwaitFor(Timeout, 20*time.Millisecond, description, f)
}

// AwaitFor is like Await, but with a timeout, and a pause between the calls of f. It gives up at once if f returns node.ErrEnded.
func AwaitFor(timeout, pause time.Duration, description string, f func() error) error {
	deadline := time.Now().Add(timeout)
	for {
		err := f()
		if err == nil {
			return nil
		}
		if time.Now().After(deadline) || errors.Is(err, node.ErrEnded) {
			return fmt.Errorf("%s: %w", description, err)
		}
		time.Sleep(pause)
	}
}
