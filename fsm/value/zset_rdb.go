package value

import (
	"bytes"
	"fmt"

	"github.com/redraftdb/redraft/fsm/value/listpack"
	"github.com/redraftdb/redraft/fsm/value/number"
	"github.com/redraftdb/redraft/snapshot"
)

// SnapshotType returns the type of the sorted set in a snapshot, which depends on the form.
func (z *ZSet) SnapshotType() snapshot.Type {
	if z.sorted != nil {
		return snapshot.TypeZSet2
	}
	return snapshot.TypeZSetListpack
}

// Encode writes the sorted set as the value of a key of type SnapshotType.
func (z *ZSet) Encode(w *snapshot.Writer) {
	if z.sorted != nil {
		z.sorted.Encode(w, z.m.Arena)
		return
	}
	w.Listpack(z.pack)
}

// DecodeZSet reads the value of a key of one of the sorted set types. The type determines the form: snapshot.TypeZSet2 gives a SortedDict,
// however few members it has, and snapshot.TypeZSetListpack gives a listpack. For the types that older servers write, the limits determine
// the form.
//
// A listpack refers to the reader's buffer or to the Memory's scratch and is valid until either is used again.
// Errors are the reader's, ErrEmpty, or snapshot.ErrFormat for a duplicate member or, in a listpack, for members
// out of order.
func DecodeZSet(r *snapshot.Reader, t snapshot.Type, m *Memory, limits ZSetLimits) (ZSet, error) {
	if t == snapshot.TypeZSetListpack {
		pack, err := readPairs(r)
		if err == nil {
			err = checkOrder(pack)
		}
		return SmallZSet(m, pack), err
	}
	z := LargeZSet(m, NewSortedDict(m))
	if t != snapshot.TypeZSet2 {
		z = NewZSet(m)
	}
	err := r.ZSet(t, func(member []byte, score float64) error {
		if _, duplicate := z.Score(member); duplicate {
			return fmt.Errorf("%w: a sorted set with a duplicate member", snapshot.ErrFormat)
		}
		z.Set(member, score, limits)
		return nil
	})
	if err == nil && z.Len() == 0 {
		err = ErrEmpty
	}
	if err != nil && z.sorted != nil {
		z.sorted.Free(m)
	}
	return z, err
}

// checkOrder returns an error unless a listpack of pairs contains members and scores in order.
func checkOrder(pack listpack.Listpack) error {
	var previousScore float64
	var previous listpack.Element
	var digits [2][20]byte
	for e, ok := pack.First(); ok; {
		next, _ := pack.Next(e)
		score, isScore := float64(0), true
		if n, isInt := next.Int(); isInt {
			score = float64(n)
		} else {
			score, isScore = number.ParseFloat(next.Bytes(nil))
		}
		if !isScore {
			return fmt.Errorf("%w: an invalid score: %.40q", snapshot.ErrFormat, next.String())
		}
		hasPrevious := previous.End > 0
		outOfOrder := hasPrevious && score < previousScore
		if hasPrevious && score == previousScore {
			outOfOrder = bytes.Compare(previous.Bytes(digits[0][:]), e.Bytes(digits[1][:])) > 0
		}
		if outOfOrder {
			return fmt.Errorf("%w: a sorted set that is not sorted", snapshot.ErrFormat)
		}
		previous = e
		previousScore = score
		e, ok = pack.Next(next)
	}
	return nil
}
