package snapshot

import (
	"bytes"
	"fmt"
)

// UnsupportedError describes content that is valid, but that redraft cannot store. It wraps ErrUnsupported.
type UnsupportedError struct {
	// Offset is the position of the type byte or opcode in the file.
	Offset int64
	// IsKey is set for a key, whose name is Key. Otherwise the content is a module's data outside keys.
	IsKey bool
	Key   []byte
	// What describes the content, for example "a value of the module type ReJSON-RL (type 7)".
	What string
	// Skippable is set if SkipUnsupported lets a Reader continue after the content. It is false if the layout is unknown.
	Skippable bool
}

// Error names the key, the type and the offset.
func (e *UnsupportedError) Error() string {
	text := fmt.Sprintf("%v at byte %d: ", ErrUnsupported, e.Offset)
	if e.IsKey {
		text += fmt.Sprintf("key %.64q holds ", e.Key)
	}
	text += e.What + ", which redraft has no place for"
	if !e.Skippable {
		text += "; it cannot be skipped, because its layout is unknown: delete the key on the server that wrote it"
	}
	return text
}

// Unwrap returns ErrUnsupported.
func (e *UnsupportedError) Unwrap() error { return ErrUnsupported }

// Skipped counts what a Reader has skipped.
type Skipped struct {
	// Keys is the number of keys of unsupported types, and ModuleData is the number of entries with a module's data outside keys. They are
	// 0 unless SkipUnsupported or SkipModuleData was called.
	Keys, ModuleData int64
	// Attributes is the number of properties that were dropped from keys that were read: a flag that protects the key from eviction, data
	// that modules have attached to the key, or the idempotent producers of a stream.
	Attributes int64
}

// SkipUnsupported makes Next skip keys of unsupported types and module data, instead of failing. Next calls report, which may be nil, for
// each of them. It still fails for a type whose layout is unknown, because it cannot find the value's end.
func (r *Reader) SkipUnsupported(report func(*UnsupportedError)) { r.skips, r.onSkip = true, report }

// SkipModuleData makes Next skip the data that modules keep outside keys, and call report with the name of the module's type. A server
// writes such data even if its modules are never used. Only keys of the module's types need that data, and those keys remain unsupported.
func (r *Reader) SkipModuleData(report func(module string)) { r.modules.onData = report }

// Skipped returns what the Reader has skipped so far.
func (r *Reader) Skipped() Skipped { return r.skipped }

// CheckType returns an error unless the Reader can read a value of type t, which OpenPayload or Next has returned. For a type that redraft
// does not have, the error is an *UnsupportedError with the given key.
func (r *Reader) CheckType(t Type, key []byte) error {
	knownModule := t == TypeModule2 && r.modules.next.Name != ""
	if r.err != nil || t.Kind() != KindUnsupported || knownModule {
		return r.err
	}
	problem, err := r.describeKey(r.offset()-1, t, key)
	if err != nil || problem == nil {
		return err
	}
	return r.fail(problem)
}

// describeKey returns the error for a key of an unsupported type. For a module's value it reads the module's id, and returns nil if the
// function passed to AcceptModules accepts that id.
func (r *Reader) describeKey(at int64, t Type, key []byte) (*UnsupportedError, error) {
	problem := &UnsupportedError{Offset: at, IsKey: true, Key: bytes.Clone(key), Skippable: r.skipper(t) != nil}
	switch t {
	case TypeModulePreGA, TypeModule2:
		id, err := r.moduleID()
		if err == nil && t == TypeModule2 && r.modules.accepts != nil && r.modules.accepts(id) {
			r.modules.next = id
			return nil, nil
		}
		problem.What = fmt.Sprintf("a value of the module type %s (type %d)", id.Name, t)
		return problem, err
	case TypeArray:
		problem.What = "an " + t.String()
	default:
		problem.What = "a " + t.String()
	}
	return problem, nil
}

// moduleAux reads or skips a module's data outside keys, or fails. After the module's id the data has the form of a module's value.
func (r *Reader) moduleAux() error {
	at := r.offset() - 1
	id, err := r.moduleID()
	if err != nil {
		return err
	}
	if r.modules.acceptsData != nil && r.modules.acceptsData(id) {
		return r.readModuleData(at, id)
	}
	if r.modules.onData != nil {
		err = r.skipModuleParts()
		if err == nil {
			r.skipped.ModuleData++
			r.modules.onData(id.Name)
		}
		return err
	}
	what := fmt.Sprintf("data of the module type %s outside of keys (opcode %d)", id.Name, OpModuleAux)
	return r.skipOrFail(&UnsupportedError{Offset: at, What: what, Skippable: true}, r.skipModuleParts, &r.skipped.ModuleData)
}

