package lua

import (
	encoding "encoding/binary"
	"math"

	lua "github.com/yuin/gopher-lua"

	"github.com/redraftdb/redraft/fsm/lua/internal/vm"
)

// msgpackUnpack decodes and returns all values in a string.
func msgpackUnpack(e *Engine, L *lua.LState) int {
	return unpackFrom(e, L, L.GetTop(), 0, 0)
}

// msgpackUnpackOne returns the position after the first value, and the value. See msgpackUnpackLimit.
func msgpackUnpackOne(e *Engine, L *lua.LState) int {
	offset := optInt(L, 2, 0)
	return unpackFrom(e, L, 1, 1, offset)
}

// msgpackUnpackLimit decodes up to limit values, starting at an offset. Its first result is the position after the last decoded value,
// or -1 at the end of the string. The values follow.
func msgpackUnpackLimit(e *Engine, L *lua.LState) int {
	limit := checkInt(L, 2)
	offset := optInt(L, 3, 0)
	return unpackFrom(e, L, 1, limit, offset)
}

// unpackFrom decodes at most limit values from the first argument, starting at an offset. If limit and offset are both 0, it decodes all
// values and returns no position. stackUsed is the number of values that are already on the stack.
func unpackFrom(e *Engine, L *lua.LState, stackUsed int, limit, offset int) int {
	s := checkString(L, 1)
	if offset < 0 || limit < 0 {
		e.fail(L, "Invalid request to unpack with offset of %d and limit of %d.", int32(offset), int32(len(s)))
	}
	if offset > len(s) {
		e.fail(L, "Start offset %d greater than input length %d.", int32(offset), int32(len(s)))
	}
	all := limit == 0 && offset == 0
	if all {
		limit = math.MaxInt32
	}
	u := msgpackReader{engine: e, L: L, rest: s[offset:], slots: stackUsed}
	defer u.release()
	var values []lua.LValue
	for u.rest != "" && len(values) < limit {
		values = append(values, u.value())
		u.slots++
	}
	results := len(values)
	if !all {
		u.checkStack("in function mp_unpack_full")
		next := len(s) - len(u.rest)
		if u.rest == "" {
			next = -1
		}
		L.Push(lua.LNumber(next))
		results++
	}
	for _, v := range values {
		L.Push(v)
	}
	return results
}

// msgpackReader decodes MessagePack.
type msgpackReader struct {
	temporaryMemory
	rest  string // the input that is not decoded yet
	slots int    // number of values that Lua 5.1 would have on its stack, which limits nesting
}

// take returns the next n bytes.
func (u *msgpackReader) take(n int) string {
	if len(u.rest) < n {
		u.engine.fail(u.L, "Missing bytes in input.")
	}
	var taken string
	taken, u.rest = u.rest[:n], u.rest[n:]
	return taken
}

// word reads an unsigned integer of 1, 2, 4 or 8 bytes.
func (u *msgpackReader) word(size int) uint64 {
	b := []byte(u.take(size))
	switch size {
	case 1:
		return uint64(b[0])
	case 2:
		return uint64(encoding.BigEndian.Uint16(b))
	case 4:
		return uint64(encoding.BigEndian.Uint32(b))
	}
	return encoding.BigEndian.Uint64(b)
}

// checkStack raises an error if Lua's stack has no room for another value.
func (u *msgpackReader) checkStack(why string) {
	if u.slots+1 > maxLuaStack {
		u.engine.fail(u.L, "stack overflow (%s)", why)
	}
}

// value decodes a value.
func (u *msgpackReader) value() lua.LValue {
	if u.rest == "" {
		u.engine.fail(u.L, "Missing bytes in input.")
	}
	u.checkStack("too many return values at once; use unpack_one or unpack_limit instead.")
	u.engine.countSteps(u.L, stepsPerValue)
	u.count(2 * valueSize)
	head := u.take(1)[0]
	switch {
	case head < msgpackFixMap:
		return lua.LNumber(head)
	case head < msgpackFixArray:
		return u.mapOf(int(head & 0x0f))
	case head < msgpackFixString:
		return u.arrayOf(int(head & 0x0f))
	case head < msgpackNil:
		return u.text(int(head & 0x1f))
	case head >= msgpackFixNegated:
		return lua.LNumber(int8(head))
	default:
		return u.long(head)
	}
}

