package lua

import (
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	lua "github.com/yuin/gopher-lua"

	"github.com/redraftdb/redraft/fsm/lua/clib"
	"github.com/redraftdb/redraft/fsm/lua/internal/vm"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// jsonDecode implements cjson.decode.
func jsonDecode(e *Engine, L *lua.LState, s *jsonSettings, null *lua.LUserData) int {
	if L.GetTop() != 1 {
		badArgument(L, 1, "expected 1 argument")
	}
	text := checkString(L, 1)
	if len(text) >= 2 && (text[0] == 0 || text[1] == 0) {
		e.fail(L, "JSON parser does not support UTF-16 or UTF-32")
	}
	e.countStepsLevel2(L, len(text)/scannedBytesPerStep) // counted up front, even if the text turns out to be invalid
	d := jsonDecoder{engine: e, L: L, settings: s, null: null, text: clib.UntilNUL(text), slots: 1}
	defer d.release()
	d.values = e.room.jsonValues[:0]
	defer clear(e.room.jsonValues[:])
	d.next()
	v := d.value()
	d.next()
	if d.token.kind != jsonEnd {
		d.expected("the end")
	}
	L.Push(v)
	return 1
}

// jsonKind is the kind of a token.
type jsonKind int

const (
	jsonObjectBegin jsonKind = iota
	jsonObjectEnd
	jsonArrayBegin
	jsonArrayEnd
	jsonColon
	jsonComma
	jsonValue // a string, number, boolean or null
	jsonEnd
	jsonError
)

// jsonToken is a token of JSON.
type jsonToken struct {
	kind  jsonKind
	name  string     // the token's name in errors; for jsonError, what is wrong
	at    int        // index of its first byte, or of the invalid byte
	value lua.LValue // for jsonValue
}

// jsonDecoder decodes JSON.
type jsonDecoder struct {
	temporaryMemory
	settings *jsonSettings
	null     *lua.LUserData
	text     string
	at       int // index of the next byte
	token    jsonToken
	depth    int          // number of open arrays and objects
	slots    int          // number of values that Lua 5.1 would have on its stack, which limits nesting
	values   []lua.LValue // the keys and elements of the open arrays and objects
	counted  int          // the peak of len(values): memory has been counted for that many; only with Limits.Large
}

// add adds a key or an element to the innermost array or object.
func (d *jsonDecoder) add(v lua.LValue) {
	if d.engine.limits.Large && len(d.values) == d.counted {
		d.count(valueSize)
		d.counted++
	}
	d.values = vm.Append(d.values, v)
}

// expected raises the error for an unexpected token.
func (d *jsonDecoder) expected(what string) {
	d.engine.fail(d.L, "Expected %s but found %s at character %d", what, d.token.name, d.token.at+1)
}

// value decodes the value that begins with the current token.
func (d *jsonDecoder) value() lua.LValue {
	switch d.token.kind {
	case jsonValue:
		return d.token.value
	case jsonObjectBegin:
		return d.object()
	case jsonArrayBegin:
		return d.array()
	}
	d.expected("value")
	return nil
}

// descend enters an array or object, which needs the given number of slots on Lua's stack.
func (d *jsonDecoder) descend(slots int) {
	d.depth++
	if d.depth > int(d.settings.decodeDepth) || d.slots+slots > maxLuaStack {
		d.engine.fail(d.L, "Found too many nested data structures (%d) at character %d", d.depth, d.at)
	}
}

// object decodes an object up to its closing brace. If a key is repeated, its last value wins.
func (d *jsonDecoder) object() lua.LValue {
	d.descend(3)
	d.slots += 2 // the table and a key
	start := len(d.values)
	// The loop condition only accepts an empty object. A closing brace after a comma is an error.
	for d.next(); d.token.kind != jsonObjectEnd || len(d.values) > start; d.next() {
		if _, isString := d.token.value.(lua.LString); d.token.kind != jsonValue || !isString {
			d.expected("object key string")
		}
		d.add(d.token.value)
		d.next()
		if d.token.kind != jsonColon {
			d.expected("colon")
		}
		d.next()
		d.add(d.value())
		d.next()
		if d.token.kind == jsonObjectEnd {
			break
		} else if d.token.kind != jsonComma {
			d.expected("comma or object end")
		}
	}
	pairs := d.values[start:]
	t := d.newTable(0, len(pairs)/2)
	d.engine.countStepsLevel1(d.L, stepsOfKey*len(pairs)/2)
	for i := 0; i < len(pairs); i += 2 {
		d.engine.countHashing(d.L, pairs[i])
		vm.Set(t, pairs[i], pairs[i+1])
	}
	d.leave(start, 2)
	return t
}

// array decodes an array up to its closing bracket.
func (d *jsonDecoder) array() lua.LValue {
	d.descend(2)
	d.slots++ // the table
	start := len(d.values)
	// The loop condition only accepts an empty array. A closing bracket after a comma is an error.
	for d.next(); d.token.kind != jsonArrayEnd || len(d.values) > start; d.next() {
		d.add(d.value())
		d.next()
		if d.token.kind == jsonArrayEnd {
			break
		} else if d.token.kind != jsonComma {
			d.expected("comma or array end")
		}
	}
	elements := d.values[start:]
	t := d.newTable(len(elements), 0)
	for i, v := range elements {
		addElement(t, i+1, v, d.engine.limits.Large)
	}
	if d.settings.markArrays == 1 {
		t.Metatable = d.engine.jsonArrayMetatable
	}
	d.leave(start, 1)
	return t
}

// leave exits the array or object whose contents begin at d.values[start], and frees its slots on Lua's stack.
func (d *jsonDecoder) leave(start, slots int) {
	d.values = d.values[:start]
	d.slots -= slots
	d.depth--
}

// next reads the next token.
func (d *jsonDecoder) next() {
	d.engine.countSteps(d.L, stepsPerValue)
	if !d.engine.limits.Large {
		d.count(valueSize)
	}
	from := d.at
	for d.at < len(d.text) && d.text[d.at] <= ' ' && strings.IndexByte(" \t\n\r", d.text[d.at]) >= 0 {
		d.at++
	}
	d.engine.countStepsLevel1(d.L, (d.at-from)/valuesPerStep)
	rest := d.text[d.at:]
	if rest == "" {
		d.token = jsonToken{kind: jsonEnd, name: "T_END", at: d.at}
		return
	}
	switch c := rest[0]; {
	case c == '{':
		d.setToken(1, jsonObjectBegin, "T_OBJ_BEGIN", nil)
	case c == '}':
		d.setToken(1, jsonObjectEnd, "T_OBJ_END", nil)
	case c == '[':
		d.setToken(1, jsonArrayBegin, "T_ARR_BEGIN", nil)
	case c == ']':
		d.setToken(1, jsonArrayEnd, "T_ARR_END", nil)
	case c == ':':
		d.setToken(1, jsonColon, "T_COLON", nil)
	case c == ',':
		d.setToken(1, jsonComma, "T_COMMA", nil)
	case c == '"':
		d.string()
	case c == '-' || clib.IsDigit(c):
		d.number()
	case strings.HasPrefix(rest, "true"):
		d.setToken(4, jsonValue, "T_BOOLEAN", lua.LTrue)
	case strings.HasPrefix(rest, "false"):
		d.setToken(5, jsonValue, "T_BOOLEAN", lua.LFalse)
	case strings.HasPrefix(rest, "null"):
		d.setToken(4, jsonValue, "T_NULL", d.null)
	case d.settings.decodeInvalid == 1 && isInvalidNumber(rest):
		d.number()
	default:
		d.invalid("invalid token")
	}
}

// setToken makes the next n bytes the current token.
func (d *jsonDecoder) setToken(n int, kind jsonKind, name string, v lua.LValue) {
	d.token = jsonToken{kind: kind, name: name, at: d.at, value: v}
	d.at += n
}

// invalid sets the current token to a jsonError with the given description.
func (d *jsonDecoder) invalid(what string) {
	d.token = jsonToken{kind: jsonError, name: what, at: d.at}
}

// number reads a number. It accepts everything that strtod accepts, unless the settings forbid it.
func (d *jsonDecoder) number() {
	rest := d.text[d.at:]
	f, n := clib.Strtod(rest)
	d.engine.countStepsLevel1(d.L, n/scannedBytesPerStep)
	if n == 0 || (d.settings.decodeInvalid == 0 && isInvalidNumber(rest)) {
		d.invalid("invalid number")
		return
	}
	d.setToken(n, jsonValue, "T_NUMBER", lua.LNumber(f))
}

// isInvalidNumber reports whether s begins with a number that C accepts and JSON does not: with a plus sign or
// leading zeros, hexadecimal, infinity or NaN.
func isInvalidNumber(s string) bool {
	if s[0] == '+' {
		return true
	}
	s = strings.TrimPrefix(s, "-")
	if s == "" {
		return false
	}
	if s[0] == '0' {
		return len(s) > 1 && (clib.IsDigit(s[1]) || s[1]|0x20 == 'x')
	}
	return clib.HasPrefixFold(s, "inf") || clib.HasPrefixFold(s, "nan")
}

// string reads a string.
func (d *jsonDecoder) string() {
	begin := d.at
	d.at++
	var unescaped []byte // the decoded form of the input before the index pending; nil until the first escape
	pending := d.at
	for {
		d.at += plainLength(d.text[d.at:])
		if d.at == len(d.text) {
			d.invalid("unexpected end of string")
			return
		}
		if d.text[d.at] == '"' {
			break
		}
		d.engine.countStepsLevel1(d.L, 1)
		unescaped = bigcopy.Append(unescaped, d.text[pending:d.at])
		c, length, problem := jsonUnescape(d.text[d.at:])
		if problem != "" {
			d.invalid(problem)
			return
		}
		unescaped = utf8.AppendRune(bigcopy.Grow(unescaped, utf8.UTFMax), c)
		d.at += length
		pending = d.at
	}
	s := d.text[pending:d.at]
	if unescaped != nil {
		s = vm.StringOf(bigcopy.Append(unescaped, s))
	}
	d.engine.countSteps(d.L, len(s)/bytesPerStep)
	d.at++
	d.token = jsonToken{kind: jsonValue, name: "T_STRING", at: begin, value: d.stringValue(s)}
}

// stringValue counts the memory of the string that has just been read, and returns it as a value. With Limits.Large, short object keys
// are interned, so that objects share them.
func (d *jsonDecoder) stringValue(s string) lua.LValue {
	if d.engine.limits.Large && len(s) < largeString && strings.HasPrefix(d.text[d.at:], ":") {
		d.count(len(s))
		return d.engine.room.jsonKeys.Value(s)
	}
	d.count(stringSize + len(s))
	return d.engine.copySubstring(s)
}

// plainLength returns the number of bytes before the first quote or backslash.
func plainLength(s string) int {
	n := 0
	for n < len(s) && s[n] != '"' && s[n] != '\\' {
		n++
	}
	return n
}

// jsonUnescape reads the escape at the beginning of s. It returns the character and the length of the escape, or
// what is wrong with it.
func jsonUnescape(s string) (c rune, length int, problem string) {
	if len(s) < 2 {
		return 0, 0, "invalid escape code"
	}
	switch s[1] {
	case '"', '\\', '/':
		return rune(s[1]), 2, ""
	case 'b':
		return '\b', 2, ""
	case 'f':
		return '\f', 2, ""
	case 'n':
		return '\n', 2, ""
	case 'r':
		return '\r', 2, ""
	case 't':
		return '\t', 2, ""
	case 'u':
		c, length = jsonUnicode(s)
		if length == 0 {
			return 0, 0, "invalid unicode escape code"
		}
		return c, length, ""
	}
	return 0, 0, "invalid escape code"
}

// jsonUnicode reads \u and four digits, or two such escapes if they form a surrogate pair. length is 0
// if they are invalid.
func jsonUnicode(s string) (c rune, length int) {
	c, ok := jsonHex(s)
	switch {
	case !ok:
		return 0, 0
	case !utf16.IsSurrogate(c):
		return c, 6
	}
	low, ok := jsonHex(s[6:])
	c = utf16.DecodeRune(c, low)
	if !ok || c == utf8.RuneError {
		return 0, 0
	}
	return c, 12
}

// jsonHex reads \u and four digits.
func jsonHex(s string) (rune, bool) {
	if len(s) < 6 || s[0] != '\\' || s[1] != 'u' {
		return 0, false
	}
	n, err := strconv.ParseUint(s[2:6], 16, 16)
	return rune(n), err == nil
}
