package snapshots

import "github.com/redraftdb/redraft/cluster/fileutil"

// LinkNewest is like LinkNewestOn, but uses the real file system.
//
// Deprecated: Use [LinkNewestOn].
func LinkNewest(from, to string) (index, term uint64, err error) {
	return LinkNewestOn(fileutil.Disk{}, from, to)
}
