package snapshot

// CopyKey writes the key that Next has just returned to w, with its expiry time and its value. If w is nil, it only skips the value. It
// does not keep the value in memory, and does not check its content. It supports only the types that occur in Raft's snapshots, and w must
// write the same RDB version as those snapshots.
func (r *Reader) CopyKey(e Entry, w *Writer) error {
	if w != nil {
		if e.ExpireMS != NoExpiry {
			w.ExpireMS(e.ExpireMS)
		}
		w.Key(e.Type, e.Key)
		if e.Type == TypeModule2 {
			w.Length(r.modules.next.number())
		}
		// The value is copied by skipping it: once r.consumed is set, r.checksum passes it every byte that is consumed.
		r.checksum()
		r.consumed = w.bytes
		defer func() {
			r.checksum() // passes the last consumed bytes to w
			r.consumed = nil
		}()
	}
	skipList := func(layout string) error { return r.repeat(func() error { return r.skipLayout(layout) }) }
	switch e.Type {
	case TypeString, TypeSetIntset, TypeHashListpack, TypeZSetListpack:
		return r.skipString()
	case TypeSet:
		return skipList("s")
	case TypeHash:
		return skipList("ss")
	case TypeZSet2:
		return skipList("s8")
	case TypeListQuicklist2:
		return skipList("ls")
	case TypeModule2:
		r.modules.next = ModuleID{}
		return r.skipModuleParts()
	case TypeStreamListpacks2:
		return r.skipStream(skipList)
	}
	return r.corrupt("a snapshot has no keys of type %d", e.Type)
}

// skipStream skips a value of TypeStreamListpacks2. skipList skips a count and that many elements of the given layout; see skipLayout.
func (r *Reader) skipStream(skipList func(layout string) error) error {
	// Errors of the intermediate steps can be ignored: after an error, every later step returns it too.
	_ = skipList("ss")           // nodes
	_ = r.skipLayout("llllllll") // the length, three ids, and the number of entries that were added
	return r.repeat(func() error {
		_ = r.skipLayout("slll") // the name of a group, its last id, and the number of entries that it has read
		_ = skipList("888l")     // pending entries
		return r.repeat(func() error {
			_ = r.skipLayout("s8") // the name of a consumer, and its time
			return skipList("88")
		})
	})
}
