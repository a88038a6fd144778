package expr

import (
	"math"
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm/internal/types/search/text"
)

// matchCase converts the strings among values to lower case if one of them is caseless.
func (ev *evaluation) matchCase(values []Value) {
	if !slices.ContainsFunc(values, Value.IsCaseless) {
		return
	}
	for i, v := range values {
		ev.meter.Spend(int64(len(v.text)))
		values[i].text = text.Lower(v.text)
	}
}

// asCaseless returns a function's result with all its strings marked as caseless.
func asCaseless(v Value) Value {
	switch v.kind {
	case KindString:
		return Caseless(v.text)
	case KindList:
		elements := make([]Value, len(v.Elements()))
		for i, element := range v.Elements() {
			elements[i] = asCaseless(element)
		}
		return List(elements)
	}
	return v
}

func lower(c byte) byte {
	if 'A' <= c && c <= 'Z' {
		return c + ('a' - 'A')
	}
	return c
}

func upper(c byte) byte {
	if 'a' <= c && c <= 'z' {
		return c - ('a' - 'A')
	}
	return c
}

func mapBytes(s string, f func(byte) byte) string {
	b := []byte(s)
	for i, c := range b {
		b[i] = f(c)
	}
	return string(b)
}

// ofBytes returns the body of a built-in function that applies f to each byte of a string. The body returns null for other kinds of
// values.
func ofBytes(f func(byte) byte) body {
	return func(_ *evaluation, args []Value) (Value, error) {
		if args[0].kind != KindString {
			return Null(), nil
		}
		return String(mapBytes(args[0].text, f)), nil
	}
}

func length(_ *evaluation, args []Value) (Value, error) {
	return Number(float64(len(args[0].text))), nil
}

func startsWith(ev *evaluation, args []Value) (Value, error) {
	ev.matchCase(args)
	return Bool(strings.HasPrefix(args[0].text, args[1].text)), nil
}

// contains counts the occurrences of its second argument in its first, including overlapping ones. It uses the Knuth-Morris-Pratt
// algorithm, which takes linear time for every input.
func contains(ev *evaluation, args []Value) (Value, error) {
	ev.matchCase(args)
	s, pattern := args[0].text, args[1].text
	if pattern == "" {
		return Number(float64(len(s) + 1)), nil
	}
	if err := ev.count(8 * len(pattern)); err != nil {
		return Value{}, err
	}
	border := make([]int, len(pattern)+1) // border[n] is the length of the longest proper prefix of pattern[:n] that is also its suffix
	extend := func(n int, c byte) int {
		for n > 0 && (n == len(pattern) || pattern[n] != c) {
			n = border[n]
		}
		if pattern[n] == c {
			n++
		}
		return n
	}
	for i := 1; i < len(pattern); i++ {
		border[i+1] = extend(border[i], pattern[i])
	}
	count, n := 0, 0
	for i := range len(s) {
		n = extend(n, s[i])
		if n == len(pattern) {
			count++
		}
	}
	return Number(float64(count)), nil
}

// substring returns part of a string, given an offset and a length in bytes. A negative offset counts from the end of the string. A
// negative length leaves out that many bytes at the end.
func substring(_ *evaluation, args []Value) (Value, error) {
	s := args[0].text
	offset := toInt(args[1].number)
	n := toInt(args[2].number)
	if offset < 0 {
		offset += len(s)
	}
	if offset < 0 || offset > len(s) {
		return String(""), nil
	}
	s = s[offset:]
	if n < 0 {
		n = max(0, len(s)+n)
	}
	return String(strings.Clone(s[:min(n, len(s))])), nil // without a copy, the result would retain more memory than Size counts
}

// toInt truncates f to an integer. It first clamps f to the range of int32, because CPUs differ in how they convert out-of-range numbers.
func toInt(f float64) int {
	if math.IsNaN(f) {
		return 0
	}
	return int(max(math.MinInt32, min(f, math.MaxInt32)))
}

// format replaces each %s with the next argument, and %% with %.
func format(_ *evaluation, args []Value) (Value, error) {
	var b strings.Builder
	rest, args := args[0].text, args[1:]
	for {
		before, after, found := strings.Cut(rest, "%")
		b.WriteString(before)
		switch {
		case !found:
			return String(b.String()), nil
		case after == "":
			return Value{}, errFormatEnd
		case after[0] == '%':
			b.WriteByte('%')
		case len(args) == 0:
			return Value{}, errFormatArguments
		case after[0] != 's':
			return Value{}, errFormatVerb
		default:
			if args[0].kind == KindNull {
				b.WriteString("(null)")
			}
			b.WriteString(args[0].Text())
			args = args[1:]
		}
		rest = after[1:]
	}
}

// split cuts a string at any of the bytes in its second argument, and strips the bytes in its third argument from both ends of each
// piece. It drops empty pieces.
func split(ev *evaluation, args []Value) (Value, error) {
	const maxPieces = 1024 // as in Redis
	ev.matchCase(args)
	s := args[0].text
	separators := byteSet(textOr(args, 1, ","))
	stripped := byteSet(textOr(args, 2, " "))
	var pieces []Value
	for start := 0; start < len(s) && len(pieces) < maxPieces; {
		end := skip(s, start, func(c byte) bool { return !separators[c] })
		piece := s[skip(s[:end], start, func(c byte) bool { return stripped[c] }):end]
		for piece != "" && stripped[piece[len(piece)-1]] {
			piece = piece[:len(piece)-1]
		}
		if piece != "" {
			pieces = append(pieces, String(strings.Clone(piece)))
		}
		start = end + 1
	}
	return List(pieces), nil
}

func byteSet(s string) (set [256]bool) {
	for i := range len(s) {
		set[s[i]] = true
	}
	return set
}

// textOr returns the text of the optional argument i, or defaultText if that argument was not given.
func textOr(args []Value, i int, defaultText string) string {
	if i < len(args) {
		return args[i].text
	}
	return defaultText
}
