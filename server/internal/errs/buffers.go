package errs

import "fmt"

// RepliesTooLong is the final reply to a client whose other replies are dropped. size is 0 if another node dropped them.
func RepliesTooLong(size, limit int64) string {
	const effect = "; the commands without a reply may have been executed"
	if size == 0 {
		return "UNCERTAIN the replies exceed client-output-buffer-limit at the node that has the keys" + effect
	}
	return fmt.Sprintf("UNCERTAIN the replies have at least %d bytes, and client-output-buffer-limit is %d"+effect, size, limit)
}

// RelayTooLong is the error for a request that this node cannot pass on to a member of the group that has its keys.
func RelayTooLong(size, limit int) string {
	return fmt.Sprintf("TOOLARGE the request has %d bytes, and a node that does not have its keys can pass on %d", size, limit)
}
