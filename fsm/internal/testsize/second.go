package testsize

import (
	"syscall"
	"testing"
	"time"
)

// WithinSecond fails t if the process uses a second of CPU time before t ends. It is for the inputs of a fuzz test, which run one
// at a time. Unlike wall time, CPU time does not depend on what else the machine does.
func WithinSecond(t *testing.T) {
	began := cpuTime(t)
	t.Cleanup(func() {
		if took := cpuTime(t) - began; took >= time.Second {
			t.Errorf("the input has taken %v", took)
		}
	})
}

func cpuTime(t *testing.T) time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		t.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
