package cluster

// A build with the tag seededbug makes one of these mistakes on purpose, to test that the fault harness finds it. In every other
// build bug is the constant "", and the compiler removes the code that compares it with another value.
const (
	// bugLease: a leader answers reads with a lease that is over.
	bugLease = "lease"
	// bugVerifyLeader: Raft's VerifyLeader is taken as a proof that no newer leader exists. It counts answers to heartbeats that
	// were sent before it was called.
	bugVerifyLeader = "verify-leader"
	// bugDefinite: when a leader was deposed, its clients are told that an entry is not applied, although the next leader may
	// commit it.
	bugDefinite = "definite"
	// bugDamagedLog: a log is read up to the first damage, and what follows is overwritten. An entry's checksum is not verified
	// before the entry is applied.
	bugDamagedLog = "damaged-log"
	// bugDamagedSnapshot: if the newest snapshot is damaged, an older one is used, wherever the log begins.
	bugDamagedSnapshot = "damaged-snapshot"
	// bugEmptiedVoter: a member whose directory was emptied may vote at once, before the others have what it had acknowledged.
	bugEmptiedVoter = "emptied-voter"
	// bugFullDisks: 1,024 entries stay in the log whatever their size, a snapshot that fails leaves its files, and the free space
	// on the disks is ignored.
	bugFullDisks = "full-disks"
	// bugLateSnapshot: a snapshot is installed although the node has its state already, and empties the log.
	bugLateSnapshot = "late-snapshot"
	// bugCrashInstalling: after a crash during the installation of a snapshot, the old log is kept.
	bugCrashInstalling = "crash-installing"
	// bugCopiedMember: a copy of a directory gets the address of its member while the original runs, and both count.
	bugCopiedMember = "copied-member"
	// bugOwnClock: the only voter of a group begins at its own wall clock, and the timestamps of every leader lean towards its own.
	bugOwnClock = "own-clock"
)
