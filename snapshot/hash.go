package snapshot

import (
	"fmt"
	"hash/maphash"
	"slices"
)

// Hash reads the value of a hash of any type up to version 10 and calls visit for its pairs, in file order. The slices are valid only until
// visit returns. If visit returns an error, reading stops, and the Reader keeps returning that error, wrapped.
//
// A file may contain a field more than once; visit has to detect that. For an empty hash visit is not called. An
// error may follow valid pairs.
func (r *Reader) Hash(t Type, visit func(field, value []byte) error) error {
	if t == TypeHash {
		return r.plainHash(visit)
	}
	b, _, err := r.scratch(&r.value)
	if err != nil {
		return err
	}
	if err := compactHash(t, b, visit); err != nil {
		return r.badValue(err)
	}
	return nil
}

// PairListpack reads the value of a hash of type TypeHashListpack, or of a sorted set of type TypeZSetListpack, and returns the listpack.
// The listpack passes ValidateListpack, and contains zero or more pairs. No two pairs have the same field or member. PairListpack does not
// check the scores or their order. The listpack may be used until the next call of any method of the Reader.
func (r *Reader) PairListpack() ([]byte, error) {
	lp, _, err := r.scratch(&r.value)
	if err != nil {
		return nil, err
	}
	if err := r.pairs.check(lp); err != nil {
		return nil, r.badValue(err)
	}
	return lp, nil
}

// pairCheck checks whether a listpack has the properties that PairListpack promises. To find fields that are equal, it compares keyed
// hashes, which is much faster than comparing the fields. Nobody can create fields with equal hashes on purpose, because the key is random.
type pairCheck struct {
	seed maphash.Seed
	sums []uint64 // a reusable buffer
}

func (c *pairCheck) check(lp []byte) error {
	var digits [maxDigits]byte
	sums, count := c.sums[:0], 0
	err := WalkListpack(lp, func(e Element) error {
		if count%2 == 0 {
			sums = append(sums, maphash.Bytes(c.seed, e.view(&digits)))
		}
		count++
		return nil
	})
	if cap(sums) <= chunk/8 { // keep the buffer only if it is at most a chunk, at 8 bytes per hash
		c.sums = sums
	}
	switch {
	case err != nil || count == 0:
		return err
	case count%2 != 0:
		return fmt.Errorf("%w: pairs of %d elements", ErrFormat, count)
	}
	slices.Sort(sums)
	for i, sum := range sums[1:] {
		if sum == sums[i] {
			return checkFields(lp)
		}
	}
	return nil
}

// checkFields returns an error if a valid listpack of pairs contains a field twice. It compares the fields themselves.
func checkFields(lp []byte) error {
	seen := map[string]bool{}
	return compactHash(TypeHashListpack, lp, func(field, _ []byte) error {
		if seen[string(field)] {
			return fmt.Errorf("%w: a hash with a field twice", ErrFormat)
		}
		seen[string(field)] = true
		return nil
	})
}

// plainHash implements Hash for TypeHash.
func (r *Reader) plainHash(visit func(field, value []byte) error) error {
	n, err := r.Length()
	if err != nil {
		return err
	}
	for range n {
		field, _, err := r.scratch(&r.field)
		if err != nil {
			return err
		}
		value, _, err := r.scratch(&r.value)
		if err != nil {
			return err
		}
		if err := visit(field, value); err != nil {
			return r.badValue(err)
		}
	}
	return nil
}

// compactHash implements Hash for a zipmap, ziplist or listpack.
func compactHash(t Type, b []byte, visit func(field, value []byte) error) (err error) {
	pairs := pairing{visit: visit}
	switch t {
	case TypeHashZipmap:
		return walkZipmap(b, visit)
	case TypeHashZiplist:
		err = walkZiplist(b, pairs.add)
	case TypeHashListpack:
		err = WalkListpack(b, pairs.add)
	default:
		return fmt.Errorf("%w: a %s where a hash is wanted", ErrFormat, t)
	}
	if err == nil && pairs.half {
		err = fmt.Errorf("%w: a field without a value", ErrFormat)
	}
	return err
}

// badValue makes the Reader fail with err, an error in the value that has just been read. It adds the offset to the error.
func (r *Reader) badValue(err error) error {
	return r.fail(fmt.Errorf("RDB value before byte %d: %w", r.offset(), err))
}
