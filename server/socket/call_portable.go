//go:build !linux || portable || race

package socket

import "syscall"

// This version uses the wrappers in package syscall, because only Linux has stable system call numbers. The race detector needs the
// wrappers too: only they tell it that whatever happens before a write to a socket happens before the matching read. Without that, every
// test that talks to a server in its own process would report a race.

func readSocket(fd uintptr, p []byte) (int, error) { return syscall.Read(int(fd), p) }

func writeSocket(fd uintptr, p []byte) (int, error) { return syscall.Write(int(fd), p) }
