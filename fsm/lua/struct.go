package lua

import (
	"math"
	"math/bits"
	"slices"
	"strings"

	lua "github.com/yuin/gopher-lua"

	"github.com/redraftdb/redraft/fsm/lua/clib"
	"github.com/redraftdb/redraft/fsm/lua/internal/vm"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// The struct library lays out values as a C compiler for x86-64 would. A format is read from left to right. Each letter either encodes an
// element or changes the layout of the elements that follow:
//
//	> < !N   big endian, little endian, alignment of at most N (a power of 2; 8 if missing)
//	b B h H l L T iN IN   integers: b has 1 byte, h 2, l and T 8, and iN has N (4 if missing, and at most 32);
//	                      lower-case letters are signed, upper-case letters unsigned
//	f d      floating-point numbers of 4 and 8 bytes
//	cN       N bytes of a string; c0 packs the whole string, and unpacks as many bytes as the preceding number says
//	s        a string and a terminating zero byte
//	x        a byte of padding

// openStruct returns the struct library.
func openStruct(e *Engine) *lua.LTable {
	return e.table(map[string]function{"pack": structPack, "unpack": structUnpack, "size": structSize})
}

const (
	maxIntegerSize = 32
	integerLetters = "bBhHlLTiI"
)

// structLayout reads a format.
type structLayout struct {
	temporaryMemory
	format    string // the rest of the format
	bigEndian bool
	align     uint64 // maximum alignment of an element
}

func newLayout(e *Engine, L *lua.LState, format string) structLayout {
	e.countStepsLevel2(L, len(format)/hashedBytesPerStep)
	return structLayout{engine: e, L: L, format: clib.UntilNUL(format), align: 1}
}

// next reads a letter and returns it with the size of its element. size is 0 if the letter has no element of a fixed size.
func (l *structLayout) next() (letter byte, size uint64) {
	l.engine.countSteps(l.L, stepsPerValue)
	letter, l.format = l.format[0], l.format[1:]
	switch letter {
	case 'b', 'B', 'x':
		return letter, 1
	case 'h', 'H':
		return letter, 2
	case 'f':
		return letter, 4
	case 'l', 'L', 'T', 'd':
		return letter, 8
	case 'c':
		return letter, l.number(1)
	case 'i', 'I':
		size = l.number(4)
		if size > maxIntegerSize {
			l.engine.fail(l.L, "integral size %d is larger than limit of %d", size, maxIntegerSize)
		}
	}
	return letter, size
}

// number reads a number, or returns fallback if the format has no number here.
func (l *structLayout) number(fallback uint64) uint64 {
	if l.format == "" || !clib.IsDigit(l.format[0]) {
		return fallback
	}
	n, from := uint64(0), len(l.format)
	for l.format != "" && clib.IsDigit(l.format[0]) {
		n = 10*n + uint64(l.format[0]-'0')
		if n > math.MaxInt32 {
			l.engine.fail(l.L, "integral size overflow")
		}
		l.format = l.format[1:]
	}
	l.engine.countStepsLevel1(l.L, (from-len(l.format))/valuesPerStep)
	return n
}

// padding returns the number of bytes that must be skipped at offset to align an element. For sizes that are not powers of 2, it gives the
// same result as the C version of struct.
func (l *structLayout) padding(offset uint64, letter byte, size uint64) uint64 {
	if size == 0 || letter == 'c' {
		return 0
	}
	size = min(size, l.align)
	return (size - offset&(size-1)) & (size - 1)
}

// control applies a letter that has no element.
func (l *structLayout) control(letter byte) {
	switch letter {
	case ' ':
	case '>':
		l.bigEndian = true
	case '<':
		l.bigEndian = false
	case '!':
		n := l.number(8)
		if bits.OnesCount64(n) != 1 {
			l.engine.fail(l.L, "alignment %d is not a power of 2", n)
		}
		l.align = n
	default:
		badArgument(l.L, 1, "invalid format option '"+string([]byte{letter})+"'")
	}
}

// put appends word to dst as an integer of size bytes. It is truncated if size is below 8, and extended with zeros if size is above 8.
func (l *structLayout) put(dst []byte, word uint64, size uint64) []byte {
	start := len(dst)
	for ; size > 0; size-- {
		dst = append(dst, byte(word))
		word >>= 8
	}
	if l.bigEndian {
		slices.Reverse(dst[start:])
	}
	return dst
}

// get decodes an unsigned integer. If it is longer than eight bytes, only the lowest eight are kept.
func (l *structLayout) get(data string) uint64 {
	word := uint64(0)
	for i := range len(data) {
		at := len(data) - 1 - i
		if l.bigEndian {
			at = i
		}
		word = word<<8 | uint64(data[at])
	}
	return word
}

// structPack implements struct.pack.
func structPack(e *Engine, L *lua.LState) int {
	l := newLayout(e, L, checkString(L, 1))
	defer l.release()
	L.Push(lua.LNil) // so that errors describe a missing argument as nil, as in the C version of struct
	var out []byte
	argument := 2
	for l.format != "" {
		letter, size := l.next()
		padding := l.padding(uint64(len(out)), letter, size)
		out = append(bigcopy.Grow(out, 2*maxIntegerSize), make([]byte, padding)...)
		switch {
		case strings.IndexByte(integerLetters, letter) >= 0:
			out = l.put(out, integerWord(checkNumber(L, argument)), size)
		case letter == 'f':
			out = l.put(out, uint64(math.Float32bits(float32(checkNumber(L, argument)))), size)
		case letter == 'd':
			out = l.put(out, math.Float64bits(checkNumber(L, argument)), size)
		case letter == 'c' || letter == 's':
			s := checkString(L, argument)
			if size == 0 {
				size = uint64(len(s))
			}
			if uint64(len(s)) < size {
				badArgument(L, argument+1, "string too short")
			}
			l.count(2 * len(s))
			out = bigcopy.Append(out, s[:size])
			if letter == 's' {
				out = append(out, 0)
			}
		case letter == 'x':
			out = append(out, 0)
			continue
		default:
			l.control(letter)
			continue
		}
		argument++
	}
	return e.push(L, vm.Copy(out))
}

// integerWord converts a number to a 64-bit word.
func integerWord(f float64) uint64 {
	if f < 0 {
		return uint64(clib.ToInt64(f))
	}
	return clib.ToUint64(f)
}

// structUnpack implements struct.unpack. It returns the decoded values and the position after them.
func structUnpack(e *Engine, L *lua.LState) int {
	l := newLayout(e, L, checkString(L, 1))
	u := unpacker{structLayout: l, data: checkString(L, 2), arguments: L.GetTop()}
	defer u.release()
	from := optInt(L, 3, 1)
	if from == 0 {
		badArgument(L, 3, "offset must be 1 or greater")
	}
	u.at = uint64(from - 1)
	for u.format != "" {
		u.element()
	}
	for _, v := range u.values {
		L.Push(v)
	}
	L.Push(lua.LNumber(int64(u.at + 1)))
	return len(u.values) + 1
}

// unpacker decodes a string.
type unpacker struct {
	structLayout
	data      string
	at        uint64 // position of the next element; it may be after the end
	arguments int    // number of arguments of the call
	values    []lua.LValue
}

// need raises an error unless there are size more bytes.
func (u *unpacker) need(size uint64) {
	if have := uint64(len(u.data)); size > have || u.at > have-size {
		badArgument(u.L, 2, "data string too short")
	}
}

// element reads a letter of the format and decodes its element.
func (u *unpacker) element() {
	letter, size := u.next()
	u.at += u.padding(u.at, letter, size)
	u.need(size)
	if u.arguments+len(u.values)+2 > maxLuaStack {
		u.engine.fail(u.L, "stack overflow (too many results)")
	}
	switch {
	case strings.IndexByte(integerLetters, letter) >= 0:
		u.push(lua.LNumber(u.integer(letter, size)))
	case letter == 'f':
		u.push(lua.LNumber(math.Float32frombits(uint32(u.get(u.data[u.at : u.at+size])))))
	case letter == 'd':
		u.push(lua.LNumber(math.Float64frombits(u.get(u.data[u.at : u.at+size]))))
	case letter == 'c':
		if size == 0 {
			size = u.previous()
			u.need(size)
		}
		u.push(u.copySubstring(u.data[u.at : u.at+size]))
	case letter == 's':
		length := strings.IndexByte(u.data[u.at:], 0)
		u.engine.countStepsLevel1(u.L, length/hashedBytesPerStep)
		if length < 0 {
			u.engine.countStepsLevel2(u.L, (len(u.data)-int(u.at))/hashedBytesPerStep)
			u.engine.fail(u.L, "unfinished string in data")
		}
		u.push(u.copySubstring(u.data[u.at : u.at+uint64(length)]))
		size = uint64(length) + 1
	case letter != 'x':
		u.control(letter)
	}
	u.at += size
}

func (u *unpacker) push(v lua.LValue) {
	u.count(valueSize + stringSize)
	u.values = append(u.values, v)
}

// previous removes the last decoded value and returns it as a number. For the format c0, that number is the length of the string.
func (u *unpacker) previous() uint64 {
	if n := len(u.values); n > 0 {
		if size, ok := numberOf(u.values[n-1]); ok {
			u.values = u.values[:n-1]
			return clib.ToUint64(size)
		}
	}
	u.engine.fail(u.L, "format 'c0' needs a previous size")
	return 0
}

// integer decodes an integer. If it is longer than 8 bytes, the position of the sign bit is taken modulo 64, because that is what the
// CPU's shift instruction does in the C version of struct.
func (u *unpacker) integer(letter byte, size uint64) float64 {
	word := u.get(u.data[u.at : u.at+size])
	if letter < 'a' { // upper-case letters are unsigned
		return float64(word)
	}
	if sign := ^uint64(0) << ((8*size - 1) % 64); word&sign != 0 {
		word |= sign
	}
	return float64(int64(word))
}

// structSize implements struct.size: the size of a format's result.
func structSize(e *Engine, L *lua.LState) int {
	l := newLayout(e, L, checkString(L, 1))
	at := uint64(0)
	for l.format != "" {
		letter, size := l.next()
		at += l.padding(at, letter, size)
		switch {
		case letter == 's':
			badArgument(L, 1, "option 's' has no fixed size")
		case letter == 'c' && size == 0:
			badArgument(L, 1, "option 'c0' has no fixed size")
		case !clib.IsAlnum(letter):
			l.control(letter)
		}
		at += size
	}
	L.Push(lua.LNumber(int64(at)))
	return 1
}
