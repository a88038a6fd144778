package lua

import (
	"strings"

	lua "github.com/yuin/gopher-lua"

	"github.com/redraftdb/redraft/fsm/lua/clib"
	"github.com/redraftdb/redraft/fsm/lua/internal/vm"
)

const (
	maxCaptures   = 32
	maxMatchDepth = 1000 // maximum depth of recursion
)

// Special values of capture.length.
const (
	captureOpen     = -1
	capturePosition = -2
)

// capture is a part of the subject that the pattern captures.
type capture struct{ from, length int }

// matcher matches a pattern against a subject, the string that is searched. It counts each step, so a pattern that backtracks too much
// runs into the script's step limit. In its methods, s is an index into the subject, and p is an index into the pattern.
type matcher struct {
	e        *Engine
	L        *lua.LState
	subject  string
	pattern  string
	captures []capture
	depth    int
}

// match matches the pattern starting at p against the subject starting at s. It returns the end of the match, or -1.
func (m *matcher) match(s, p int) int {
	m.depth++
	if m.depth > maxMatchDepth {
		m.e.fail(m.L, "pattern too complex")
	}
	end := m.matchSequence(s, p)
	m.depth--
	return end
}

// matchSequence is the body of match. It processes the pattern up to the first item with alternatives, for which
// it calls match.
func (m *matcher) matchSequence(s, p int) int {
	for {
		m.e.countSteps(m.L, 1)
		if p == len(m.pattern) {
			return s
		}
		switch c := m.pattern[p]; {
		case c == '(':
			if m.patternByte(p+1) == ')' {
				return m.openCapture(s, p+2, capturePosition)
			}
			return m.openCapture(s, p+1, captureOpen)
		case c == ')':
			return m.closeCapture(s, p+1)
		case c == '$' && p+1 == len(m.pattern):
			if s == len(m.subject) {
				return s
			}
			return -1
		case c == '%' && m.patternByte(p+1) == 'b':
			s = m.matchBalanced(s, p+2)
			if s < 0 {
				return -1
			}
			p += 4
			continue
		case c == '%' && m.patternByte(p+1) == 'f':
			p += 2
			if m.patternByte(p) != '[' {
				m.e.fail(m.L, "missing '[' after '%%f' in pattern")
			}
			end := m.classEnd(p)
			if m.inSet(m.byteBefore(s), p, end) || !m.inSet(m.byteAt(s), p, end) {
				return -1
			}
			p = end
			continue
		case c == '%' && clib.IsDigit(m.patternByte(p+1)):
			s = m.matchBackreference(s, m.pattern[p+1])
			if s < 0 {
				return -1
			}
			p += 2
			continue
		}
		end := m.classEnd(p)
		switch m.patternByte(end) {
		case '?':
			if s < len(m.subject) && m.matchSingle(s, p, end) {
				if r := m.match(s+1, end+1); r >= 0 {
					return r
				}
			}
			p = end + 1
		case '*':
			return m.matchGreedy(s, p, end)
		case '+':
			if s < len(m.subject) && m.matchSingle(s, p, end) {
				return m.matchGreedy(s+1, p, end)
			}
			return -1
		case '-':
			return m.matchLazy(s, p, end)
		default:
			if s >= len(m.subject) || !m.matchSingle(s, p, end) {
				return -1
			}
			s++
			p = end
		}
	}
}

// patternByte returns a byte of the pattern, or 0 after its end.
func (m *matcher) patternByte(p int) byte {
	if p < len(m.pattern) {
		return m.pattern[p]
	}
	return 0
}

// byteAt and byteBefore return the byte at an index of the subject and the one before it, or 0 if there is none.
func (m *matcher) byteAt(s int) byte {
	if s < len(m.subject) {
		return m.subject[s]
	}
	return 0
}

func (m *matcher) byteBefore(s int) byte {
	if s > 0 {
		return m.subject[s-1]
	}
	return 0
}

// classEnd returns the end of the character class that begins at p.
func (m *matcher) classEnd(p int) int {
	switch m.pattern[p] {
	case '%':
		if p+1 >= len(m.pattern) {
			m.e.fail(m.L, "malformed pattern (ends with '%%')")
		}
		return p + 2
	case '[':
		end := m.setEnd(p + 1)
		m.e.countStepsLevel2(m.L, (end-p)/scannedBytesPerStep)
		if end >= len(m.pattern) {
			m.e.fail(m.L, "malformed pattern (missing ']')")
		}
		return end + 1
	}
	return p + 1
}

// setEnd returns the index of the bracket that closes the set whose contents begin at p, or an index past the pattern if there is none.
func (m *matcher) setEnd(p int) int {
	if m.patternByte(p) == '^' {
		p++
	}
	for first := true; p < len(m.pattern) && (first || m.pattern[p] != ']'); first = false {
		if m.pattern[p] == '%' {
			p++
		}
		p++
	}
	return p
}

// matchSingle reports whether the byte at s matches the character class from p to end.
func (m *matcher) matchSingle(s, p, end int) bool {
	c := m.subject[s]
	switch m.pattern[p] {
	case '.':
		return true
	case '%':
		return inClass(c, m.pattern[p+1])
	case '[':
		return m.inSet(c, p, end)
	}
	return c == m.pattern[p]
}

// inSet reports whether a byte matches the set in brackets from p to end.
func (m *matcher) inSet(c byte, p, end int) bool {
	p++
	m.e.countSteps(m.L, (end-p)/valuesPerStep)
	ifListed := true
	if m.pattern[p] == '^' {
		ifListed = false
		p++
	}
	for closing := end - 1; p < closing; p++ {
		switch {
		case m.pattern[p] == '%':
			p++
			if inClass(c, m.pattern[p]) {
				return ifListed
			}
		case p+2 < closing && m.pattern[p+1] == '-':
			if m.pattern[p] <= c && c <= m.pattern[p+2] {
				return ifListed
			}
			p += 2
		case m.pattern[p] == c:
			return ifListed
		}
	}
	return !ifListed
}

