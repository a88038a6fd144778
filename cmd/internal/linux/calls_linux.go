package linux

import (
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// MountTmpfs mounts an in-memory file system at dir. options has the syntax of mount -o.
func MountTmpfs(source, dir, options string) error {
	return unix.Mount(source, dir, "tmpfs", 0, options)
}

// Detach unmounts a file system, even if it is in use.
func Detach(dir string) error { return unix.Unmount(dir, unix.MNT_DETACH) }

// NewNetwork moves the calling thread to a new network namespace.
func NewNetwork() error { return unix.Unshare(unix.CLONE_NEWNET) }

// EnterNetwork moves the calling thread to a network namespace.
func EnterNetwork(namespace *os.File) error {
	return unix.Setns(int(namespace.Fd()), unix.CLONE_NEWNET)
}

// ThreadID returns the ID of the calling thread.
func ThreadID() int { return unix.Gettid() }

// DieWithThread sets attr so that the kernel kills the new process when the thread that started it exits.
func DieWithThread(attr *syscall.SysProcAttr) { attr.Pdeathsig = syscall.SIGKILL }