// long decodes a value whose first byte contains only its type.
func (u *msgpackReader) long(head byte) lua.LValue {
	switch head {
	case msgpackNil:
		return lua.LNil
	case msgpackFalse:
		return lua.LFalse
	case msgpackTrue:
		return lua.LTrue
	case msgpackFloat32:
		return lua.LNumber(math.Float32frombits(uint32(u.word(4))))
	case msgpackFloat64:
		return lua.LNumber(math.Float64frombits(u.word(8)))
	case msgpackUint8, msgpackUint16, msgpackUint32:
		return lua.LNumber(u.word(1 << (head - msgpackUint8)))
	case msgpackUint64, msgpackInt64: // the C version of cmsgpack reads both as signed
		return lua.LNumber(int64(u.word(8)))
	case msgpackInt8:
		return lua.LNumber(int8(u.word(1)))
	case msgpackInt16:
		return lua.LNumber(int16(u.word(2)))
	case msgpackInt32:
		return lua.LNumber(int32(u.word(4)))
	case msgpackString8, msgpackString16, msgpackString32:
		return u.text(int(u.word(1 << (head - msgpackString8))))
	case msgpackArray16, msgpackArray32:
		return u.arrayOf(int(u.word(2 << (head - msgpackArray16))))
	case msgpackMap16, msgpackMap32:
		return u.mapOf(int(u.word(2 << (head - msgpackMap16))))
	}
	u.engine.fail(u.L, "Bad data format in input.")
	return nil
}

func (u *msgpackReader) text(length int) lua.LValue {
	s := u.take(length)
	u.count(stringSize)
	return u.copySubstring(s)
}

// arrayOf decodes the elements of an array. A nil element leaves a hole.
func (u *msgpackReader) arrayOf(length int) lua.LValue {
	u.slots++ // the table
	u.checkStack("in function mp_decode_to_lua_array")
	u.slots++               // an index
	var values []lua.LValue // not preallocated, because the input may claim a huge length
	for range length {
		values = vm.Append(values, u.value())
	}
	u.slots -= 2
	t := u.newTable(len(values), 0)
	for i, v := range values {
		addElement(t, i+1, v, u.engine.limits.Large)
	}
	return t
}

// mapOf decodes the pairs of a map. They are stored one by one, so the last value of a repeated key wins, and an invalid key raises its
// error before later pairs are decoded.
func (u *msgpackReader) mapOf(length int) lua.LValue {
	t := u.newTable(0, min(length, 8))
	u.slots++ // the table
	for range length {
		k := u.value()
		u.slots++ // the key
		v := u.value()
		u.slots--
		u.set(t, k, v)
	}
	u.slots--
	return t
}

// set stores a field in a table as a script would.
func (u *msgpackReader) set(t *lua.LTable, k, v lua.LValue) {
	if k == lua.LNil {
		throw(u.L, "table index is nil")
	}
	n, _ := k.(lua.LNumber)
	if math.IsNaN(float64(n)) {
		throw(u.L, "table index is NaN")
	}
	bytes, steps := entrySize, stepsOfKey
	if u.engine.limits.Large {
		bytes, steps = keyCost(t, k)
	} else if n >= 1 && n < maxArrayIndex { // the table stores this key in its array, with room for all smaller keys
		gap := max(0, int(n)-len(vm.TableOf(t).Array))
		u.engine.countSteps(u.L, gap/valuesPerStep)
		u.count(2 * valueSize * gap)
	}
	u.count(bytes)
	u.engine.countStepsLevel1(u.L, steps)
	u.engine.countHashing(u.L, k)
	rawSet(t, k, v, u.engine.limits.Large)
}
