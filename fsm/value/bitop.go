package value

import (
	"encoding/binary"
	"slices"
)

// BitOp is a bitwise operation on strings.
type BitOp int

// The operations of BITOP.
const (
	BitAnd BitOp = iota
	BitOr
	BitXor
	BitNot   // takes a single string
	BitDiff  // the bits of the first string that are in no other
	BitDiff1 // the bits of the other strings that are not in the first
	BitAndOr // the bits of the first string that are in any other
	BitOne   // the bits that are in exactly one string
)

// Combine applies the operation to one or more strings. The result is as long as the longest of them; shorter ones
// are extended with zeros.
func (op BitOp) Combine(sources [][]byte) []byte {
	all := make([]String, len(sources))
	for i, s := range sources {
		all[i].Flat = s
	}
	return op.CombineStrings(all)
}

// CombineStrings is like Combine, but for strings that may be flat or paged.
func (op BitOp) CombineStrings(sources []String) []byte {
	longest := 0
	shortest := sources[0].Len()
	for _, s := range sources {
		longest = max(longest, s.Len())
		shortest = min(shortest, s.Len())
	}
	out := make([]byte, longest)
	first := sources[0]
	switch op {
	case BitAnd:
		op.fold(out[:shortest], sources)
	case BitNot:
		op.fold(out, sources)
		for i := range out {
			out[i] = ^out[i]
		}
	case BitDiff, BitAndOr:
		BitOr.fold(out[:first.Len()], sources[1:])
		op.combineString(out, first)
	case BitDiff1:
		BitOr.fold(out, sources[1:])
		op.combineString(out, first)
	case BitOne:
		keepUnique(out, sources)
	default:
		op.fold(out, sources)
	}
	return out
}

// fold combines the sources one after the other into out, which must contain only zeros. It ignores their bytes beyond the
// length of out.
func (op BitOp) fold(out []byte, sources []String) {
	if len(sources) == 0 {
		return
	}
	rest := out
	for piece := range sources[0].Pieces(0, min(len(out), sources[0].Len())) {
		rest = rest[copy(rest, piece):]
	}
	for _, s := range sources[1:] {
		op.combineString(out, s)
	}
}

// combineString is like combineInto, but s may have any length. It stops at the end of out or s, whichever is shorter.
func (op BitOp) combineString(out []byte, s String) {
	for piece := range s.Pieces(0, min(len(out), s.Len())) {
		op.combineInto(out[:len(piece)], piece)
		out = out[len(piece):]
	}
}

// keepUnique sets the bits of out that are set in exactly one source. It works in blocks, so that it needs little memory besides out.
func keepUnique(out []byte, sources []String) {
	const blockSize = 16 << 10
	sources = slices.Clone(sources)
	repeated := make([]byte, min(len(out), blockSize))
	for from := 0; from < len(out); from += blockSize {
		seen := out[from:min(from+blockSize, len(out))]
		sources = slices.DeleteFunc(sources, func(s String) bool { return s.Len() <= from })
		clear(repeated)
		for _, s := range sources {
			at := 0
			for piece := range s.Pieces(from, min(from+blockSize, s.Len())) {
				markBits(seen[at:], repeated[at:], piece)
				at += len(piece)
			}
		}
		BitXor.combineInto(seen, repeated[:len(seen)])
	}
}

// markBits sets the bits of s in seenBits. Those that were already set there are also set in repeatedBits.
func markBits(seenBits, repeatedBits, s []byte) {
	word := binary.LittleEndian
	i := 0
	for ; i+8 <= len(s); i += 8 {
		before := word.Uint64(seenBits[i:])
		added := word.Uint64(s[i:])
		word.PutUint64(repeatedBits[i:], word.Uint64(repeatedBits[i:])|before&added)
		word.PutUint64(seenBits[i:], before|added)
	}
	for ; i < len(s); i++ {
		repeatedBits[i] |= seenBits[i] & s[i]
		seenBits[i] |= s[i]
	}
}

// combineInto combines out with s, which has the same length, and stores the result in out.
func (op BitOp) combineInto(out, s []byte) {
	word := binary.LittleEndian
	i := 0
	for ; i+8 <= len(s); i += 8 {
		word.PutUint64(out[i:], op.combineWord(word.Uint64(out[i:]), word.Uint64(s[i:])))
	}
	for ; i < len(s); i++ {
		out[i] = byte(op.combineWord(uint64(out[i]), uint64(s[i])))
	}
}

// combineWord combines the result so far with a source. For BitDiff, BitDiff1 and BitAndOr, b is the first source, and a is the OR of all
// the other sources.
func (op BitOp) combineWord(a, b uint64) uint64 {
	switch op {
	case BitAnd, BitAndOr:
		return a & b
	case BitDiff:
		return b &^ a
	case BitDiff1:
		return a &^ b
	case BitOr:
		return a | b
	default:
		return a ^ b
	}
}
