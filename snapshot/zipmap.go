package snapshot

// walkZipmap is like WalkListpack, but for a zipmap, the encoding of small hashes before Redis 2.6. It visits pairs. The slices refer to
// zm.
//
// A zipmap consists of a one-byte count of its pairs (254 means 254 or more), the pairs, and 0xFF. A pair consists of the length of the
// field, the field, the length of the value, the number of unused bytes in one byte, the value, and the unused bytes.
func walkZipmap(zm []byte, visit func(field, value []byte) error) error {
	const form = "zipmap"
	last := len(zm) - 1
	if last < 1 || zm[last] != compactEnd {
		return compactError(form, max(last, 0), "no end mark")
	}
	count := 0
	for at := 1; at < last; count++ {
		body := zm[at:last]
		field, n := zipmapString(body, 0)
		if n == 0 {
			return compactError(form, at, "a field cut short")
		}
		value, m := zipmapString(body[n:], 1)
		if m == 0 {
			return compactError(form, at+n, "a value cut short")
		}
		if err := visit(field, value); err != nil {
			return err
		}
		at += n + m
	}
	if declared := int(zm[0]); declared != fourBytes && declared != count {
		return compactError(form, 0, "wrong number of pairs")
	}
	return nil
}

// zipmapString returns the string at the beginning of b, and its total size, including its length prefix and any unused bytes after it. gap
// is the number of bytes between the length and the string: 0 for a field, and 1 for a value, where that byte holds the number of unused
// bytes. The size is 0 if b is too short.
func zipmapString(b []byte, gap int) (s []byte, size int) {
	n, head := compactLength(b)
	if head == 0 {
		return nil, 0
	}
	e, size := text(b, head+gap, n)
	if size == 0 {
		return nil, 0
	}
	if gap > 0 {
		size += int(b[head])
	}
	if size > len(b) {
		return nil, 0
	}
	return e.Text, size
}
