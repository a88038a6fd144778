package errs

// Errors of the commands on slots, with the same text as in Redis 8.6 and Valkey 9.1.
const (
	UnknownArgument  = "ERR unknown argument"
	ImportReplica    = "ERR slot migration not allowed on replica."
	ImportSources    = "ERR slots belong to different source nodes"
	ImportOwner      = "ERR this node is already the owner of the slot range"
	ImportOverlap    = "ERR overlapping import exists for slot range: %d-%d"
	TrimNoRanges     = "ERR missing ranges argument"
	TrimCount        = "ERR invalid number of ranges"
	TrimServed       = "ERR the slot %d is served by this node"
	MissingTimeout   = "ERR Missing timeout value"
	ScanCursor       = "ERR Invalid cursor"
	ScanSlotTwice    = "ERR SLOT option can only be specified once"
	ScanSlotMismatch = "ERR Cursor slot mismatch with SLOT argument"
)

// NoFixedReplica is the error of CLUSTER REPLICATE NO ONE on a follower that cannot leave its group. Valkey has no equivalent error,
// because any of its replicas can leave.
const NoFixedReplica = "ERR only a replica that CLUSTER REPLICATE has made in a spread cluster can become an empty master; " +
	"use CLUSTER FAILOVER or RAFT SPREAD"
