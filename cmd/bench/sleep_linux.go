package main

import (
	"syscall"
	"time"
)

// sleepUntil sleeps in the kernel. In an idle process time.Sleep takes at least a millisecond, which would double a round trip of 1 ms.
func sleepUntil(t time.Time) {
	for left := time.Until(t); left > 0; left = time.Until(t) {
		span := syscall.NsecToTimespec(int64(left))
		_ = syscall.Nanosleep(&span, nil) // after a signal, the loop sleeps for the rest
	}
}
