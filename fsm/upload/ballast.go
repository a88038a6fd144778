package upload

const (
	minBallastUpload = 16 << 20 // size of the smallest upload that gets a ballast
	blockBytes       = 1 << 20
	pageBytes        = 4 << 10
)

// A ballast is memory that is allocated while the parts of an upload arrive, so that the kernel has already mapped the pages that will be
// needed to apply the item.
//
// Otherwise page faults take most of the time of a large transaction, and all clients wait meanwhile. The ballast grows to the size of the
// upload, and is dropped shortly before the last part. The garbage collector frees it, and its pages are reused when the item is applied. A
// ballast is not replicated state. For 200 MB of SETs on one node, it shortens the pause from 660 to 250-300 ms. A nil ballast does
// nothing.
type ballast struct {
	blocks []*[blockBytes]byte
}

func newBallast(first Part) *ballast {
	if !first.Ballast || first.Size < minBallastUpload {
		return nil
	}
	return new(ballast)
}

// update is called after each part, with the number of bytes received so far and the total size.
func (b *ballast) update(received, size int64) {
	if b == nil {
		return
	}
	wanted := received / 7 * 8 // stays ahead of the parts, so it reaches size when 7/8 of them have arrived
	if wanted >= size {
		b.blocks = nil
		return
	}
	for int64(len(b.blocks))*blockBytes < wanted {
		block := new([blockBytes]byte)
		for i := 0; i < blockBytes; i += pageBytes {
			block[i] = 1 // touch each page, so that the kernel maps it
		}
		b.blocks = append(b.blocks, block)
	}
}
