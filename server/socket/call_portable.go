//go:build !linux || portable || race

package socket

import "syscall"

// Only Linux has stable numbers for its system calls. The race detector needs package syscall as well:
// it learns from these calls alone that what happens before something is written to a socket
// happens before it is read there. Without that every test that talks to a server in its own process would race.

func readSocket(fd uintptr, p []byte) (int, error) { return syscall.Read(int(fd), p) }

func writeSocket(fd uintptr, p []byte) (int, error) { return syscall.Write(int(fd), p) }
