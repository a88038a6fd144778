package storage

import "github.com/redraftdb/redraft/cluster/fileutil"

// OpenStable is like OpenStableOn, but for the system's files.
//
// Deprecated: Use [OpenStableOn].
func OpenStable(dir string, fatal func(error)) (*Stable, error) {
	return OpenStableOn(fileutil.Disk{}, dir, fatal)
}
