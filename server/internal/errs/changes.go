package errs

// Errors of RAFT CHANGES. Those about cursors are in package reader.
const (
	ChangesCount = "ERR COUNT must be a positive integer"
	ChangesBlock = "ERR BLOCK must be a number of milliseconds, or 0 for no limit"
)
