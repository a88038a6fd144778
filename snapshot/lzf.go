package snapshot

// A string that is compressed by LZF is a sequence of items. An item is either a number of literal bytes, or a reference to bytes that have
// already been expanded:
//
//	000nnnnn, n+1 bytes           these bytes
//	cccddddd dddddddd             a copy of c+2 bytes, from d+1 bytes before
//	111ddddd cccccccc dddddddd    a copy of c+9 bytes, from d+1 bytes before
//
// The high bits of d come first. A copy may include bytes that it has itself produced.

// lzfItem returns the size of the item at the beginning of src, the number of bytes to which it expands, and the distance from which these
// are copied. A distance of 0 means a literal, whose bytes are the last count bytes of the item. If itemSize is greater than len(src), the
// item is incomplete. src must not be empty.
func lzfItem(src []byte) (itemSize, count, distance int) {
	low := int(src[0] & 0x1f)
	count = int(src[0] >> 5)
	if count == 0 {
		return 1 + low + 1, low + 1, 0
	}
	itemSize = 2
	if count == 7 {
		itemSize = 3
		if len(src) > 1 {
			count += int(src[1])
		}
	}
	if len(src) >= itemSize {
		distance = low<<8 | int(src[itemSize-1])
	}
	return itemSize, count + 2, distance + 1
}

// lzfSize returns the number of bytes to which src expands. ok is false if src is invalid.
func lzfSize(src []byte) (size int, ok bool) {
	for len(src) > 0 {
		itemSize, count, distance := lzfItem(src)
		if itemSize > len(src) || distance > size {
			return 0, false
		}
		size += count
		src = src[itemSize:]
	}
	return size, true
}

// lzfExpand expands src and appends the result to dst. src must be valid according to lzfSize.
func lzfExpand(dst, src []byte) []byte {
	for len(src) > 0 {
		itemSize, count, distance := lzfItem(src)
		if distance == 0 {
			dst = append(dst, src[itemSize-count:itemSize]...)
			count = 0
		}
		// The source of a copy may overlap its destination, in which case the bytes repeat. Each round can therefore copy all of
		// dst[copyStart:], including the bytes that earlier rounds appended.
		for copyStart := len(dst) - distance; count > 0; {
			step := min(count, len(dst)-copyStart)
			dst = append(dst, dst[copyStart:copyStart+step]...)
			count -= step
		}
		src = src[itemSize:]
	}
	return dst
}
