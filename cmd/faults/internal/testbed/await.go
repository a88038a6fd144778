package testbed

import (
	"errors"
	"fmt"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/node"
)

const (
	// Timeout is how long a cluster without faults may take for anything but moves.
	Timeout = 30 * time.Second
	// SettleTimeout is how long the groups of a cluster may take to become complete, or to finish their moves.
	SettleTimeout = 3 * Timeout
)

// Await waits until f returns nil. After Timeout, the error says which condition was not met, and why.
func Await(what string, f func() error) error { return AwaitFor(Timeout, 20*time.Millisecond, what, f) }

// AwaitFor is like Await, but with a timeout, and a pause between the calls of f. It gives up at once if f returns node.ErrEnded.
func AwaitFor(timeout, pause time.Duration, what string, f func() error) error {
	deadline := time.Now().Add(timeout)
	for {
		err := f()
		if err == nil {
			return nil
		}
		if time.Now().After(deadline) || errors.Is(err, node.ErrEnded) {
			return fmt.Errorf("%s: %w", what, err)
		}
		time.Sleep(pause)
	}
}
