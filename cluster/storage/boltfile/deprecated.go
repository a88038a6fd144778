package boltfile

import (
	"io"

	"github.com/redraftdb/redraft/cluster/fileutil"
)

// Open is like OpenOn, but uses the real file system.
//
// Deprecated: Use [OpenOn].
func Open[S io.Closer](path string, open func(path string) (S, error)) (S, error) {
	return OpenOn(fileutil.Disk{}, path, open)
}
