package vm

import (
	"iter"

	lua "github.com/yuin/gopher-lua"
)

// A table has an array for the keys starting at 1, and a hash part for the others. The hash part keeps its keys in the order in
// which they were first set, including those whose value was later set to nil. It has one of two forms:
//
//   - Small (k2i is nil): keys contains each key and then its value.
//   - Indexed, which is gopher-lua's form: keys contains the keys, k2i their positions, and strdict and dict their values. Even with
//     one key this takes 600 bytes in six allocations.
//
// gopher-lua does not know the small form. Call Index before gopher-lua can access the hash part of a script's table, as it does for a
// metatable. The counted memory depends on the form, so the rules for when a table changes its form are part of a feature level.

const (
	// MaxArrayIndex is the first integer key that Set does not add to the array.
	MaxArrayIndex = 1 << 22

	// LongString is the length in bytes at or above which the time of an operation depends on the length of a string.
	LongString = 64

	// SmallKeys is the maximum number of keys in the small form.
	SmallKeys = 16
)

// gopher-lua keeps MaxArrayIndex in a package variable. The variable is set during initialization and never changed, since
// threads are created while others run.
var _ = func() int {
	lua.MaxArrayIndex = MaxArrayIndex
	return MaxArrayIndex
}()

// NewTable returns an empty table with room for valueCount values in its array and keyCount keys in its hash part.
func NewTable(valueCount, keyCount int) *lua.LTable {
	table := &lua.LTable{Metatable: lua.LNil}
	t := TableOf(table)
	if valueCount > 0 {
		t.Array = make([]lua.LValue, 0, valueCount)
	}
	if keyCount > SmallKeys {
		t.keys = make([]lua.LValue, 0, keyCount)
		t.k2i = make(map[lua.LValue]int, keyCount)
		t.strdict = make(map[string]lua.LValue, keyCount)
	} else if keyCount > 0 {
		t.keys = make([]lua.LValue, 0, 2*keyCount)
	}
	return table
}

// Reusable is preallocated memory for a table that every run needs and that does not outlive the run, such as KEYS or ARGV.
type Reusable struct {
	table  lua.LTable
	values [8]lua.LValue
}

// NewTable returns an empty table with room for valueCount values in its array. The table from the previous call must not be in use.
func (r *Reusable) NewTable(valueCount int) *lua.LTable {
	if valueCount > len(r.values) {
		return NewTable(valueCount, 0)
	}
	r.table = (lua.LTable{Metatable: lua.LNil})
	if valueCount > 0 {
		TableOf(&r.table).Array = r.values[:0:valueCount]
	}
	return &r.table
}

// IsNil reports whether v == lua.LNil, without the runtime call that a comparison of interfaces requires.
func IsNil(v lua.LValue) bool {
	_, ok := v.(*lua.LNilType)
	return ok
}

// IsLong reports whether a value is a string of at least LongString bytes.
func IsLong(v lua.LValue) bool {
	s, ok := v.(lua.LString)
	return ok && len(s) >= LongString
}

// Get returns the value of a key, without using the metatable.
func Get(table *lua.LTable, key lua.LValue) lua.LValue {
	t := TableOf(table)
	switch k := key.(type) {
	case lua.LString:
		return Field(table, string(k))
	case lua.LNumber:
		if t.InArray(k) {
			return t.Array[int(k)-1]
		}
	}
	if t.k2i != nil {
		if v, ok := t.dict[key]; ok {
			return v
		}
	} else if at, ok := t.Position(key); ok {
		return t.keys[2*at+1]
	}
	return lua.LNil
}

// Field is like Get, but for a string key.
func Field(table *lua.LTable, name string) lua.LValue {
	t := TableOf(table)
	if t.k2i != nil {
		return table.RawGetString(name)
	}
	if at, ok := t.searchString(lua.LString(name)); ok {
		return t.keys[2*at+1]
	}
	return lua.LNil
}

// InArray reports whether the array has an element for a key.
func (t *Table) InArray(k lua.LNumber) bool {
	return k >= 1 && k <= lua.LNumber(len(t.Array)) && k == lua.LNumber(int(k))
}

