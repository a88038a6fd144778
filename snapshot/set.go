package snapshot

import "encoding/binary"

// Set reads the value of a set of type TypeSet and calls visit for its members, in file order. The same rules apply to visit as in Hash. In
// particular, a file may contain a member more than once.
func (r *Reader) Set(visit func(member []byte) error) error {
	return r.CountedSet(func(uint64, bool) {}, visit)
}

// CountedSet is like Set, but first calls begin with the number of members that the file announces. The listpack argument is true if
// Writer.WideLength wrote that number, which marks a set with the listpack encoding.
func (r *Reader) CountedSet(begin func(members uint64, listpack bool), visit func(member []byte) error) error {
	n, wide, err := r.wideLength()
	if err != nil {
		return err
	}
	begin(n, wide)
	for range n {
		member, _, err := r.scratch(&r.value)
		if err != nil {
			return err
		}
		if err := visit(member); err != nil {
			return r.badValue(err)
		}
	}
	return nil
}

// HasListpackSets reports whether the Writer's version has TypeSetListpack.
func (w *Writer) HasListpackSets() bool { return w.version >= versionRedis72 }

// ListpackSet is like Set, but for a set of type TypeSetListpack.
func (r *Reader) ListpackSet(visit func(member []byte) error) error {
	lp, _, err := r.scratch(&r.value)
	if err != nil {
		return err
	}
	var digits [maxDigits]byte
	err = WalkListpack(lp, func(e Element) error {
		r.countElement()
		return visit(e.view(&digits))
	})
	if err != nil {
		return r.badValue(err)
	}
	return nil
}

// Intset reads the value of a set of type TypeSetIntset, and returns the encoded intset. The intset contains at least one integer, and the
// integers are in ascending order. The slice is valid until the next call of any method of the Reader.
func (r *Reader) Intset() ([]byte, error) {
	b, _, err := r.scratch(&r.value)
	if err != nil {
		return nil, err
	}
	if err := checkIntset(b); err != nil {
		return nil, r.badValue(err)
	}
	return b, nil
}

// checkIntset returns an error unless b has the properties that Intset promises. An intset consists of
//
//	bytes per integer u32 | number of integers u32 | integer …
func checkIntset(b []byte) error {
	const form, header = "intset", 8
	if len(b) <= header {
		return compactError(form, len(b), "too short")
	}
	width := int(binary.LittleEndian.Uint32(b))
	if width != 2 && width != 4 && width != 8 {
		return compactError(form, 0, "integers of no width that there is")
	}
	if uint64(len(b)-header) != uint64(binary.LittleEndian.Uint32(b[4:]))*uint64(width) {
		return compactError(form, 4, "wrong number of integers")
	}
	for at := header + width; at < len(b); at += width {
		if littleInt(b[at-width:at]) >= littleInt(b[at:at+width]) {
			return compactError(form, at, "not in increasing order")
		}
	}
	return nil
}
