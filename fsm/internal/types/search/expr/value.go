package expr

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"
)

// A Kind is the type of a Value. Its numeric values are sent between nodes, so they must not change.
type Kind uint8

// The kinds, in the order in which Compare sorts them.
const (
	KindMissing Kind = iota // the row or document has no such property
	KindNull
	KindNumber
	KindString
	KindList
)

// A Value is the value of a property or an expression. It is immutable. The zero Value is missing.
type Value struct {
	kind     Kind
	caseless bool // see Caseless
	number   float64
	text     string
	list     *list
}

type list struct {
	elements []Value
	size     int     // sum of the elements' sizes
	shown    *string // see ShownAs, which also uses a list for values of other kinds
}

// ValueSize is the memory that is counted for a Value without its text and elements, in bytes.
const ValueSize = 40

// Null returns the null value.
func Null() Value { return Value{kind: KindNull} }

// Number returns a number. All NaNs become the same NaN, because CPUs differ in the bits that they give a NaN.
func Number(f float64) Value {
	if math.IsNaN(f) {
		f = math.NaN()
	}
	return Value{kind: KindNumber, number: f}
}

// String returns a string value. s may contain arbitrary bytes.
func String(s string) Value { return Value{kind: KindString, text: s} }

// Caseless returns a string whose original case is unknown, such as the value of a SORTABLE field in the index. Expressions ignore case when
// they compare it, or a string that was calculated from it, with another string.
func Caseless(s string) Value { return Value{kind: KindString, caseless: true, text: s} }

// IsCaseless reports whether v is a string like those of Caseless.
func (v Value) IsCaseless() bool { return v.caseless }

// IsNaN reports whether v is the number NaN.
func (v Value) IsNaN() bool { return math.IsNaN(v.number) }

// List returns a list. The caller must not change elements afterwards.
func List(elements []Value) Value {
	l := &list{elements: elements}
	for _, v := range elements {
		l.size += v.Size()
	}
	return Value{kind: KindList, list: l}
}

// Bool returns the number 1 or 0.
func Bool(b bool) Value {
	if b {
		return Number(1)
	}
	return Number(0)
}

// ShownAs returns a value that behaves like v, but that a reply shows as text. v must not be a list.
func (v Value) ShownAs(text string) Value {
	v.list = &list{size: ValueSize + len(v.text) + len(text), shown: &text}
	return v
}

// Shown returns the text that ShownAs has set, if any, and v without it.
func (v Value) Shown() (plain Value, text string, ok bool) {
	if v.list == nil || v.list.shown == nil {
		return v, "", false
	}
	text = *v.list.shown
	v.list = nil
	return v, text, true
}

// Kind returns the type of v.
func (v Value) Kind() Kind { return v.kind }

// IsMissing reports whether v is the zero Value.
func (v Value) IsMissing() bool { return v.kind == KindMissing }

// Elements returns the elements of a list, and nil for other values. The caller must not change them.
func (v Value) Elements() []Value {
	if v.list == nil {
		return nil
	}
	return v.list.elements
}

// Size returns the memory that is counted for v, in bytes. It takes constant time.
func (v Value) Size() int {
	if v.list != nil {
		return ValueSize + v.list.size
	}
	return ValueSize + len(v.text)
}

// IsTrue reports whether v is a number other than 0, or a string or list that is not empty.
func (v Value) IsTrue() bool { return v.number != 0 || v.text != "" || len(v.Elements()) > 0 }

// maxNumberText is the length of the longest string that can be a number. It bounds the time of a conversion.
const maxNumberText = 400

// Float returns v as a float64, if v is a number or a string that can be parsed as one. The empty string counts as 0.
func (v Value) Float() (f float64, ok bool) {
	switch {
	case v.kind != KindString:
		return v.number, v.kind == KindNumber
	case v.text == "":
		return 0, true
	case len(v.text) > maxNumberText || strings.ContainsAny(v.text, "_xX"):
		return 0, false
	}
	f, err := strconv.ParseFloat(v.text, 64)
	return f, err == nil
}

// WorkFloat returns the units of work that Float may need beyond one pass over v. With many digits or an extreme exponent, strconv
// falls back to arithmetic on long decimals.
func (v Value) WorkFloat() (units int64) {
	const longestUsual, workDigit, workExponent = 24, 4, 1000
	s := v.text
	if len(s) > maxNumberText {
		return 0
	}
	digits := skip(s, 0, func(c byte) bool { return isDigit(c) || c == '.' || c == '-' || c == '+' })
	if digits > longestUsual {
		units = workDigit * int64(digits)
	}
	if digits > 0 && digits < len(s) && lower(s[digits]) == 'e' && skip(strings.TrimLeft(s[digits+1:], "+-"), 0, isDigit) > 2 {
		units += workExponent
	}
	return units
}

// Text returns a string as it is, or formats a number as replies show it: an integer in full, and any other number with 12
// significant digits. For other values it returns "".
func (v Value) Text() string {
	if v.kind != KindNumber {
		return v.text
	}
	if f := v.number; f == math.Trunc(f) && math.Abs(f) < 1<<63 {
		return strconv.FormatInt(int64(f), 10)
	}
	return FormatFloat(v.number, 12)
}

// FormatFloat formats a number like "%.*g" in C.
func FormatFloat(f float64, digits int) string {
	switch {
	case math.IsNaN(f):
		return "nan"
	case math.IsInf(f, 1):
		return "inf"
	case math.IsInf(f, -1):
		return "-inf"
	}
	return strconv.FormatFloat(f, 'g', digits, 64)
}

// Compare is a total order of values: by kind, and then by content. Unlike the operator <, it converts nothing.
func Compare(a, b Value) int {
	switch {
	case a.kind != b.kind:
		return cmp.Compare(a.kind, b.kind)
	case a.kind == KindString:
		return strings.Compare(a.text, b.text)
	case a.kind == KindList:
		return slices.CompareFunc(a.list.elements, b.list.elements, Compare)
	}
	return cmp.Compare(a.number, b.number)
}

// CompareKeys breaks ties between documents: the shorter key comes first, and keys of equal length are compared bytewise. So doc:2
// precedes doc:10. Redis breaks ties by the order in which keys were written, which is usually the same for numbered keys.
func CompareKeys(a, b string) int {
	if len(a) != len(b) {
		return cmp.Compare(len(a), len(b))
	}
	return strings.Compare(a, b)
}
