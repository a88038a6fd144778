package snapshot

// CopyKey writes the key that Next has just returned to w, with its expiry time and its value. If w is nil, it only skips the value. It
// does not keep the value in memory, and does not check its content. It knows only the types that Raft's snapshots have, and w must write
// their version.
func (r *Reader) CopyKey(e Entry, w *Writer) error {
	if w != nil {
		if e.ExpireMS != NoExpiry {
			w.ExpireMS(e.ExpireMS)
		}
		w.Key(e.Type, e.Key)
		if e.Type == TypeModule2 {
			w.Length(r.modules.next.number())
		}
		// The value is copied by skipping it: checksum passes all bytes that are consumed from here on to r.consumed.
		r.checksum()
		r.consumed = w.bytes
		defer func() {
			r.checksum() // passes the last consumed bytes to w
			r.consumed = nil
		}()
	}
	each := func(layout string) error { return r.repeat(func() error { return r.skipLayout(layout) }) }
	switch e.Type {
	case TypeString, TypeSetIntset, TypeHashListpack, TypeZSetListpack:
		return r.skipString()
	case TypeSet:
		return each("s")
	case TypeHash:
		return each("ss")
	case TypeZSet2:
		return each("s8")
	case TypeListQuicklist2:
		return each("ls")
	case TypeModule2:
		r.modules.next = ModuleID{}
		return r.skipModuleParts()
	case TypeStreamListpacks2:
		return r.skipStream(each)
	}
	return r.corrupt("a snapshot has no keys of type %d", e.Type)
}

// skipStream skips a value of TypeStreamListpacks2. each skips a list of elements with a layout.
func (r *Reader) skipStream(each func(layout string) error) error {
	// After an error, all later steps return it too.
	_ = each("ss")               // nodes
	_ = r.skipLayout("llllllll") // the length, three ids, and the number of entries that were added
	return r.repeat(func() error {
		_ = r.skipLayout("slll") // the name of a group, its last id, and the number of entries that it has read
		_ = each("888l")         // pending entries
		return r.repeat(func() error {
			_ = r.skipLayout("s8") // the name of a consumer, and its time
			return each("88")
		})
	})
}
