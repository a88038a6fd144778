package fsm

import "errors"

// The errors in this file have Redis' texts, because clients compare them. Comments name the exceptions.

// Errors of items that come in parts. Redis does not have them.
const (
	// UploadIncomplete answers a part or a last item if earlier parts are missing.
	UploadIncomplete = "TRYAGAIN the parts of this long command took too long to reach the log; the command was not applied"
	errPartsInvalid  = "ERR the parts of this long command do not fit together; the command was not applied"
	errUploadLength  = "TOOLARGE the command is longer than max-upload-bytes; it was not applied"
	// UploadsFull answers a first part that should be repeated later.
	UploadsFull = "TRYAGAIN other long commands use all of max-upload-bytes at the moment; the command was not applied"
)

// errUnblocked is the answer to a blocking command after CLIENT UNBLOCK … ERROR.
const errUnblocked = "UNBLOCKED client unblocked via CLIENT UNBLOCK"

// errUserName is the error for an invalid name of a user.
var errUserName = errors.New("Usernames can't contain spaces or null characters")

// Errors of scripts, of commands that scripts call, and of commands that exceed a limit. Redis does not have errDisksFull and
// those from errTooMuchWork on.
const (
	errNoScript       = "NOSCRIPT No matching script. Please use EVAL."
	errNegativeKeys   = "ERR Number of keys can't be negative"
	errScriptFlush    = "ERR SCRIPT FLUSH only support SYNC|ASYNC option"
	errScriptWrites   = "ERR Can not execute a script with write flag using *_ro command."
	errScriptUnknown  = "ERR Unknown Redis command called from script"
	errScriptArity    = "ERR Wrong number of args calling Redis command from script"
	errDisksFull      = "MISCONF the disks of the nodes are nearly full, so commands that need space are refused. Delete data or free disk space: INFO persistence names the nodes"
	errOOM            = "OOM command not allowed when used memory > 'maxmemory'."
	errReadOnlyScript = "ERR Write commands are not allowed from read-only scripts."
	errTooMuchWork    = "ERR the command needs more work than max-command-work allows, and has changed nothing"
	errScriptLate     = "Script stopped: it has read an old state for longer than lua-max-steps allows"
	errReadWaited     = "ERR too many long reads: this one did not get its turn within request-timeout"
	errReadDisplaced  = "ERR too many long reads: this one was stopped to let others run"
	errReadMemory     = errOOM + " Reason: the read needs more memory than this node has free"
	errReadStopped    = "ERR the read was stopped, because it was killed or its client has left"
	errScriptsFull    = "ERR the script cache is full: SCRIPT FLUSH empties it"
	errNodes          = "ERR this is for a node to answer"
)

// Errors of WAIT and WAITAOF in scripts.
const (
	errWaitLocal    = "ERR value is out of range, value must between 0 and 1"
	errWaitReplicas = "ERR value is out of range, must be positive"
	errWaitTimeout  = "ERR timeout is not an integer or out of range"
	errWaitRange    = "ERR timeout is out of range"
)

// Errors of RAFT ONCE.
const (
	errTokenUsed    = "TOKENUSED the token was used for another command, or by another user; this command was not applied"
	errReplyNotKept = "APPLIED the command was applied earlier; its reply was longer than 1 MiB, and was not kept"
)

// Errors of functions.
const (
	errNoFunction    = "ERR Function not found"
	errKeysNumber    = "ERR Bad number of keys provided"
	errNoLibrary     = "ERR Library not found"
	errFunctionFlush = "ERR FUNCTION FLUSH only supports SYNC|ASYNC option"
	errNoLibraryName = "ERR library name argument was not given"
	errRestorePolicy = "ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE."
)

// Errors of the shared state.
const (
	errOnlyGroup0    = "ERR This command concerns all groups of the cluster, so it cannot be in a transaction that has keys"
	errOnlyDataGroup = "ERR only a data group takes a copy of the shared state"
)

// Errors of a live migration.
const (
	errReadOnly       = "READONLY You can't write against a read only replica."
	errLoading        = "LOADING Redis is loading the dataset in memory"
	errBecameReplica  = "UNBLOCKED force unblock from blocking operation, instance state changed (master -> replica?)"
	errReplicaofLevel = "ERR REPLICAOF needs feature level 4: upgrade all nodes first"
	errFollowKeys     = "ERR REPLICAOF is refused while the cluster holds keys, because it would delete them. " +
		"If that is what you want, send REPLICAOF NO ONE and FLUSHALL first"
	errFailoverToMaster = "ERR PSYNC FAILOVER can't be sent to a master."
	errCutOverID        = "ERR PSYNC FAILOVER replid must match my replid."
	errCutOverBehind    = "ERR PSYNC FAILOVER is refused, because the cluster would lose writes"
)

// Errors of commands that need keys of another group.
const (
	errScriptNonLocal = "ERR Script attempted to access a non local key in a cluster node"
	errScriptAllKeys  = "ERR Commands on all keys of a spread cluster are not allowed from script"
	errNonLocal       = "ERR Command attempted to access a non local key in a cluster node"
	errSpreadFollows  = "ERR the cluster cannot be spread while it follows a Redis server"
	errFollowSpread   = "ERR REPLICAOF is not allowed in a spread cluster"
)

// ErrSpreadSync is the reply to SYNC and PSYNC in a spread cluster.
const ErrSpreadSync = "ERR a spread cluster has no replication stream: get an RDB file with `redraft backup`, or send RAFT GATHER first"
