//go:build !linux

package linux

import (
	"errors"
	"fmt"
	"os"
	"syscall"
)

var errNeedsLinux = fmt.Errorf("this needs Linux: %w", errors.ErrUnsupported)

// MountTmpfs fails.
func MountTmpfs(source, dir, options string) error { return errNeedsLinux }

// Detach fails.
func Detach(dir string) error { return errNeedsLinux }

// NewNetwork fails.
func NewNetwork() error { return errNeedsLinux }

// EnterNetwork fails.
func EnterNetwork(namespace *os.File) error { return errNeedsLinux }

// ThreadID returns 0.
func ThreadID() int { return 0 }

// DieWithThread does nothing.
func DieWithThread(attr *syscall.SysProcAttr) {}
