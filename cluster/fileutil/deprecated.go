package fileutil

// SyncDir makes the names in a directory of the system durable: files that were created, renamed or removed there.
//
// Deprecated: Use [Disk.Sync].
func SyncDir(path string) error { return Disk{}.Sync(path) }
