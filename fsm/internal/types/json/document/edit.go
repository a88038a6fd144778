package document

// An Editor makes modified copies of values, and counts the work. It does not check MaxNesting and MaxSize.
type Editor struct{ Meter Meter }

// Set returns a copy of root with v stored at a location. The location must exist, except that its last step may name a new member of an
// object.
func (ed Editor) Set(root Node, at Location, v Node) Node {
	if len(at) == 0 {
		return v
	}
	ed.Meter.Spend(root.WorkChild(at[0]))
	old, found := root.find(at[0])
	added := old
	s := splice{position: root.position(at[0]), removed: &old, added: &added}
	if !found {
		ed.Meter.Spend(int64(len(at[0].Name) / writtenPerUnit))
		s.removed = nil
		added.name = NewString(at[0].Name)
		if root.tree != nil {
			added.order = root.tree.nextOrder
		}
	}
	added.value = ed.Set(old.value, at[1:], v)
	return root.spliced(s, ed.Meter)
}

// Remove returns a copy of container without the child that s names. If there is no such child, it returns container unchanged.
func (ed Editor) Remove(container Node, s Step) Node {
	ed.Meter.Spend(container.WorkChild(s))
	old, found := container.find(s)
	if !found {
		return container
	}
	return container.spliced(splice{position: container.position(s), removed: &old}, ed.Meter)
}

// Insert returns a copy of array with v inserted at index, which must be between 0 and the array's length, inclusive.
func (ed Editor) Insert(array Node, index int, v Node) Node {
	return array.spliced(splice{position: index, added: &entry{value: v}}, ed.Meter)
}

// Slice returns array[from:to]. It removes the other elements or copies the selected ones, whichever is less work.
func (ed Editor) Slice(array Node, from, to int) Node {
	kept := to - from
	length := array.Len()
	removingIsCheaper := length-kept <= kept/(workPages/workValue)
	if removingIsCheaper {
		for range length - to {
			array = ed.Remove(array, Step{Index: to})
		}
		for range from {
			array = ed.Remove(array, Step{})
		}
		return array
	}
	b := builder{meter: ed.Meter}
	at := b.begin(tagArray)
	for _, v := range array.Range(from, to) {
		ed.Meter.Spend(v.WorkLen())
		b.run = b.appendField(v)
	}
	b.end(at)
	return b.result()
}

// Merge returns target with an RFC 7396 merge patch applied.
func (ed Editor) Merge(target, patch Node) Node {
	if patch.Kind() != Object {
		return patch
	}
	if target.Kind() != Object {
		target = patch.Emptied()
	}
	for s, v := range patch.Children() {
		if v.Kind() == Null {
			target = ed.Remove(target, s)
			continue
		}
		old, _ := target.Child(s)
		target = ed.Set(target, Location{s}, ed.Merge(old, v))
	}
	return target
}

// Names returns an array with the names of an object's members.
func (ed Editor) Names(object Node) Node {
	ed.Meter.Spend(workValue * int64(object.Len()))
	b := builder{meter: ed.Meter}
	at := b.begin(tagArray)
	for e := range object.ordered {
		ed.Meter.Spend(e.name.Work())
		b.run = b.appendField(e.name)
	}
	b.end(at)
	return b.result()
}
