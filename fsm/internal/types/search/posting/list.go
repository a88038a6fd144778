package posting

import (
	"encoding/binary"
	"math"
	"slices"
	"sort"
	"strings"
)

// A List holds distinct terms in ascending order, each with the positions at which it occurs. The zero List is empty.
//
// It is one string, so it is small, immutable, and has no pointers for the garbage collector to follow. The string begins with the
// offset of each term's data, in 4 bytes. That data consists of the length of the term, the term, the number of positions, and the
// distance of each position from the one before. These numbers are varints.
type List string

const offsetSize = 4

// Len returns the number of terms.
func (l List) Len() int {
	if l == "" {
		return 0
	}
	return l.offset(0) / offsetSize
}

// Term returns the term at index i.
func (l List) Term(i int) string {
	term, _ := l.at(i)
	return term
}

// Find returns the index of the first term that is not less than term, and whether the two are equal.
func (l List) Find(term string) (i int, found bool) {
	return sort.Find(l.Len(), func(i int) int { return strings.Compare(term, l.Term(i)) })
}

// Count returns the number of positions of the term at index i.
func (l List) Count(i int) int {
	_, rest := l.at(i)
	n, _ := cutVarint(rest)
	return n
}

// AppendPositions appends the positions of the term at index i, adding base to each.
func (l List) AppendPositions(dst []int, i, base int) []int {
	_, rest := l.at(i)
	n, rest := cutVarint(rest)
	for range n {
		var distance int
		distance, rest = cutVarint(rest)
		base += distance
		dst = append(dst, base)
	}
	return dst
}

func (l List) offset(i int) int {
	return int(binary.LittleEndian.Uint32([]byte(l[i*offsetSize:][:offsetSize])))
}

func (l List) at(i int) (term, rest string) {
	size, rest := cutVarint(string(l[l.offset(i):]))
	return rest[:size], rest[size:]
}

func cutVarint(s string) (n int, rest string) {
	for i := 0; ; i++ {
		n |= int(s[i]&0x7f) << (7 * i)
		if s[i] < 0x80 {
			return n, s[i+1:]
		}
	}
}

// An Item is a term with its positions, which are in ascending order. Only words have positions.
type Item struct {
	Term      string
	Positions []int32
}

// NewList returns a list of the items, which it reorders. A term may be repeated if it has no positions.
func NewList(items []Item) List {
	slices.SortFunc(items, func(a, b Item) int { return strings.Compare(a.Term, b.Term) })
	items = slices.CompactFunc(items, func(a, b Item) bool { return a.Term == b.Term })
	b := make([]byte, offsetSize*len(items), 16*len(items))
	for i, item := range items {
		binary.LittleEndian.PutUint32(b[i*offsetSize:], uint32(len(b)))
		b = append(binary.AppendUvarint(b, uint64(len(item.Term))), item.Term...)
		b = binary.AppendUvarint(b, uint64(len(item.Positions)))
		var previous int32
		for _, p := range item.Positions {
			b = binary.AppendUvarint(b, uint64(p-previous))
			previous = p
		}
	}
	return List(b)
}

// UintTerm returns the term for an integer. Terms sort as their integers do.
func UintTerm(n uint64) string { return string(binary.BigEndian.AppendUint64(make([]byte, 0, 8), n)) }

// Uint is the inverse of UintTerm.
func Uint(term string) uint64 { return binary.BigEndian.Uint64([]byte(term)) }

const signBit = 1 << 63

// FloatTerm returns the term for a number other than NaN. Terms sort as their numbers do, and -0 has the same term as 0.
func FloatTerm(x float64) string {
	if x < 0 {
		return UintTerm(^math.Float64bits(x))
	}
	return UintTerm(math.Float64bits(x) | signBit)
}

// Float is the inverse of FloatTerm.
func Float(term string) float64 {
	n := Uint(term)
	if n&signBit == 0 {
		return math.Float64frombits(^n)
	}
	return math.Float64frombits(n &^ signBit)
}
