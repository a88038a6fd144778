package wal

import "github.com/redraftdb/redraft/cluster/fileutil"

// Link is like LinkOn, but uses the real file system.
//
// Deprecated: Use [LinkOn].
func Link(from, to string, first, last uint64) error {
	return LinkOn(fileutil.Disk{}, from, to, first, last)
}
