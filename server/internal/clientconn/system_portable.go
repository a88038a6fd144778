//go:build !linux || portable

package clientconn

// peerHasClosed returns false: without POLLRDHUP, only reading up to the end of the input finds it.
func peerHasClosed(int) bool { return false }
