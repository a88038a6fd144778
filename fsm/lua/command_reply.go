package lua

import (
	"math"
	"slices"
	"strconv"
	"strings"

	lua "github.com/yuin/gopher-lua"

	"github.com/redraftdb/redraft/fsm/internal/dialect"
	"github.com/redraftdb/redraft/fsm/lua/clib"
	"github.com/redraftdb/redraft/fsm/lua/internal/vm"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// commandReply converts a command's reply to a Lua value, as Redis does. It raises no errors. Instead it adds up its memory in cost and
// its time in steps, and callCommand counts both after the command has ended. Once cost exceeds maxCost, further elements are dropped.
type commandReply struct {
	protocol  int
	dialect   *dialect.Dialect
	result    lua.LValue
	failed    string // the error, if the reply is an error
	open      []aggregate
	cost      int64
	maxCost   int64
	steps     int64 // see CommandReply.Work
	countAll  bool  // see Limits.CountAll
	countRest bool  // see Limits.CountRest
	large     bool  // see Limits.Large
	stepsLeft int64 // steps that the script had left when it called the command
	ignored   bool  // see IsIgnored
}

// IsIgnored reports whether the script discards the reply, unless that is an error.
func (s *commandReply) IsIgnored() bool { return s.ignored }

var _ CommandReply = (*commandReply)(nil)

// aggregate is an array, map or set that is not complete yet.
type aggregate struct {
	table   *lua.LTable
	kind    byte // '*' an array, '%' a map, '~' a set
	missing int  // number of elements that are still to come
	index   int
	key     lua.LValue // the last key of a map, until its value is added
}

// addValue adds a value as the reply or as an element of the innermost aggregate.
func (s *commandReply) addValue(v lua.LValue, size int) {
	s.cost += int64(size)
	s.countElement(size)
	if len(s.open) == 0 {
		s.result = v
		return
	}
	a := &s.open[len(s.open)-1]
	if s.cost <= s.maxCost {
		a.put(v, s.large)
	}
	a.missing--
	s.closeComplete()
}

// countElement counts the steps of creating an element.
func (s *commandReply) countElement(size int) {
	if s.countAll {
		s.steps += int64(stepsOfElement + size/bytesPerStep)
	}
}

// put stores an element.
func (a *aggregate) put(v lua.LValue, large bool) {
	switch {
	case a.kind == '*':
		a.index++
		addElement(a.table, a.index, v, large)
	case a.kind == '~':
		if v != lua.LNil {
			rawSet(a.table, v, lua.LTrue, large)
		}
	case a.key == nil:
		a.key = v
	default:
		if a.key != lua.LNil {
			rawSet(a.table, a.key, v, large)
		}
		a.key = nil
	}
}

// closeComplete closes the aggregates that are complete.
func (s *commandReply) closeComplete() {
	for n := len(s.open); n > 0 && s.open[n-1].missing == 0; n-- {
		s.open[n-1] = aggregate{}
		s.open = s.open[:n-1]
		if n > 1 {
			s.open[n-2].missing--
		}
	}
}

// beginAggregate opens an aggregate. It is stored in the enclosing aggregate immediately, but counts as one of its elements only when it
// is complete. If field is not empty, the table is wrapped in another table, under that key.
func (s *commandReply) beginAggregate(kind byte, elements int, field string) {
	room := 0
	if kind == '*' && s.countAll { // without countAll, tableBytes counts the capacity, so preallocating would change the count
		room = min(elements, int((s.maxCost-s.cost)/valueSize))
	}
	inner := vm.NewTable(room, 0)
	outer := inner
	s.cost += tableSize
	s.countElement(tableSize)
	if field != "" {
		outer = vm.NewTable(0, 1)
		vm.Set(outer, lua.LString(field), inner)
		s.cost += tableSize + entrySize
	}
	if len(s.open) == 0 {
		s.result = outer
	} else if s.cost <= s.maxCost {
		s.open[len(s.open)-1].put(outer, s.large)
	}
	s.open = append(s.open, aggregate{table: inner, kind: kind, missing: elements})
	s.closeComplete()
}

// addField adds a table with one field.
func (s *commandReply) addField(name, v lua.LValue, size int) {
	t := vm.NewTable(0, 1)
	vm.Set(t, name, v)
	s.addValue(t, tableSize+entrySize+size)
}

// Status adds the table {ok = text}.
func (s *commandReply) Status(text string) {
	var v lua.LValue = lua.LString("OK") // a constant needs no allocation
	if text != "OK" {
		v = lua.LString(text)
	}
	s.addField(lua.LString("ok"), v, len(text))
}

func (s *commandReply) Int(n int64)      { s.addValue(lua.LNumber(n), valueSize) }
func (s *commandReply) Bulk(b []byte)    { s.addValue(vm.NewString(b), stringSize+len(b)) }
func (s *commandReply) Text(text string) { s.addValue(s.text(text), stringSize+len(text)) }

// text converts a string in the reply to a Lua string. With countRest it copies long strings, because memoryWalk counts a long string once
// per address, and addresses could otherwise differ between nodes: several uses of a name may share one address on a node that copied a
// stream, but not on a node that read the stream from a snapshot.
func (s *commandReply) text(str string) lua.LString {
	if s.countRest && len(str) >= largeString {
		str = vm.Copy(str)
	}
	return lua.LString(str)
}

// Error adds the table {err = text}. If that is the whole reply, the command has failed.
func (s *commandReply) Error(text string) {
	text = normalizeError(text)
	if len(s.open) == 0 {
		s.failed = text
	}
	t := vm.NewTable(0, 2)
	vm.Set(t, lua.LString("err"), lua.LString(text))
	vm.Set(t, lua.LString(errorCountedField), lua.LTrue)
	s.addValue(t, tableSize+2*entrySize+len(text))
}

// Failed returns the error, if the reply is an error.
func (s *commandReply) Failed() string { return s.failed }

// Work adds to the steps that the command has taken.
func (s *commandReply) Work(steps int64) { s.steps += steps }

// Left returns the number of steps that the script has left.
func (s *commandReply) Left() int64 { return max(0, s.stepsLeft-s.steps) }

// errorCountedField is a field of an error table. It says that the error is already in the Host's statistics. Redis has it too.
const errorCountedField = "ignore_error_stats_update"

// normalizeError removes line endings around the text of an error. A text without a space has no error code, so it gets ERR.
func normalizeError(text string) string {
	text = strings.Trim(text, "\r\n")
	if !strings.Contains(text, " ") {
		return vm.Join("ERR ", text)
	}
	return text
}

// Double adds the table {double = f}. In RESP2 it adds the number as a string.
func (s *commandReply) Double(f float64) {
	if s.protocol == 3 {
		s.addField(lua.LString("double"), lua.LNumber(f), valueSize)
		return
	}
	if s.dialect.Scripts.ShortNumbers {
		s.Text(vm.StringOf(s.dialect.AppendDouble(make([]byte, 0, argumentSize), f)))
		return
	}
	s.Text(clib.FormatG(f, 17))
}

// Decimal is like Double, for a number that is already formatted.
func (s *commandReply) Decimal(digits []byte) {
	if s.protocol != 3 {
		s.Bulk(digits)
		return
	}
	f, _ := parseNumber(string(digits))
	s.addField(lua.LString("double"), lua.LNumber(f), valueSize)
}

// BigNumber adds the table {big_number = digits}. In RESP2 it adds the digits as a string.
func (s *commandReply) BigNumber(digits string) {
	if s.protocol == 3 {
		s.addField(lua.LString("big_number"), lua.LString(digits), stringSize+len(digits))
		return
	}
	s.Text(digits)
}

// Bool adds a boolean. In RESP2 it adds the integer 1 or 0.
func (s *commandReply) Bool(b bool) {
	switch {
	case s.protocol == 3:
		s.addValue(lua.LBool(b), valueSize)
	case b:
		s.Int(1)
	default:
		s.Int(0)
	}
}

// Verbatim adds the table {verbatim_string = {string = text, format = format}}. In RESP2 it adds only the text.
func (s *commandReply) Verbatim(format, text string) {
	if s.protocol != 3 {
		s.Text(text)
		return
	}
	t := vm.NewTable(0, 2)
	vm.Set(t, lua.LString("string"), s.text(text))
	vm.Set(t, lua.LString("format"), lua.LString(format))
	s.addField(lua.LString("verbatim_string"), t, tableSize+2*entrySize+len(text))
}

// Null adds nil. In RESP2 it adds false.
func (s *commandReply) Null() {
	if s.protocol == 3 {
		s.addValue(lua.LNil, valueSize)
		return
	}
	s.addValue(lua.LFalse, valueSize)
}

func (s *commandReply) NullArray() { s.Null() }

func (s *commandReply) Array(n int) { s.beginAggregate('*', n, "") }
func (s *commandReply) Push(n int)  { s.beginAggregate('*', n, "") }

// Map begins a map, which is an array of twice the length in RESP2.
func (s *commandReply) Map(n int) {
	if s.protocol == 3 {
		s.beginAggregate('%', 2*n, "map")
		return
	}
	s.beginAggregate('*', 2*n, "")
}

// Set begins a set, which is an array in RESP2.
func (s *commandReply) Set(n int) {
	if s.protocol == 3 {
		s.beginAggregate('~', n, "set")
		return
	}
	s.beginAggregate('*', n, "")
}

func (s *commandReply) RESP3() bool { return s.protocol == 3 }

// commandArguments returns the arguments of redis.call as command arguments. Numbers are converted at full precision. It
// reports false if an argument is neither a string nor a number.
func (e *Engine) commandArguments(L *lua.LState) ([][]byte, bool) {
	values := vm.StateOf(L).Arguments()
	size := 0
	numbers := 0
	for _, v := range values {
		if s, ok := v.(lua.LString); ok {
			size += len(s)
		} else {
			numbers++
		}
	}
	counted := size + stringSize*len(values)
	e.countTemporary(L, counted)
	e.countStepsLevel1(L, counted/bytesPerStep)
	words, room := e.room.arguments.allocate(len(values), size+numbers*argumentSize)
	for i, v := range values {
		start := len(room)
		switch v := v.(type) {
		case lua.LString:
			room = bigcopy.Append(room, string(v))
		case lua.LNumber:
			e.countStepsLevel1(L, stepsOfNumber)
			room = appendArgument(room, float64(v), e.dialect)
		default:
			return nil, false
		}
		words[i] = slices.Clip(room[start:])
	}
	return words, true
}

// argumentSize is the maximum length of a number that is formatted as an argument.
const argumentSize = 24

// argumentRoom saves allocations for the arguments of small commands. It never reuses bytes, because a Host may keep them.
type argumentRoom struct {
	reuse bool // see Call.ReuseArgs
	words [16][]byte
	bytes []byte // the unused part of the current block
}

// allocate returns a slice for n arguments, and an empty buffer with room for size bytes.
func (r *argumentRoom) allocate(n, size int) (words [][]byte, room []byte) {
	const block = 2048
	if !r.reuse || n > len(r.words) || size > block/4 {
		return make([][]byte, n), make([]byte, 0, size)
	}
	if size >= len(r.bytes) {
		r.bytes = make([]byte, block)
	}
	room, r.bytes = r.bytes[:0:size], r.bytes[size:]
	return r.words[:n:n], room
}

// appendArgument formats a number as the argument of a command.
func appendArgument(b []byte, f float64, d *dialect.Dialect) []byte {
	if n := int64(f); float64(n) == f && -1e15 < f && f < 1e15 && n != 0 {
		return strconv.AppendInt(b, n, 10)
	}
	switch {
	case !d.Scripts.ShortNumbers || math.IsNaN(f):
		return append(b, clib.FormatG(f, 17)...)
	case f == 0: // -0 becomes "0", although a score would keep its sign
		return append(b, '0')
	}
	return d.AppendDouble(b, f)
}
