package document

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// Parse reads JSON text. Error messages match Redis' replies.
func Parse(text []byte, m Meter) (Node, error) {
	var scratch []byte
	return ParseInto(&scratch, text, m)
}

// ParseInto is like Parse, but builds the value in scratch, which it may grow. The result is valid until scratch is used again.
// Editors and Documents copy the parts that they keep.
func ParseInto(scratch *[]byte, text []byte, m Meter) (Node, error) {
	m.Spend(int64(len(text) / writtenPerUnit))
	if !utf8.Valid(text) {
		return Node{}, ErrNotUTF8
	}
	p := parser{data: (*scratch)[:0], meter: m, text: text}
	if err := p.value(0); err != nil {
		return Node{}, err
	}
	p.skipSpace()
	if p.at < len(text) {
		return Node{}, p.unexpected(errTrailing, "")
	}
	*scratch = p.data
	return p.result(), nil
}

type parser struct {
	builder
	text []byte
	at   int // offset in text of the next byte to read
}

// peek returns the next byte, or 0 at the end of the text.
func (p *parser) peek() byte {
	if p.at < len(p.text) {
		return p.text[p.at]
	}
	return 0
}

func (p *parser) accept(c byte) bool {
	if p.peek() != c {
		return false
	}
	p.at++
	return true
}

func (p *parser) skipSpace() {
	for c := p.peek(); c == ' ' || c == '\n' || c == '\t' || c == '\r'; c = p.peek() {
		p.at++
	}
}

// fail returns an error about the last byte that was read.
func (p *parser) fail(problem string) error {
	read := p.text[:p.at]
	return fmt.Errorf("%s at line %d column %d", problem, 1+bytes.Count(read, []byte("\n")), p.at-1-bytes.LastIndexByte(read, '\n'))
}

// unexpected consumes the next byte and returns an error with the message problem. At the end of the text, the message is atEnd instead.
func (p *parser) unexpected(problem, atEnd string) error {
	if p.at == len(p.text) {
		return p.fail(atEnd)
	}
	p.at++
	return p.fail(problem)
}

func (p *parser) value(nesting int) error {
	p.skipSpace()
	c := p.peek()
	switch {
	case c == '"':
		return p.string()
	case c == '-' || isDigit(c):
		return p.number()
	case c == '[' || c == '{':
		return p.container(c, nesting+1)
	case c == 'n':
		return p.word("null", tagNull)
	case c == 't':
		return p.word("true", tagTrue)
	case c == 'f':
		return p.word("false", tagFalse)
	}
	return p.unexpected(errNoValue, errEndInValue)
}

func (p *parser) word(word string, tag byte) error {
	for i := range len(word) {
		if !p.accept(word[i]) {
			return p.unexpected(errWord, errEndInValue)
		}
	}
	p.literal(tag)
	return nil
}

func (p *parser) container(tag byte, nesting int) error {
	p.at++
	if nesting > MaxNesting {
		return p.fail(errNesting)
	}
	errNoComma := errNoCommaInArray
	errEnd := errEndInArray
	if tag == tagObject {
		errNoComma = errNoCommaInObject
		errEnd = errEndInObject
	}
	at := p.begin(tag)
	for first := true; ; first = false {
		p.skipSpace()
		if p.accept(closing(tag)) {
			p.end(at)
			return nil
		}
		if p.at == len(p.text) || (!first && !p.accept(',')) {
			return p.unexpected(errNoComma, errEnd)
		}
		p.skipSpace()
		if p.accept(closing(tag)) {
			return p.fail(errTrailingComma)
		}
		if tag == tagObject {
			if err := p.name(); err != nil {
				return err
			}
		}
		if err := p.value(nesting); err != nil {
			return err
		}
	}
}

func closing(bracket byte) byte {
	if bracket == '[' {
		return ']'
	}
	return '}'
}

func (p *parser) name() error {
	if p.peek() != '"' {
		return p.unexpected(errNoName, errEndInValue)
	}
	if err := p.string(); err != nil {
		return err
	}
	p.skipSpace()
	if !p.accept(':') {
		return p.unexpected(errNoColon, errEndInObject)
	}
	return nil
}

func (p *parser) string() error {
	at := p.begin(tagString)
	for p.at++; ; {
		plain := p.text[p.at:][:plainPrefix(p.text[p.at:])]
		p.data = append(p.data, plain...)
		p.at += len(plain)
		if p.accept('"') {
			p.end(at)
			return nil
		}
		if !p.accept('\\') {
			return p.unexpected(errControl, errEndInString)
		}
		r, err := p.escape()
		if err != nil {
			return err
		}
		p.data = utf8.AppendRune(p.data, r)
		if r < utf8.RuneSelf && needsEscape(byte(r)) {
			p.since(at).data[0] = tagEscaped
		}
	}
}