func (r *Reader) skipOrFail(problem *UnsupportedError, skip func() error, count *int64) error {
	if !r.skips || !problem.Skippable {
		return r.fail(problem)
	}
	if err := skip(); err != nil {
		return err
	}
	*count++
	if r.onSkip != nil {
		r.onSkip(problem)
	}
	return nil
}

// skipper returns the function that skips a value of an unsupported type, or nil if its layout is unknown.
func (r *Reader) skipper(t Type) func() error {
	fixed := func(layout string) func() error { return func() error { return r.skipLayout(layout) } }
	list := func(head string, element func() error) func() error {
		return func() error {
			if err := r.skipLayout(head); err != nil {
				return err
			}
			return r.repeat(element)
		}
	}
	switch {
	case t == TypeModule2:
		return r.skipModuleParts
	case t == TypeArray:
		return r.skipArray
	case t == TypeValkeyPathHash: // paths, each with fields and values
		return list("", list("s", fixed("ss")))
	case r.version < newestRedis: // earlier versions gave the following numbers to other types
		return nil
	case t == TypeBitmap:
		return fixed("ls")
	case t == TypeSetListpackEx:
		return fixed("8s")
	case t == TypeSetMetadata:
		return list("8", fixed("ls"))
	case t == TypeRateLimiter:
		return fixed("l")
	}
	return nil
}

// skipLayout skips one item for each character of layout: 'l' stands for a length, 's' for a string, and a digit for that many raw bytes.
func (r *Reader) skipLayout(layout string) (err error) {
	var unused uint64
	for i := 0; i < len(layout) && err == nil; i++ {
		switch layout[i] {
		case 'l':
			err = r.numbers(&unused)
		case 's':
			err = r.skipString()
		default:
			err = r.discard(uint64(layout[i] - '0'))
		}
	}
	return err
}

// repeat reads an element count, and calls readElement that many times. readElement must consume at least one byte.
func (r *Reader) repeat(readElement func() error) error {
	n, err := r.Length()
	for ; err == nil && n > 0; n-- {
		err = readElement()
	}
	return err
}

// skipString skips a string of any length without keeping it in memory.
func (r *Reader) skipString() error {
	r.countElement()
	n, kind, err := r.length()
	switch {
	case err != nil:
		return err
	case kind != lengthSpecial: // n is the length of a plain string
	case n <= specialInt32:
		n = 1 << n // an integer of 1, 2 or 4 bytes
	case n == specialLZF:
		var expanded uint64
		if err := r.numbers(&n, &expanded); err != nil {
			return err
		}
	default:
		return r.corrupt("no string has form %d", n)
	}
	return r.discard(n)
}

// skipModuleParts skips a module's data. Each item begins with its kind: 1 and 2 are integers, 3 is a float, 4 a double and 5 a string. 0
// is the end.
func (r *Reader) skipModuleParts() error {
	for {
		var kind uint64
		if err := r.numbers(&kind); err != nil || kind == 0 {
			return err
		}
		if err := r.skipTagged(itemLayouts, kind-1); err != nil {
			return err
		}
	}
}

// skipTagged skips one item, whose layout is the character layouts[tag].
func (r *Reader) skipTagged(layouts string, tag uint64) error {
	if tag >= uint64(len(layouts)) {
		return r.corrupt("a part of an unknown kind")
	}
	return r.skipLayout(layouts[tag : tag+1])
}

// skipArray skips a value of TypeArray: the number of elements, a flag that says whether an insert position follows, and that position.
// Each element is an index, a tag and a value: a string for the tags 0 and 3, and a number of 8 bytes for 1 and 2.
func (r *Reader) skipArray() error {
	var elements, hasPosition, unused, tag uint64
	err := r.numbers(&elements, &hasPosition)
	if err == nil && hasPosition != 0 {
		err = r.numbers(&unused)
	}
	for ; err == nil && elements > 0; elements-- {
		err = r.numbers(&unused, &tag)
		if err == nil {
			err = r.skipTagged("s88s", tag)
		}
	}
	return err
}

// isAttribute reports whether an opcode is a property of the next key that redraft cannot store.
func (r *Reader) isAttribute(op Op) bool {
	hasAttributes := r.version >= versionRedis86 && r.version < VersionValkey
	return hasAttributes && (op == opNoEvict || op == opKeyMeta)
}

// skipAttribute skips the operands of an opcode for which isAttribute is true. The operands of opKeyMeta are a list of metadata classes.
// Each class has a 4-byte identifier, followed by the items that its module wrote.
func (r *Reader) skipAttribute(op Op) error {
	r.skipped.Attributes++
	if op == opNoEvict {
		return nil
	}
	return r.repeat(func() error {
		if err := r.discard(4); err != nil {
			return err
		}
		return r.skipModuleParts()
	})
}
