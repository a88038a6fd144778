package paged

import (
	"bytes"

	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/snapshot"
)

// Load reads a string of an RDB file. It takes no more memory than the pages that are not zero, so a value that has fitted into a node's
// memory can be loaded again. It returns empty Bytes if the reader fails, or if the string is longer than maxSize.
func Load(r *snapshot.ModuleReader, m *value.Memory, maxSize uint64) (b Bytes) {
	var offset uint64
	r.StringPieces(func(size uint64, piece []byte) {
		if size > maxSize {
			return
		}
		b.size = size
		for len(piece) > 0 {
			part := piece[:min(uint64(len(piece)), PageSize-offset%PageSize)]
			if bytes.Count(part, []byte{0}) < len(part) {
				b.Write(m, offset, part)
			}
			offset += uint64(len(part))
			piece = piece[len(part):]
		}
	})
	if r.Err() != nil {
		return Bytes{}
	}
	return b
}
