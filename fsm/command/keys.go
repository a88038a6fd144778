package command

// keyError is an error of COMMAND GETKEYS, with Redis' message.
type keyError string

func (e keyError) Error() string { return string(e) }

// Errors of AppendKeys and AppendKeyRefs. Their texts do not include the ERR at the beginning of a reply.
const (
	// ErrNoKeys: the command never has keys.
	ErrNoKeys = keyError("The command has no key arguments")
	// ErrArity: too few arguments, or too many.
	ErrArity = keyError("Invalid number of arguments specified for command")
	// ErrArguments: the arguments contradict each other, such as numkeys greater than the number of keys.
	ErrArguments = keyError("Invalid arguments specified for command")
)

// KeyRef is one key of an invocation: the index of the argument, and what the command does with the key. Flags
// never contains Incomplete or VariableFlags, which describe specifications.
type KeyRef struct {
	Index int
	Flags KeyFlags
}

// HasKeys reports whether the command can have keys. Shard channels do not count.
func (s *Spec) HasKeys() bool {
	for i := range s.Keys {
		if s.Keys[i].Flags&NotKey == 0 {
			return true
		}
	}
	return false
}

// AppendKeys appends the keys of an invocation to dst, in the order of the key specifications, with duplicates.
// The appended slices are those in args. If it returns an error, dst is unchanged. For a command with
// NoMandatoryKeys it returns no keys instead of ErrArguments.
func (s *Spec) AppendKeys(dst [][]byte, args [][]byte) ([][]byte, error) {
	if err := s.checkKeys(args); err != nil {
		return dst, err
	}
	out := dst
	for i := range s.Keys {
		k := &s.Keys[i]
		if k.Flags&NotKey != 0 {
			continue
		}
		r := k.find(args)
		if r.invalid {
			out = out[:len(dst)]
			break
		}
		for at := r.first; at <= r.last; at += r.step {
			out = append(out, args[at])
		}
	}
	return out, s.checkFound(len(out) - len(dst))
}

// AppendKeyRefs does what AppendKeys does, but appends the index and the flags of each key. COMMAND
// GETKEYSANDFLAGS and the checks of ACLs use it.
func (s *Spec) AppendKeyRefs(dst []KeyRef, args [][]byte) ([]KeyRef, error) {
	return s.appendKeyRefs(dst, args, false)
}

// AppendInexactKeyRefs is like AppendKeyRefs, but uses the specifications that clients see. It misses the destination of a PFMERGE
// without sources, and the keys of an XREADGROUP whose group or consumer is named "streams". It exists only to apply entries below
// feature level 6.
func (s *Spec) AppendInexactKeyRefs(dst []KeyRef, args [][]byte) ([]KeyRef, error) {
	return s.appendKeyRefs(dst, args, true)
}

func (s *Spec) appendKeyRefs(dst []KeyRef, args [][]byte, inexact bool) ([]KeyRef, error) {
	if err := s.checkKeys(args); err != nil {
		return dst, err
	}
	out := dst
	for i := range s.Keys {
		k := &s.Keys[i]
		if k.Flags&NotKey != 0 {
			continue
		}
		r := k.find(args)
		if inexact {
			r = k.findAsDeclared(args)
		}
		if r.invalid {
			out = out[:len(dst)]
			break
		}
		flags := k.Flags
		if k.actualFlags != nil {
			flags = k.actualFlags(args)
		}
		for at := r.first; at <= r.last; at += r.step {
			out = append(out, KeyRef{Index: at, Flags: flags &^ (Incomplete | VariableFlags)})
		}
	}
	return out, s.checkFound(len(out) - len(dst))
}

// EachKey visits the keys and the shard channels of an invocation. Unlike AppendKeys it visits the keys that one specification finds even
// if another specification considers the arguments invalid. The number of arguments must match the arity.
func (s *Spec) EachKey(args [][]byte, visit func(key []byte, channel bool)) {
	for i := range s.Keys {
		k := &s.Keys[i]
		r := k.find(args)
		for at := r.first; at <= r.last; at += r.step {
			visit(args[at], k.Flags&NotKey != 0)
		}
	}
}

// DynamicKeysOption returns the option, in upper case, that makes an invocation read keys whose names come from
// the data, such as BY or GET of SORT. AppendKeys cannot find those. The result is empty if there is no such
// option.
func (s *Spec) DynamicKeysOption(args [][]byte) (option string) {
	return s.DeniedKeysOption(args, false)
}