// searchString is like Position, but for a string key in a table that has the small form.
func (t *Table) searchString(name lua.LString) (at int, found bool) {
	for i := 0; i < len(t.keys); i += 2 {
		if s, ok := t.keys[i].(lua.LString); ok && s == name {
			return i / 2, true
		}
	}
	return 0, false
}

// Position returns the position of a key in the hash part. The key's value may be lua.LNil.
func (t *Table) Position(key lua.LValue) (at int, found bool) {
	if t.k2i != nil {
		at, found = t.k2i[key]
		return at, found
	}
	if s, ok := key.(lua.LString); ok {
		return t.searchString(s)
	}
	for i := 0; i < len(t.keys); i += 2 {
		if t.keys[i] == key {
			return i / 2, true
		}
	}
	return 0, false
}

// Keys returns the number of positions in the hash part.
func (t *Table) Keys() int {
	if t.k2i != nil {
		return len(t.keys)
	}
	return len(t.keys) / 2
}

// At returns the key and the value at a position of the hash part. The value may be lua.LNil.
func At(table *lua.LTable, at int) (key, value lua.LValue) {
	t := TableOf(table)
	if t.k2i != nil {
		return t.keys[at], table.RawGetH(t.keys[at])
	}
	return t.keys[2*at], t.keys[2*at+1]
}

// Set sets the value of a key, without using the metatable. The key must not be nil or NaN.
func Set(table *lua.LTable, key, value lua.LValue) {
	t := TableOf(table)
	if k, ok := key.(lua.LNumber); ok {
		if t.InArray(k) {
			t.Array[int(k)-1] = value
			return
		}
		if k >= 1 && k < MaxArrayIndex && k == lua.LNumber(int(k)) {
			table.RawSetInt(int(k), value)
			return
		}
	}
	setHash(table, key, value)
}

// setHash sets the value of a key in the hash part.
func setHash(table *lua.LTable, key, value lua.LValue) {
	t := TableOf(table)
	stored := t.k2i == nil && t.setSmall(key, value)
	if !stored {
		Index(table)
		table.RawSetH(key, value)
	}
}

// setSmall is like Set, but for the small form. It reports false if the key does not fit.
func (t *Table) setSmall(key, value lua.LValue) bool {
	at, found := t.Position(key)
	switch {
	case found:
		t.keys[2*at+1] = value
	case IsNil(value):
	case t.Keys() == SmallKeys || IsLong(key):
		return false
	case t.keys == nil:
		t.keys = append(make([]lua.LValue, 0, 8), key, value)
	default:
		t.keys = append(t.keys, key, value)
	}
	return true
}

// Replace is a faster Set for a string key. The table must be indexed, and the key must already have a position in it.
func Replace(table *lua.LTable, name string, value lua.LValue) {
	t := TableOf(table)
	if IsNil(value) {
		delete(t.strdict, name)
	} else {
		t.strdict[name] = value
	}
}

// Indexed reports whether the hash part has the form that gopher-lua can use.
func (t *Table) Indexed() bool { return t.k2i != nil }

// Index converts the hash part to the form that gopher-lua can use.
func Index(table *lua.LTable) {
	t := TableOf(table)
	if t.k2i != nil {
		return
	}
	pairs := t.keys
	n := t.Keys()
	t.keys = make([]lua.LValue, n)
	t.k2i = make(map[lua.LValue]int, n)
	t.strdict = make(map[string]lua.LValue, n)
	for i := range n {
		key := pairs[2*i]
		t.keys[i] = key
		t.k2i[key] = i
		table.RawSetH(key, pairs[2*i+1])
	}
}

// All returns the keys whose values are not nil, in the same order as Lua's pairs(). The table must not change during the iteration.
func All(table *lua.LTable) iter.Seq2[lua.LValue, lua.LValue] {
	return func(yield func(key, value lua.LValue) bool) {
		t := TableOf(table)
		for i, v := range t.Array {
			if !IsNil(v) && !yield(lua.LNumber(i+1), v) {
				return
			}
		}
		for i := range t.Keys() {
			if k, v := At(table, i); !IsNil(v) && !yield(k, v) {
				return
			}
		}
	}
}