// matchGreedy matches a character class as often as possible, and then the rest of the pattern.
func (m *matcher) matchGreedy(s, p, end int) int {
	n := 0
	for s+n < len(m.subject) && m.matchSingle(s+n, p, end) {
		n++
	}
	m.e.countSteps(m.L, n/valuesPerStep)
	for ; n >= 0; n-- {
		if r := m.match(s+n, end+1); r >= 0 {
			return r
		}
	}
	return -1
}

// matchLazy matches a character class as few times as possible, and then the rest of the pattern.
func (m *matcher) matchLazy(s, p, end int) int {
	for {
		if r := m.match(s, end+1); r >= 0 {
			return r
		}
		if s >= len(m.subject) || !m.matchSingle(s, p, end) {
			return -1
		}
		s++
	}
}

// openCapture begins a capture.
func (m *matcher) openCapture(s, p, length int) int {
	if len(m.captures) >= maxCaptures {
		m.e.fail(m.L, "too many captures")
	}
	m.captures = append(m.captures, capture{s, length})
	n := len(m.captures)
	r := m.match(s, p)
	if r < 0 {
		m.captures = m.captures[:n-1]
	}
	return r
}

// closeCapture ends the innermost open capture.
func (m *matcher) closeCapture(s, p int) int {
	i := len(m.captures) - 1
	for i >= 0 && m.captures[i].length != captureOpen {
		i--
	}
	if i < 0 {
		m.e.fail(m.L, "invalid pattern capture")
	}
	m.captures[i].length = s - m.captures[i].from
	r := m.match(s, p)
	if r < 0 {
		m.captures[i].length = captureOpen
	}
	return r
}

// matchBalanced matches %bxy, where p is the index of x.
func (m *matcher) matchBalanced(s, p int) int {
	if p+1 >= len(m.pattern) {
		m.e.fail(m.L, "unbalanced pattern")
	}
	if s >= len(m.subject) || m.subject[s] != m.pattern[p] {
		return -1
	}
	depth := 1
	for i := s + 1; i < len(m.subject); i++ {
		switch m.subject[i] {
		case m.pattern[p+1]:
			depth--
			if depth == 0 {
				m.e.countSteps(m.L, (i-s)/valuesPerStep)
				return i + 1
			}
		case m.pattern[p]:
			depth++
		}
	}
	m.e.countSteps(m.L, (len(m.subject)-s)/valuesPerStep)
	return -1
}

// matchBackreference matches %1 to %9, which stand for the text of an earlier capture.
func (m *matcher) matchBackreference(s int, digit byte) int {
	i := int(digit) - '1'
	if i < 0 || i >= len(m.captures) || m.captures[i].length == captureOpen {
		m.e.fail(m.L, "invalid capture index")
	}
	c := m.captures[i]
	captured := m.subject[c.from : c.from+max(0, c.length)]
	m.e.countSteps(m.L, len(captured)/bytesPerStep)
	if strings.HasPrefix(m.subject[s:], captured) {
		return s + len(captured)
	}
	return -1
}

// capture returns capture i, or the whole match from s to end if i is 0 and there are no captures.
func (m *matcher) capture(i, s, end int) lua.LValue {
	if i >= len(m.captures) {
		if i != 0 {
			m.e.fail(m.L, "invalid capture index")
		}
		return m.copySubstring(s, end)
	}
	switch c := m.captures[i]; c.length {
	case captureOpen:
		m.e.fail(m.L, "unfinished capture")
	case capturePosition:
		return lua.LNumber(c.from + 1)
	default:
		return m.copySubstring(c.from, c.from+c.length)
	}
	return lua.LNil
}

// copySubstring returns a copy of part of the subject. A substring would keep the whole subject in memory.
func (m *matcher) copySubstring(from, to int) lua.LString {
	m.e.countMemory(m.L, stringSize+to-from)
	m.e.countSteps(m.L, (to-from)/bytesPerStep)
	return lua.LString(vm.Copy(m.subject[from:to]))
}

// push pushes the captures. If there are none and whole is true, it pushes the whole match.
func (m *matcher) push(s, end int, whole bool) int {
	n := len(m.captures)
	if n == 0 && whole {
		n = 1
	}
	for i := range n {
		m.L.Push(m.capture(i, s, end))
	}
	return n
}

// inClass reports whether c belongs to a character class in the C locale. class is the byte after the %, such as 'a' for %a.
func inClass(c, class byte) bool {
	var member bool
	switch clib.ToLower(class) {
	case 'a':
		member = clib.IsAlpha(c)
	case 'c':
		member = c < ' ' || c == 0x7f
	case 'd':
		member = clib.IsDigit(c)
	case 'l':
		member = 'a' <= c && c <= 'z'
	case 'p':
		member = '!' <= c && c <= '~' && !clib.IsAlpha(c) && !clib.IsDigit(c)
	case 's':
		member = c == ' ' || ('\t' <= c && c <= '\r')
	case 'u':
		member = 'A' <= c && c <= 'Z'
	case 'w':
		member = clib.IsAlpha(c) || clib.IsDigit(c)
	case 'x':
		member = clib.IsDigit(c) || ('a' <= clib.ToLower(c) && clib.ToLower(c) <= 'f')
	case 'z':
		member = c == 0
	default:
		return c == class
	}
	if 'A' <= class && class <= 'Z' {
		return !member
	}
	return member
}
