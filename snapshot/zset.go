package snapshot

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"strconv"
)

// In a sorted set of TypeZSet, each score is a string with a one-byte length. These lengths have a special meaning.
const (
	scoreNaN      = 253
	scoreInfinite = 254
	scoreNegative = 255
)

// Double writes a double in eight bytes. The scores of TypeZSet2 have this form.
func (w *Writer) Double(f float64) {
	w.room(8)
	w.buf = binary.LittleEndian.AppendUint64(w.buf, math.Float64bits(f))
}

// ZSet reads the value of a sorted set of any of its types. It calls visit for each member, in file order, which need not be score order.
// No score is NaN. The same rules apply to visit as in Hash.
func (r *Reader) ZSet(t Type, visit func(member []byte, score float64) error) error {
	var score func() (float64, error)
	switch t {
	case TypeZSet:
		score = r.textScore
	case TypeZSet2:
		score = r.binaryScore
	case TypeZSetZiplist, TypeZSetListpack:
		return r.compactZSet(t, visit)
	default:
		return r.badValue(fmt.Errorf("%w: a %s where a sorted set is wanted", ErrFormat, t))
	}
	n, err := r.Length()
	if err != nil {
		return err
	}
	for range n {
		member, _, err := r.scratch(&r.field)
		if err != nil {
			return err
		}
		f, err := score()
		if err != nil {
			return err
		}
		if math.IsNaN(f) {
			return r.corrupt("a score that is no number")
		}
		if err := visit(member, f); err != nil {
			return r.badValue(err)
		}
	}
	return nil
}

func (r *Reader) binaryScore() (float64, error) {
	b, err := r.take(8)
	return math.Float64frombits(binary.LittleEndian.Uint64(b)), err
}

func (r *Reader) textScore() (float64, error) {
	n, err := r.byte()
	if err != nil {
		return 0, err
	}
	switch n {
	case scoreNaN:
		return math.NaN(), nil
	case scoreInfinite:
		return math.Inf(1), nil
	case scoreNegative:
		return math.Inf(-1), nil
	}
	var text [scoreNaN]byte
	if err := r.full(text[:n]); err != nil {
		return 0, err
	}
	f, err := parseScore(text[:n])
	if err != nil {
		return 0, r.corrupt("a score that is no number: %q", text[:n])
	}
	return f, nil
}

// parseScore parses a score as C does. Unlike strconv, it does not accept an underscore between digits.
func parseScore(text []byte) (float64, error) {
	if bytes.IndexByte(text, '_') >= 0 {
		return 0, strconv.ErrSyntax
	}
	return strconv.ParseFloat(string(text), 64)
}

// compactZSet implements ZSet for ziplists and listpacks.
func (r *Reader) compactZSet(t Type, visit func(member []byte, score float64) error) error {
	b, _, err := r.scratch(&r.value)
	if err != nil {
		return err
	}
	pairs := pairing{visit: func(member, text []byte) error {
		f, err := parseScore(text)
		if err != nil || math.IsNaN(f) {
			return fmt.Errorf("%w: a score that is no number: %.40q", ErrFormat, text)
		}
		return visit(member, f)
	}}
	if t == TypeZSetZiplist {
		err = walkZiplist(b, pairs.add)
	} else {
		err = WalkListpack(b, pairs.add)
	}
	if err == nil && pairs.half {
		err = fmt.Errorf("%w: a member without a score", ErrFormat)
	}
	if err != nil {
		return r.badValue(err)
	}
	return nil
}
