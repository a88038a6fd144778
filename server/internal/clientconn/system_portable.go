//go:build !linux || portable

package clientconn

// peerHasClosed returns false: without POLLRDHUP, a close can only be detected by reading to the end of the input.
func peerHasClosed(int) bool { return false }
