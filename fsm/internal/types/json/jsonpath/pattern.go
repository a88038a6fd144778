package jsonpath

import (
	"bytes"
	"regexp"

	"github.com/redraftdb/redraft/fsm/internal/module"
)

const (
	maxPatternSize = 100_000 // in instructions; far below the limits of package regexp
	maxRepeats     = 1000    // the limit of package regexp on repeating a subexpression
	workCompiling  = 50      // units of work per instruction
)

// A pattern is a compiled regular expression. Matching takes at most one step per instruction for each byte of the input.
//
// Cluster nodes may be built with different versions of Go, but must compute the same results and work. So the number of instructions is
// estimated from the text, and expressions whose meaning depends on the Unicode version are rejected.
type pattern struct {
	expression *regexp.Regexp
	size       int64
}

// compile compiles a regular expression. It returns nil for an invalid expression, which in Redis matches nothing.
// For an unsupported expression, it returns nil and the reason.
func compile(text []byte, m module.Meter) (_ *pattern, unsupported string) {
	m.Spend(int64(len(text)))
	size := patternSize(text)
	if size > maxPatternSize {
		return nil, errPatternSize
	}
	unsupported = unsupportedIn(text)
	if unsupported != "" {
		return nil, unsupported
	}
	m.Spend(workCompiling * size)
	expression, err := regexp.Compile(string(text))
	if err != nil {
		return nil, ""
	}
	return &pattern{expression, size}, ""
}

func (p *pattern) matches(text []byte, m module.Meter) bool {
	m.Spend(p.size * int64(1+len(text)/2))
	return p.expression.Match(text)
}

// patternSize estimates the number of instructions in a compiled expression. For a group with a repeat count, such as (ab){3}, it
// pessimistically assumes that the group spans everything before the count.
func patternSize(text []byte) int64 {
	size := int64(2)
	for i, c := range text {
		size++
		if c != '{' || i == 0 {
			continue
		}
		s := scanner{text: text, at: i + 1}
		minCount, _ := s.integer()
		s.accept(",")
		maxCount, _ := s.integer()
		if count := int64(min(max(1, minCount, maxCount), maxRepeats)); text[i-1] == ')' {
			size = min(size*count, int64(i)*maxRepeats)
		} else {
			size += count
		}
	}
	return size
}

// unsupportedIn returns an error text if the meaning of an expression may depend on the version of Unicode, and "" otherwise.
func unsupportedIn(text []byte) string {
	const beyondLatin = 0xc6 // first UTF-8 byte of U+0180; from there on, Unicode versions may add case mappings
	ignoresCase, mayBeWide := false, false
	for i := 0; i < len(text); i++ {
		rest := text[i+1:]
		switch {
		case text[i] == '\\' && len(rest) > 0:
			if rest[0] == 'p' || rest[0] == 'P' || rest[0] == 'Q' {
				return errPatternEscape
			}
			mayBeWide = mayBeWide || isDigit(rest[0]) || bytes.HasPrefix(rest, []byte("x{"))
			i++
		case text[i] == '(' && bytes.HasPrefix(rest, []byte("?")):
			ignoresCase = ignoresCase || bytes.HasPrefix(bytes.TrimLeft(rest, "?msU"), []byte("i"))
		case text[i] >= beyondLatin:
			mayBeWide = true
		}
	}
	if ignoresCase && mayBeWide {
		return errPatternFolding
	}
	return ""
}
