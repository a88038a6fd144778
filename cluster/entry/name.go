package entry

import (
	"encoding/binary"
	"fmt"
	"strconv"
	"strings"
)

// Name returns the name by which operators refer to an entry: its index, a colon, and its checksum in hexadecimal. data
// is the whole entry.
func Name(index uint64, data []byte) string {
	return fmt.Sprintf("%d:%08x", index, binary.LittleEndian.Uint32(data[len(data)-ChecksumSize:]))
}

// ParseName returns the index in a name.
func ParseName(name string) (index uint64, err error) {
	number, sum, _ := strings.Cut(name, ":")
	index, err = strconv.ParseUint(number, 10, 64)
	_, sumErr := strconv.ParseUint(sum, 16, 32)
	if err != nil || sumErr != nil || len(sum) != 2*ChecksumSize {
		return 0, fmt.Errorf("%q does not name an entry: want its index, a colon, and its checksum in 8 hexadecimal digits, "+
			"as the log of the node gives it", name)
	}
	return index, nil
}
