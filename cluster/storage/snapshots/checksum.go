package snapshots

import (
	"encoding/binary"
	"hash/crc64"
	"sync"

	"github.com/redraftdb/redraft/snapshot/crc"
)

var ecmaTable = sync.OnceValue(func() *crc.Table { return crc.NewTable(crc64.ECMA) })

// A checksum is the CRC-64 of a state file, as package hash/crc64 calculates it. The zero value is that of an empty file.
type checksum struct{ value uint64 }

// Write implements io.Writer. It never fails.
func (c *checksum) Write(p []byte) (int, error) {
	c.value = ^ecmaTable().Update(^c.value, p)
	return len(p), nil
}

// bytes returns the checksum as meta.json has it.
func (c *checksum) bytes() []byte { return binary.BigEndian.AppendUint64(nil, c.value) }
