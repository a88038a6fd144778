package archive

import (
	"time"

	"github.com/redraftdb/redraft/cluster/fileutil"
)

// Prune is like PruneOn, but for the system's files.
//
// Deprecated: Use [PruneOn].
func Prune(dir, cluster string, index uint64, before time.Time) (removed int, err error) {
	return PruneOn(fileutil.Disk{}, dir, cluster, index, before)
}
