//go:build linux && !portable

package main

import (
	"runtime"
	"syscall"
	"time"
)

// timerSlack is how much later than requested the kernel may wake a sleeping thread (prctl(2), PR_SET_TIMERSLACK). The kernel's default is
// 50 µs. A thread that is woken by data, or by another thread, is not delayed.
const timerSlack = 500 * time.Microsecond

// raiseTimerSlack sets the timer slack of all threads, if the process has two CPUs. Later threads inherit it.
//
// While a node writes its log, threads of Go's runtime sleep for 3 or 20 µs again and again, and waking them costs a fifth of the node's
// CPU time. docs/internals/decisions/timer-slack.md has the figures, and says why other CPU counts are left alone.
func raiseTimerSlack() {
	if runtime.GOMAXPROCS(0) == 2 {
		// This fails in a program that is linked with cgo, which only makes the node slower.
		_, _, _ = syscall.AllThreadsSyscall(syscall.SYS_PRCTL, syscall.PR_SET_TIMERSLACK, uintptr(timerSlack.Nanoseconds()), 0)
	}
}

// childAttributes gives a node of `redraft dev` its own process group, and makes the system stop it if its parent is killed.
func childAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGTERM}
}
