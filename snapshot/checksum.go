package snapshot

import (
	"sync"

	"github.com/redraftdb/redraft/snapshot/crc"
)

// jones is the polynomial of RDB's CRC-64, 0xad93d23594c935a9, with its bits in reverse order, because the CRC begins with the
// lowest bit of each byte.
const jones = 0x95ac9329ac4bc9b5

var jonesTable = sync.OnceValue(func() *crc.Table { return crc.NewTable(jones) })

// Checksum returns a running CRC-64, extended by p. crc is the checksum of the bytes before p, and 0 if there are none.
func Checksum(crc uint64, p []byte) uint64 { return jonesTable().Update(crc, p) }
