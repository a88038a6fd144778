// Package seeded names the bugs that can be switched on in package cluster, to show that the tests find them. That requires a build with
// the tag seededbug. In every other build Bug is the constant "", and the compiler removes the code that compares it with another value.
package seeded

// The values of Bug.
const (
	// Lease: a leader answers reads with an expired lease.
	Lease = "lease"
	// VerifyLeader: Raft's VerifyLeader is taken as a proof that no newer leader exists. It counts answers to heartbeats that
	// were sent before it was called.
	VerifyLeader = "verify-leader"
	// Definite: when a leader was deposed, its clients are told that an entry was not applied, although the next leader may
	// commit it.
	Definite = "definite"
	// DamagedLog: a log is read up to the first damage, and what follows is overwritten. An entry's checksum is not verified
	// before the entry is applied.
	DamagedLog = "damaged-log"
	// DamagedSnapshot: if the newest snapshot is damaged, an older one is used, even if the log does not cover the gap.
	DamagedSnapshot = "damaged-snapshot"
	// EmptiedVoter: a member whose directory was emptied may vote at once, before the others have what it had acknowledged.
	EmptiedVoter = "emptied-voter"
	// FullDisks: 1,024 entries stay in the log whatever their size, a snapshot that fails leaves its files, and the free space
	// on the disks is ignored.
	FullDisks = "full-disks"
	// LateSnapshot: a snapshot is installed, which empties the log, even though the node already has the snapshot's state.
	LateSnapshot = "late-snapshot"
	// CrashInstalling: after a crash during the installation of a snapshot, the old log is kept.
	CrashInstalling = "crash-installing"
	// CopiedMember: a copy of a directory takes over its member's place while the original is running, and both count as that member.
	CopiedMember = "copied-member"
	// OwnClock: the only voter of a group takes its first timestamp from its own wall clock, and the timestamps of every leader drift
	// towards that leader's own clock.
	OwnClock = "own-clock"
	// DirectorySync: the snapshot directory is not synced after a snapshot is renamed into place.
	DirectorySync = "directory-sync"
	// EarlyAcknowledgement: a leader applies and acknowledges an entry that its own disk is still syncing.
	EarlyAcknowledgement = "early-acknowledgement"
)
