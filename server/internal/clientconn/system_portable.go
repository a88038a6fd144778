//go:build !linux || portable

package clientconn

// peerHasClosed reports false: without POLLRDHUP, only reading up to the end of the input finds it.
func peerHasClosed(int) bool { return false }
