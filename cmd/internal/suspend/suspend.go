// Package suspend lets tests and their harnesses wait for a process that they suspend.
package suspend

// Await waits until a child process that was sent SIGSTOP has stopped, or has exited. Sending the signal is not enough, because one thread
// receives it and only then stops the other threads. On a busy machine, those threads can serve whole requests before they stop.
func Await(pid int) { await(pid) }
