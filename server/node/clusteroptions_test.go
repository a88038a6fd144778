package node

import (
	"testing"
	"time"
)

func TestFirstWait(t *testing.T) {
	if got := firstWait(300 * time.Millisecond); got != 750*time.Millisecond {
		t.Errorf("with the default timeouts a first start waits for %v, and the docs say 0.75 s", got)
	}
}
