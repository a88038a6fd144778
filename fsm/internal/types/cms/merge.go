package cms

import (
	"encoding/binary"
	"math"
	"math/bits"

	"github.com/redraftdb/redraft/fsm/internal/paged"
	"github.com/redraftdb/redraft/fsm/value"
)

// A term is a sketch with its weight in a sum.
type term struct {
	*sketch
	weight int64
}

// merge overwrites s with the sum of terms, which have its dimensions and may include s. It returns false, and changes nothing, if a
// counter or the total would be out of range, or if an intermediate result does not fit in an int64.
func (s *sketch) merge(m *value.Memory, terms []term) bool {
	total, ok := sumOfTotals(terms)
	if !ok {
		return false
	}
	size := s.counters.Len()
	buffer := make([]int64, min(size, paged.PageSize)/counterBytes)
	sumsAt := func(offset uint64) []int64 { return buffer[:min(size-offset, paged.PageSize)/counterBytes] }
	for offset := uint64(0); offset < size; offset += paged.PageSize {
		fits := sumPage(sumsAt(offset), terms, offset/paged.PageSize)
		if !fits {
			return false
		}
	}
	// Computing the sums twice needs no second table. A page of s is overwritten only after it has been read.
	for offset := uint64(0); offset < size; offset += paged.PageSize {
		sums := sumsAt(offset)
		sumPage(sums, terms, offset/paged.PageSize)
		page := s.counters.WritablePage(m, offset/paged.PageSize)
		for i, sum := range sums {
			binary.LittleEndian.PutUint32(page[i*counterBytes:], uint32(sum))
		}
	}
	s.total = uint64(total)
	return true
}

func sumOfTotals(terms []term) (total int64, ok bool) {
	for _, t := range terms {
		total, ok = addProduct(total, t.total, t.weight)
		if !ok {
			return 0, false
		}
	}
	return total, total >= 0
}

// sumPage sets sums to the weighted sums of the counters in a page. It reports whether each of them is valid for a counter.
func sumPage(sums []int64, terms []term, number uint64) (ok bool) {
	clear(sums)
	for _, t := range terms {
		page := t.counters.Page(number)
		for i := range len(page) / counterBytes {
			count := binary.LittleEndian.Uint32(page[i*counterBytes:])
			sums[i], ok = addProduct(sums[i], uint64(count), t.weight)
			if !ok {
				return false
			}
		}
	}
	for _, sum := range sums {
		if sum < 0 || sum > saturated {
			return false
		}
	}
	return true
}

// addProduct returns sum + n*weight. ok is false if the product or the result does not fit in an int64.
func addProduct(sum int64, n uint64, weight int64) (result int64, ok bool) {
	if weight >= 0 {
		high, product := bits.Mul64(n, uint64(weight))
		result = sum + int64(product)
		return result, high == 0 && product <= math.MaxInt64 && result >= sum
	}
	high, product := bits.Mul64(n, -uint64(weight))
	result = sum - int64(product)
	return result, high == 0 && product <= -math.MinInt64 && result <= sum
}
