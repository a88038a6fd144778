package diskspace

import "github.com/redraftdb/redraft/cluster/fileutil"

// Stat returns the free space and the size of the file system that dir is on, in bytes.
//
// Deprecated: Use [fileutil.Disk.Space].
func Stat(dir string) (free, total int64, err error) { return fileutil.Disk{}.Space(dir) }
