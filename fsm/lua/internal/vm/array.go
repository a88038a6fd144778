package vm

import (
	lua "github.com/yuin/gopher-lua"
)

// These constants decide when a key is near enough to the array for Put to extend the array to it.
const (
	nearBase    = 1024 // keys up to this value are near
	nearPerKey  = 8    // each key in the hash part raises that limit by this much
	nearPastEnd = 16   // keys up to this far past the end of the array are also near
)

// Put is like Set, but for tables that may be sparse or very long.
//
// Set extends the array up to any key below MaxArrayIndex, which can take 64 MB for one value. Put extends it only to a nearby key (see
// Growth), and stores other keys in the hash part until the array reaches them. It keeps these invariants:
//
//  1. No key in 1..len(Array) is also in the hash part.
//  2. The key len(Array)+1 is not set. So the array contains the whole sequence, in whatever order it was filled.
//  3. Keys move only when a new key is added, which Lua forbids during a traversal.
//
// Set does not maintain these invariants, so numeric keys must not be added to one table with both Set and Put.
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
	// A key past the end of the array is near if it is within either of the two limits.
	near := k > lua.LNumber(n) && k <= lua.LNumber(max(n+nearPastEnd, nearBase+nearPerKey*t.Keys()))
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

// removeKey removes a key from the hash part and returns its value. The key's position is kept, and holds nil as its key.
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

// Append is like append(values, v), except that reallocating a very long slice does not hold up other goroutines; see package bigcopy.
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
	//lint:ignore S1011 a single append(grown, values...) cannot be preempted
	for _, v := range values {
		grown = append(grown, v)
	}
	return grown
}
