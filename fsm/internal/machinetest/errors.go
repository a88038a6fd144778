package machinetest

// Error replies that the tests of several packages expect. They are written out, so that a test fails if one of them changes.
const (
	ErrOOM          = "OOM command not allowed when used memory > 'maxmemory'."
	ErrReadMemory   = ErrOOM + " Reason: the read needs more memory than this node has free"
	ErrTooMuchWork  = "ERR the command needs more work than max-command-work allows, and has changed nothing"
	ErrAbortedWork  = "EXECABORT Transaction discarded because of: the command needs more work than max-command-work allows, and has changed nothing"
	ErrSlotRefused  = "TRYAGAIN The slot is moving to another group"
	ErrPartsInvalid = "ERR the parts of this long command do not fit together; the command was not applied"
	ErrUploadLength = "TOOLARGE the command is longer than max-upload-bytes; it was not applied"
)

// Limits of one entry that the tests of several packages expect.
const (
	ExpirePerEntry       = 1000 // expired keys deleted per entry
	PublicationsPerEntry = 500  // messages published per entry
)
