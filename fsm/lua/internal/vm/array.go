package vm

import (
	lua "github.com/yuin/gopher-lua"
)

// Set extends the array up to any key below MaxArrayIndex, which can take 64 MB for one value. Put extends it only to a key that is
// near, and stores the others in the hash part until the array reaches them. It keeps these invariants:
//
//  1. No key of the array has a position in the hash part.
//  2. The key after the array has no value. So the array contains the whole sequence, in whatever order it was filled.
//  3. Keys move only when a new key is added, which Lua forbids during a traversal.
//
// Set does not maintain them, so numeric keys must not be added to one table with both Set and Put.
const (
	nearStart  = 1024 // keys up to this value are near
	nearPerKey = 8    // nearStart grows by this much for each key in the hash part
	nearEnd    = 16   // this many keys after the array are also near
)

// Put is like Set for tables that may be sparse or very long.
func Put(table *lua.LTable, key, value lua.LValue) {
	t := TableOf(table)
	k, _ := key.(lua.LNumber)
	if !IsNil(value) && Growth(table, k) > 0 {
		Extend(table, int(k))
	}
	if t.InArray(k) {
		t.Array[int(k)-1] = value
	} else {
		setHash(table, key, value)
	}
}

// Growth returns the number of elements by which Put extends the array to reach a key.
func Growth(table *lua.LTable, k lua.LNumber) int {
	t := TableOf(table)
	n := len(t.Array)
	near := k > lua.LNumber(n) && k <= lua.LNumber(max(n+nearEnd, nearStart+nearPerKey*t.Keys()))
	if !near || k != lua.LNumber(int(k)) {
		return 0
	}
	alreadySet := len(t.keys) > 0 && !IsNil(Get(table, k))
	if alreadySet {
		return 0
	}
	return int(k) - n
}

// Extend makes the array at least n elements long, and moves the keys that it now covers out of the hash part.
func Extend(table *lua.LTable, n int) {
	t := TableOf(table)
	t.Array = grow(t.Array, n-len(t.Array))
	for {
		v := lua.LNil
		if len(t.keys) > 0 {
			v = removeKey(table, lua.LNumber(len(t.Array)+1))
		}
		if len(t.Array) >= n && IsNil(v) {
			return
		}
		t.Array = Append(t.Array, v)
	}
}

// removeKey removes a key from the hash part and returns its value. Its position stays, with nil as the key.
func removeKey(table *lua.LTable, key lua.LNumber) lua.LValue {
	t := TableOf(table)
	at, found := t.Position(key)
	if !found {
		return lua.LNil
	}
	_, value := At(table, at)
	if t.Indexed() {
		t.keys[at] = lua.LNil
		delete(t.k2i, key)
		delete(t.dict, key)
	} else {
		t.keys[2*at], t.keys[2*at+1] = lua.LNil, lua.LNil
	}
	return value
}

// Append is append(values, v). Moving a very long slice does not hold up other goroutines; see package bigcopy.
func Append(values []lua.LValue, v lua.LValue) []lua.LValue {
	if len(values) == cap(values) {
		values = grow(values, 1)
	}
	return append(values, v)
}

// grow returns values with room for n more.
func grow(values []lua.LValue, n int) []lua.LValue {
	if len(values)+n <= cap(values) {
		return values
	}
	grown := make([]lua.LValue, 0, max(4, len(values)+n, 2*len(values)))
	//lint:ignore S1011 one append of all values could not be preempted
	for _, v := range values {
		grown = append(grown, v)
	}
	return grown
}
