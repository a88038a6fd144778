package overview

import "time"

// A BackupKind is a way of backing up a cluster.
type BackupKind string

// The kinds of backups.
const (
	BucketBackup    BackupKind = "bucket"    // the uploads to backup-url
	ScheduledBackup BackupKind = "scheduled" // a file in backup-dir
	ArchiveBackup   BackupKind = "archive"   // a base backup in archive-dir
	FetchedBackup   BackupKind = "manual"    // a backup that `redraft backup` has fetched
)

// A LastBackup is the newest backup of one kind, on whichever node made it.
type LastBackup struct {
	Kind  BackupKind
	Time  time.Time // when it began, or the bucket's newest restorable point; zero if there is no backup yet
	Node  string    // the ID of the node that made it; empty for the bucket, and if there is no backup yet
	Error string    // why the last attempt failed, on any node
}

// Backups is what the nodes report about their backups.
type Backups struct {
	Last []LastBackup // one for each kind that is set up or was used
	// Silent has the IDs of the nodes whose backups are unknown, because they are down or run an older version.
	Silent []string
}

// ParseBackups reads the backups from an INFO reply that includes the overview section.
func ParseBackups(info string) (b Backups) {
	f := parseFacts(info)
	if bucket := bucketOf(f); bucket != nil {
		b.Last = append(b.Last, LastBackup{Kind: BucketBackup, Time: unixTime(bucket.RestorableTime), Error: bucket.Error})
	}
	for _, fields := range []struct {
		kind                   BackupKind
		enabled, time, failure string
	}{
		{ScheduledBackup, "backup_enabled", "backup_last_time", "backup_last_error"},
		{ArchiveBackup, "archive_enabled", "archive_last_base_time", "archive_last_error"},
		{kind: FetchedBackup, time: "download_last_time"},
	} {
		last, enabled := LastBackup{Kind: fields.kind}, false
		for _, r := range f.nodes {
			enabled = enabled || r.is(fields.enabled)
			if at := unixTime(r.number(fields.time)); at.After(last.Time) {
				last.Time, last.Node = at, r["id"]
			}
			if r[fields.failure] != "" {
				last.Error = r["addr"] + ": " + r[fields.failure]
			}
		}
		if enabled || !last.Time.IsZero() {
			b.Last = append(b.Last, last)
		}
	}
	for _, r := range f.nodes {
		if r["backup_enabled"] == "" {
			b.Silent = append(b.Silent, r["id"])
		}
	}
	return b
}

// Newest returns the time of the newest backup of any kind, or zero if there is none.
func (b Backups) Newest() (newest time.Time) {
	for _, last := range b.Last {
		if last.Time.After(newest) {
			newest = last.Time
		}
	}
	return newest
}

// unixTime converts seconds since the epoch to a time. 0 becomes the zero time.
func unixTime(seconds int64) time.Time {
	if seconds <= 0 {
		return time.Time{}
	}
	return time.Unix(seconds, 0)
}
