package changefeed

import "encoding/binary"

// A History is a checksum of a group's feed up to an offset. It is 0 below feature level 12, and never 0 from then on.
//
// An offset alone does not say what a consumer has seen. If all disks are rolled back or copied, the cluster keeps its ID, and new
// changes reuse the terms, indexes and offsets of the lost changes. So each record stores the History at its start, and the Head has
// the History at the end of the feed. Wherever a consumer's cursor points, the History of a record or of the Head is available for
// comparison, even if all earlier records have been dropped.
type History uint32

// After returns the History after an intact frame, given the History before it. The zero History stays 0.
func (h History) After(frame []byte) History {
	const multiplier = 0x9e3779b1 // makes the result depend on the order of the frames
	if h == 0 {
		return 0
	}
	return max(1, h*multiplier+History(binary.LittleEndian.Uint32(frame)))
}
