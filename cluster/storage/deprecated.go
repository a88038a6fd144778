package storage

import "github.com/redraftdb/redraft/cluster/fileutil"

// OpenStable is like OpenStableOn, but always uses the operating system's file system.
//
// Deprecated: Use [OpenStableOn].
func OpenStable(dir string, fatal func(error)) (*Stable, error) {
	return OpenStableOn(fileutil.Disk{}, dir, fatal)
}
