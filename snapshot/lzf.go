package snapshot

// A string that is compressed by LZF is a sequence of items. An item is either a number of literal bytes, or a reference to bytes that have
// already been expanded:
//
//	000nnnnn, n+1 bytes           these bytes
//	cccddddd dddddddd             a copy of c+2 bytes, from d+1 bytes before
//	111ddddd cccccccc dddddddd    a copy of c+9 bytes, from d+1 bytes before
//
// The high bits of d come first. A copy may include bytes that it has itself produced.

// lzfItem returns the size of the item at the beginning of src, the number of bytes to which it expands, and the distance from
// which these are copied. A distance of 0 means a literal, whose bytes are the last count bytes of the item. If taken is greater than
// len(src), the item is incomplete. src must not be empty.
func lzfItem(src []byte) (taken, count, distance int) {
	low := int(src[0] & 0x1f)
	count = int(src[0] >> 5)
	if count == 0 {
		return 1 + low + 1, low + 1, 0
	}
	taken = 2
	if count == 7 {
		taken = 3
		if len(src) > 1 {
			count += int(src[1])
		}
	}
	if len(src) >= taken {
		distance = low<<8 | int(src[taken-1])
	}
	return taken, count + 2, distance + 1
}

// lzfSize returns the number of bytes to which src expands. ok is false if src is invalid.
func lzfSize(src []byte) (size int, ok bool) {
	for len(src) > 0 {
		taken, count, distance := lzfItem(src)
		if taken > len(src) || distance > size {
			return 0, false
		}
		size += count
		src = src[taken:]
	}
	return size, true
}

// lzfExpand expands src and appends the result to dst. src must be valid according to lzfSize.
func lzfExpand(dst, src []byte) []byte {
	for len(src) > 0 {
		taken, count, distance := lzfItem(src)
		if distance == 0 {
			dst = append(dst, src[taken-count:taken]...)
			count = 0
		}
		// The copied bytes may overlap the result, which then repeats them. So each round copies everything after from.
		for from := len(dst) - distance; count > 0; {
			step := min(count, len(dst)-from)
			dst = append(dst, dst[from:from+step]...)
			count -= step
		}
		src = src[taken:]
	}
	return dst
}
