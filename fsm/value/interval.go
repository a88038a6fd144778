package value

import (
	"bytes"

	"github.com/redraftdb/redraft/fsm/value/number"
)

// Interval is a range of the members of a sorted set: by score or, where all scores are equal, by name.
type Interval interface {
	// StartsAfter reports whether the interval starts after a member.
	StartsAfter(member []byte, score float64) bool
	// EndsBefore reports whether the interval ends before a member.
	EndsBefore(member []byte, score float64) bool
	// ByScore reports whether only scores matter. If so, callers may pass a nil member to the other methods.
	ByScore() bool
}

// ScoreInterval contains the members with scores from Min to Max.
type ScoreInterval struct {
	Min, Max                   float64
	MinExclusive, MaxExclusive bool
}

// ParseScoreInterval reads the bounds of ZRANGEBYSCORE. A bound is a number in the syntax of number.Strtod, preceded by "(" if it is
// exclusive.
func ParseScoreInterval(low, high []byte) (in ScoreInterval, ok bool) {
	in.Min, in.MinExclusive, ok = parseScoreBound(low)
	if !ok {
		return in, false
	}
	in.Max, in.MaxExclusive, ok = parseScoreBound(high)
	return in, ok
}

func parseScoreBound(b []byte) (f float64, exclusive, ok bool) {
	if len(b) > 0 && b[0] == '(' {
		exclusive = true
		b = b[1:]
	}
	f, ok = number.Strtod(b)
	return f, exclusive, ok
}

// StartsAfter reports whether a score is below the interval.
func (in ScoreInterval) StartsAfter(_ []byte, score float64) bool {
	return score < in.Min || (in.MinExclusive && score == in.Min)
}

// EndsBefore reports whether a score is above the interval.
func (in ScoreInterval) EndsBefore(_ []byte, score float64) bool {
	return score > in.Max || (in.MaxExclusive && score == in.Max)
}

// ByScore returns true.
func (in ScoreInterval) ByScore() bool { return true }

// LexInterval contains the members from one name to another, in the order of their bytes.
type LexInterval struct{ min, max lexBound }

// lexBound is one end of a LexInterval. It is the name in text, unless infinite is -1 (before all names) or 1 (after all names).
type lexBound struct {
	text      []byte
	exclusive bool
	infinite  int
}

// ParseLexInterval reads the bounds of ZRANGEBYLEX. A bound is "-" (before all names), "+" (after all names), or a name preceded by "["
// (inclusive) or "(" (exclusive).
func ParseLexInterval(low, high []byte) (in LexInterval, ok bool) {
	in.min, ok = parseLexBound(low)
	if !ok {
		return in, false
	}
	in.max, ok = parseLexBound(high)
	return in, ok
}

func parseLexBound(b []byte) (bound lexBound, ok bool) {
	if len(b) == 0 {
		return bound, false
	}
	switch b[0] {
	case '[':
		return lexBound{text: b[1:]}, true
	case '(':
		return lexBound{text: b[1:], exclusive: true}, true
	case '-':
		bound.infinite = -1
	case '+':
		bound.infinite = 1
	}
	return bound, bound.infinite != 0 && (len(b) == 1 || b[1] == 0) // as in C, a zero byte ends the text
}

// compare compares a member with the bound.
func (b *lexBound) compare(member []byte) int {
	if b.infinite != 0 {
		return -b.infinite
	}
	return bytes.Compare(member, b.text)
}

// StartsAfter reports whether a member is before the interval.
func (in LexInterval) StartsAfter(member []byte, _ float64) bool {
	c := in.min.compare(member)
	return c < 0 || (in.min.exclusive && c == 0)
}

// EndsBefore reports whether a member is after the interval.
func (in LexInterval) EndsBefore(member []byte, _ float64) bool {
	c := in.max.compare(member)
	return c > 0 || (in.max.exclusive && c == 0)
}

// ByScore returns false.
func (in LexInterval) ByScore() bool { return false }
