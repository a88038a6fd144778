// Package linux has the system calls of the fault tests that only Linux has. On other systems they return an error that says so.
package linux
