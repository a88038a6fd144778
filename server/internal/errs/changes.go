package errs

import "fmt"

// Errors of RAFT CHANGES. Those about cursors are in package reader.
const (
	ChangesCount = "ERR COUNT must be a positive integer"
	ChangesBlock = "ERR BLOCK must be a number of milliseconds, or 0 for no limit"
)

// ChangesDown returns the error for a group that cannot say where its change feed ends.
func ChangesDown(group int) string {
	return fmt.Sprintf("CLUSTERDOWN group %d has no leader that this node can reach", group)
}
