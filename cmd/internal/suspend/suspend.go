// Package suspend lets tests and their harnesses wait for a process that they suspend.
package suspend

// Await waits until a child process that was sent SIGSTOP has stopped, or has ended. One thread takes the signal and stops the
// others. On a busy machine these can serve whole requests before that.
func Await(pid int) { await(pid) }
