package snapshot

// PeekKeys calls visit with the names of up to limit keys that follow, so that the caller can prefetch their places in its tables. It must be
// called between two entries. It consumes nothing, and does nothing until the keys of its previous call have been read.
//
// The names are only a hint. PeekKeys sees nothing beyond the Reader's buffer, and stops at anything but a key whose value is one string.
func (r *Reader) PeekKeys(limit int, visit func(key []byte)) {
	if r.offset() < r.peekedUntil {
		return
	}
	rest := r.buf[r.pos:r.input.end]
	for range limit {
		key, after := peekKey(rest)
		if after == nil {
			break
		}
		visit(key)
		rest = after
	}
	r.peekedUntil = r.base + int64(r.input.end-len(rest))
}

// peekKey returns the name of the key at the start of b, and the bytes after its value. rest is nil if it finds no such key.
func peekKey(b []byte) (key, rest []byte) {
	const deadlineLen = 1 + 8
	if len(b) > deadlineLen && Op(b[0]) == OpExpireTimeMS {
		b = b[deadlineLen:]
	}
	if len(b) == 0 {
		return nil, nil
	}
	switch Type(b[0]) {
	case TypeString, TypeSetIntset, TypeSetListpack, TypeHashListpack, TypeZSetListpack:
		key, rest = peekString(b[1:])
		_, rest = peekString(rest)
	}
	return key, rest
}

// peekString returns the stored bytes of the string at the start of b, and what follows them. rest is nil if the string is long or
// incomplete.
func peekString(b []byte) (s, rest []byte) {
	n, kind, b := peekLength(b)
	switch {
	case kind != lengthSpecial:
	case n == specialLZF:
		n, _, b = peekLength(b)
		_, _, b = peekLength(b) // the length after decompression
	default:
		n = 1 << min(n, 2) // an integer of 8, 16 or 32 bits
	}
	if b == nil || n > len(b) {
		return nil, nil
	}
	return b[:n], b[n:]
}

// peekLength is like Reader.length, but for the start of b, and only for lengths of up to 14 bits. Otherwise rest is nil.
func peekLength(b []byte) (n, kind int, rest []byte) {
	if len(b) < 2 {
		return 0, 0, nil
	}
	n, kind = int(b[0]&0x3f), int(b[0]>>6)
	switch kind {
	case length14Bit:
		return n<<8 | int(b[1]), kind, b[2:]
	case lengthOwn:
		return 0, 0, nil
	}
	return n, kind, b[1:]
}
