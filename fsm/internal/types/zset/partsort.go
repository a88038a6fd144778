package zset

// partialSort sorts s just enough to put the right elements at the indexes in [lo, hi]. The others may remain unsorted.
// Equal elements get the same order as in Redis, because the algorithm is the same: the quicksort of Bentley and McIlroy,
// "Engineering a Sort Function" (1993), without recursion into ranges that do not overlap those indexes.
func partialSort[E any](s []E, compare func(a, b *E) int, lo, hi int) {
	for {
		if len(s) < 7 {
			insertionSort(s, compare)
			return
		}
		less, greater := partition(s, compare)
		if less > 1 && overlaps(0, less, lo, hi) {
			partialSort(s[:less], compare, lo, hi)
		}
		from := len(s) - greater
		if greater < 2 || !overlaps(from, len(s), lo, hi) {
			return
		}
		s = s[from:]
		lo -= from
		hi -= from
	}
}

// overlaps reports whether the index ranges [from, to) and [lo, hi] overlap.
func overlaps(from, to, lo, hi int) bool { return hi >= from && lo < to }

func insertionSort[E any](s []E, compare func(a, b *E) int) {
	for i := range s {
		for j := i; j > 0 && compare(&s[j-1], &s[j]) > 0; j-- {
			s[j-1], s[j] = s[j], s[j-1]
		}
	}
}

// partition moves the elements less than the pivot to the front and the greater ones to the end, and returns how many there
// are of each.
func partition[E any](s []E, compare func(a, b *E) int) (less, greater int) {
	pivot(s, compare)
	end := len(s)
	// The pivot is s[0]. Elements equal to it collect at both ends, below equalLow and above equalHigh. After the loop they are
	// moved to the middle.
	equalLow := 1
	low := 1
	high := end - 1
	equalHigh := end - 1
	swap := func(i, j int) { s[i], s[j] = s[j], s[i] }
	for {
		for ; low <= high; low++ {
			c := compare(&s[low], &s[0])
			if c > 0 {
				break
			}
			if c == 0 {
				swap(equalLow, low)
				equalLow++
			}
		}
		for ; low <= high; high-- {
			c := compare(&s[high], &s[0])
			if c < 0 {
				break
			}
			if c == 0 {
				swap(high, equalHigh)
				equalHigh--
			}
		}
		if low > high {
			break
		}
		swap(low, high)
		low++
		high--
	}
	less, greater = low-equalLow, equalHigh-high
	swapRanges(s, 0, low, min(equalLow, less))
	swapRanges(s, low, end, min(greater, end-equalHigh-1))
	return less, greater
}

// swapRanges swaps the n elements starting at index from with the n elements that end before index to.
func swapRanges[E any](s []E, from, to, n int) {
	for i := range n {
		s[from+i], s[to-n+i] = s[to-n+i], s[from+i]
	}
}

// pivot moves an element near the median to the front of s.
func pivot[E any](s []E, compare func(a, b *E) int) {
	n := len(s)
	median := func(a, b, c int) int {
		if compare(&s[a], &s[b]) < 0 {
			switch {
			case compare(&s[b], &s[c]) < 0:
				return b
			case compare(&s[a], &s[c]) < 0:
				return c
			}
			return a
		}
		switch {
		case compare(&s[b], &s[c]) > 0:
			return b
		case compare(&s[a], &s[c]) < 0:
			return a
		}
		return c
	}
	low, middle, high := 0, n/2, n-1
	if n > 40 {
		d := n / 8
		low = median(low, low+d, low+2*d)
		middle = median(middle-d, middle, middle+d)
		high = median(high-2*d, high-d, high)
	}
	if n > 7 {
		middle = median(low, middle, high)
	}
	s[0], s[middle] = s[middle], s[0]
}
