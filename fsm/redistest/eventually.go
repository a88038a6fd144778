package redistest

import (
	"errors"
	"testing"
	"time"
)

// Timeout is how long a test waits for something that must happen.
const Timeout = 30 * time.Second

// The pause between two checks of a condition grows quickly from firstPause to usualPause. In a long wait it is a share of the time so
// far, up to longestPause. In simulated time, the checks are often all that a wait costs.
const (
	firstPause   = time.Millisecond
	usualPause   = 10 * time.Millisecond
	longestPause = 100 * time.Millisecond
	pauseDivisor = 40
)

// Condition is what a test waits for. It holds if it returns true, or no error.
type Condition interface {
	func() bool | func() error
}

// Eventually waits until a condition holds. The test fails after Timeout. description completes the message "timed out waiting for
// …".
func Eventually[C Condition](t testing.TB, description string, condition C) {
	t.Helper()
	if err := Poll(Timeout, condition); err != nil {
		t.Fatalf("timed out waiting for %s: %v", description, err)
	}
}

// Poll waits until a condition holds. After the timeout it returns the condition's last error.
func Poll[C Condition](timeout time.Duration, condition C) error {
	began := time.Now()
	for pause := firstPause; ; pause = min(pause+pause/8, usualPause) {
		err := check(condition)
		waited := time.Since(began)
		if err == nil || waited > timeout {
			return err
		}
		time.Sleep(max(pause, min(waited/pauseDivisor, longestPause)))
	}
}

// check returns nil if a condition holds.
func check[C Condition](condition C) error {
	switch holds := any(condition).(type) {
	case func() error:
		return holds()
	case func() bool:
		if holds() {
			return nil
		}
	}
	return errors.New("the condition does not hold")
}
