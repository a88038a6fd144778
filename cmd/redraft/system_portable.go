//go:build !linux || portable

package main

import (
	"syscall"
)

// raiseTimerSlack does nothing: only Linux has this setting.
func raiseTimerSlack() {}

// childAttributes gives a node of `redraft dev` its own process group. Unlike on Linux, the node keeps running if its parent is killed
// with SIGKILL.
func childAttributes() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }
