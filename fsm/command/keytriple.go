package command

// triple describes the keys of a command as COMMAND INFO did before there were key specifications: every step-th
// argument from first to last, where a negative last counts from the end. first is 0 if there are none. movable means
// that the command has other keys too.
type triple struct {
	first, last, step int
	movable           bool
}

// tripleOf derives the triple from key specifications as Redis does. A single range is taken as it is. If there are
// several specifications, it takes those that are ranges with step 1 and follow each other without a gap. A
// specification that it has to skip, or that is incomplete, makes the keys movable.
func tripleOf(specs []KeySpec) triple {
	var t triple
	for i := range specs {
		k := &specs[i]
		last, isRange := k.absoluteLast()
		leavesGap := t.last != 0 && t.last != k.Begin.Index-1
		contiguous := k.Find.Step == 1 && !leavesGap
		fits := isRange && (len(specs) == 1 || contiguous)
		if !fits {
			t.movable = true
			continue
		}
		if k.Flags&Incomplete != 0 {
			t.movable = true
		}
		if t.first == 0 || k.Begin.Index < t.first {
			t.first = k.Begin.Index
		}
		t.step = k.Find.Step
		// An index counted from the end lies beyond any index counted from the start, and -1 lies beyond -2. Unsigned
		// numbers have this order.
		if uint(last) > uint(t.last) {
			t.last = last
		}
	}
	return t
}

// absoluteLast returns the last key of a range that begins at a fixed index, counted as in a triple. ok is false
// for other specifications.
func (k *KeySpec) absoluteLast() (last int, ok bool) {
	if k.Begin.Kind != BeginIndex || k.Find.Kind != FindRange {
		return 0, false
	}
	if k.Find.Last >= 0 {
		return k.Begin.Index + k.Find.Last, true
	}
	return k.Find.Last, true
}
