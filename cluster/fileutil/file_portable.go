//go:build !darwin && (!linux || portable)

package fileutil

func (f systemFile) SyncData() error { return f.Sync() }

func (f systemFile) Allocate(size int64) error { return f.Truncate(size) }
