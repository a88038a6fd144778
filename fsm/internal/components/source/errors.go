package source

// The errors that clients get during a migration. These are Redis' texts, so clients know to retry.
const (
	ErrReadOnly = "READONLY You can't write against a read only replica."
	ErrLoading  = "LOADING Redis is loading the dataset in memory"
)

// Other errors that use Redis' texts.
const (
	errBecameReplica    = "UNBLOCKED force unblock from blocking operation, instance state changed (master -> replica?)"
	errFailoverToMaster = "ERR PSYNC FAILOVER can't be sent to a master."
	errFailoverID       = "ERR PSYNC FAILOVER replid must match my replid."
)

// Errors that Redis does not have.
const (
	errReplicaofLevel    = "ERR REPLICAOF needs feature level 4: upgrade all nodes first"
	errReplicaofNotEmpty = "ERR REPLICAOF is refused while the cluster holds keys, because it would delete them. " +
		"If that is what you want, send REPLICAOF NO ONE and FLUSHALL first"
	errReplicaofSharded = "ERR REPLICAOF is not allowed in a spread cluster"
	errFailoverBehind   = "ERR PSYNC FAILOVER is refused, because the cluster would lose writes"
)
