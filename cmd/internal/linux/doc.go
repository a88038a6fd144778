// Package linux wraps the Linux-only system calls that the fault tests need. On other systems, they return an error that says so.
package linux
