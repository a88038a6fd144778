// Package linux wraps the Linux-only system calls that the fault tests need. On other systems, the functions do nothing, and those that can
// fail return an error that says that Linux is needed.
package linux