// DeniedKeysOption is like DynamicKeysOption, but if ownSlotAllowed is set, it skips options whose keys are all in the slot of the
// first key.
func (s *Spec) DeniedKeysOption(args [][]byte, ownSlotAllowed bool) (option string) {
	for i := range s.Keys {
		if findOption := s.Keys[i].dynamicOption; findOption != nil {
			return findOption(args, ownSlotAllowed)
		}
	}
	return ""
}

// checkKeys returns the errors that do not require looking for keys.
func (s *Spec) checkKeys(args [][]byte) error {
	if !s.HasKeys() {
		return ErrNoKeys
	}
	if !s.Accepts(len(args)) {
		return ErrArity
	}
	return nil
}

// checkFound returns an error if n, the number of keys found, is 0 although the command requires a key.
func (s *Spec) checkFound(n int) error {
	if n == 0 && !s.Is(NoMandatoryKeys) {
		return ErrArguments
	}
	return nil
}

// keyRun is a sequence of keys: every step-th argument from first to last, or none if last < first. invalid means
// that the invocation contradicts its specification, so that none of its keys can be trusted.
type keyRun struct {
	first, last, step int
	invalid           bool
}

var (
	noRun      = keyRun{first: 0, last: -1, step: 1}
	invalidRun = keyRun{first: 0, last: -1, step: 1, invalid: true}
)

// find returns the positions of the specification's keys in an invocation, exactly as the handler uses them. They lie within args. ACL
// rules, routing, tracking and COMMAND GETKEYS all get their keys from find.
func (k *KeySpec) find(args [][]byte) keyRun {
	switch {
	case k.exactBegin != nil:
		first := k.exactBegin(args)
		return newKeyRun(first, k.Find.lastKey(first, len(args)), k.Find.Step, len(args))
	case k.Begin.Index == len(args) && k.Begin.Kind == BeginIndex && k.Find.Last < 0:
		return noRun // a list that may be empty, such as the sources of PFMERGE
	}
	return k.findAsDeclared(args)
}

// findAsDeclared is like find, but uses only locate or, if that is nil, Begin and Find.
func (k *KeySpec) findAsDeclared(args [][]byte) keyRun {
	if k.locate != nil {
		first, last, ok := k.locate(args)
		if !ok {
			return noRun
		}
		return newKeyRun(first, last, 1, len(args))
	}
	var first int
	switch k.Begin.Kind {
	case BeginIndex:
		first = k.Begin.Index
	case BeginKeyword:
		first = k.Begin.after(args)
		if first == 0 {
			return noRun
		}
	default:
		return noRun
	}
	switch k.Find.Kind {
	case FindRange:
		return newKeyRun(first, k.Find.lastKey(first, len(args)), k.Find.Step, len(args))
	case FindKeyNum:
		at := first + k.Find.NumIndex
		if at >= len(args) {
			return invalidRun
		}
		n, ok := keyCount(args[at])
		if !ok || n > len(args) {
			return invalidRun
		}
		first += k.Find.First
		return newKeyRun(first, first+(n-1)*k.Find.Step, k.Find.Step, len(args))
	default:
		return noRun
	}
}

// newKeyRun returns a keyRun with the given fields, or invalidRun if it would have no key, or a key outside the arguments.
func newKeyRun(first, last, step, numArgs int) keyRun {
	if first < 1 || last < first || last >= numArgs || step < 1 {
		return invalidRun
	}
	return keyRun{first: first, last: last, step: step}
}

// after returns the index of the argument after the keyword, or 0 if there is none.
func (b *BeginSearch) after(args [][]byte) int {
	if b.From < 0 {
		for i := min(len(args)+b.From, len(args)-1); i > 0; i-- {
			if IsWord(args[i], b.Keyword) {
				return i + 1
			}
		}
		return 0
	}
	for i := b.From; i < len(args); i++ {
		if IsWord(args[i], b.Keyword) {
			return i + 1
		}
	}
	return 0
}

// lastKey returns the index of the last key of a range that begins at firstIndex.
func (f *FindKeys) lastKey(firstIndex, numArgs int) int {
	switch {
	case f.Last >= 0:
		return firstIndex + f.Last
	case f.Limit > 1:
		return firstIndex + (numArgs-firstIndex)/f.Limit + f.Last
	default:
		return numArgs + f.Last
	}
}

// keyCount reads a numkeys argument. It accepts up to 9 digits. Like Redis, it rejects a leading zero.
func keyCount(b []byte) (int, bool) {
	leadingZero := len(b) > 1 && b[0] == '0'
	if len(b) == 0 || len(b) > 9 || leadingZero {
		return 0, false
	}
	n := 0
	for _, c := range b {
		if c < '0' || c > '9' {
			return 0, false
		}
		n = n*10 + int(c-'0')
	}
	return n, true
}
