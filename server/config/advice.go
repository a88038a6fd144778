package config

import (
	"errors"
	"io/fs"
	"syscall"
)

// Advice says what to do about an operating system error, as text to append to the error message. flags names the command-line flags
// with which the user can avoid the error.
func Advice(err error, flags string) string {
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return ": another process uses it; stop that one, or choose another with " + flags
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return ": this machine does not have that address; choose another with " + flags
	case errors.Is(err, fs.ErrPermission):
		return ": give this user the right to use it, or choose another with " + flags
	case errors.Is(err, syscall.EROFS), errors.Is(err, syscall.ENOTDIR), errors.Is(err, fs.ErrNotExist):
		return ": choose another with " + flags
	}
	return ""
}
