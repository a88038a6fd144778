package archive

import (
	"time"

	"github.com/redraftdb/redraft/cluster/fileutil"
)

// Prune is like PruneOn, but uses the operating system's files.
//
// Deprecated: Use [PruneOn].
func Prune(dir, cluster string, index uint64, cutoff time.Time) (removed int, err error) {
	return PruneOn(fileutil.Disk{}, dir, cluster, index, cutoff)
}