// escape reads what follows a backslash.
func (p *parser) escape() (rune, error) {
	if i := strings.IndexByte(escapeLetters, p.peek()); i >= 0 {
		p.at++
		return rune(escapedBytes[i]), nil
	}
	if !p.accept('u') {
		return 0, p.unexpected(errEscape, errEndInString)
	}
	high, err := p.hex()
	switch {
	case err != nil || !utf16.IsSurrogate(high):
		return high, err
	case high >= 0xdc00: // a low surrogate cannot come first
		return 0, p.fail(errSurrogate)
	case !p.accept('\\') || !p.accept('u'):
		return 0, p.unexpected(errNoSurrogate, errEndInString)
	}
	low, err := p.hex()
	r := utf16.DecodeRune(high, low)
	if err != nil || r != utf8.RuneError {
		return r, err
	}
	return 0, p.fail(errSurrogate)
}

func (p *parser) hex() (rune, error) {
	p.at += 4
	if p.at > len(p.text) {
		p.at = len(p.text)
		return 0, p.fail(errEndInString)
	}
	r, err := strconv.ParseUint(string(p.text[p.at-4:p.at]), 16, 16)
	if err != nil {
		return 0, p.fail(errEscape)
	}
	return rune(r), nil
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }

// digits reads digits, and reports whether there are any.
func (p *parser) digits() bool {
	from := p.at
	for isDigit(p.peek()) {
		p.at++
	}
	return p.at > from
}

func (p *parser) number() error {
	from := p.at
	p.accept('-')
	var valid bool
	if p.accept('0') {
		valid = !isDigit(p.peek())
	} else {
		valid = p.digits()
	}
	integerEnd := p.at
	if valid && p.accept('.') {
		valid = p.digits()
	}
	if valid && (p.accept('e') || p.accept('E')) {
		_ = p.accept('+') || p.accept('-')
		valid = p.digits()
	}
	switch {
	case !valid:
		return p.unexpected(errNumber, errEndInValue)
	case p.at == integerEnd && p.integer(p.text[from:p.at]):
		return nil
	}
	return p.decimal(p.text[from:p.at])
}

// integer appends the number to the builder if it fits int64 or uint64, and reports whether it did. It returns false for -0, which must be
// stored as a float.
func (p *parser) integer(digits []byte) bool {
	if digits[0] != '-' {
		u, err := strconv.ParseUint(string(digits), 10, 64)
		if err == nil {
			p.uint(u)
		}
		return err == nil
	}
	i, err := strconv.ParseInt(string(digits), 10, 64)
	if err != nil || i == 0 {
		return false
	}
	p.int(i)
	return true
}

func (p *parser) decimal(digits []byte) error {
	f, err := parseFloat(digits)
	if errors.Is(err, strconv.ErrRange) {
		return p.fail(errNumberRange)
	}
	const longestUsual = len("-0.000012345678901234567") + 1
	p.meter.Spend(2 * workFloat)
	if len(digits) > longestUsual || (isTiny(f) && bytes.ContainsAny(digits, "123456789")) {
		p.meter.Spend(workSlowFloat)
	}
	p.float(f)
	return nil
}

// parseFloat returns the same result as strconv.ParseFloat, but is fast for subnormal numbers in the form that appendFloat writes (see
// BenchmarkText). That matters because a short command can store millions of them, and no work limit applies while a snapshot loads.
//
// It parses a number that is 1e300 times as large, and scales the result down. This guess is off by at most two units in the last place, so
// parseFloat tries the guess and its neighbours until one of them prints as the given digits.
func parseFloat(digits []byte) (float64, error) {
	if at := len(digits) - len("e-308"); at > 0 && bytes.HasPrefix(digits[at:], []byte("e-3")) {
		large, _ := strconv.ParseFloat(string(digits[:at])+"e-"+string(digits[at+len("e-3"):]), 64) // the loop rejects a wrong guess
		var text [32]byte
		for _, steps := range [...]float64{0, -1, 1, -2, 2} {
			f := float64(large*1e-300) + float64(steps*math.SmallestNonzeroFloat64)
			if isTiny(f) && bytes.Equal(appendFloat(text[:0], f), digits) {
				return f, nil
			}
		}
	}
	return strconv.ParseFloat(string(digits), 64)
}
