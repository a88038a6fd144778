package fileutil

// SyncDir syncs a directory of the operating system, so that the creation, renaming or removal of files in it is durable.
//
// Deprecated: Use [Disk.Sync].
func SyncDir(path string) error { return Disk{}.Sync(path) }
