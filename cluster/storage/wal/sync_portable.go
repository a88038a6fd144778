//go:build !linux || portable

package wal

// syncData syncs the whole file. On macOS, os.File.Sync also empties the cache of the drive (F_FULLFSYNC), which fsync does not.
func (s *segmentFile) syncData() error { return s.WritableFile.Sync() }
