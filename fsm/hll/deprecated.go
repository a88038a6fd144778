package hll

// Cached returns the count in the header, and whether it is valid.
//
// Deprecated: Use [CachedCount].
func Cached(b []byte) (n uint64, ok bool) { return CachedCount(b) }

// SetCached stores a count in the header.
//
// Deprecated: Use [SetCachedCount].
func SetCached(b []byte, n uint64) { SetCachedCount(b, n) }

// Invalidate marks the count in the header as out of date.
//
// Deprecated: Use [InvalidateCount].
func Invalidate(b []byte) { InvalidateCount(b) }

// Decode returns the runs of a sparse sketch as text.
//
// Deprecated: Use [DecodeRuns].
func Decode(b []byte) string { return string(DecodeRuns(b)) }

// Dense returns a sketch in the dense form.
//
// Deprecated: Use [ToDense].
func Dense(b []byte) ([]byte, error) { return ToDense(b) }

// Raise sets a register to n if its value is less than n.
//
// Deprecated: Use [RaiseRegister].
func Raise(b []byte, index int, n byte, maxSparse int) (sketch []byte, changed bool, err error) {
	return RaiseRegister(b, index, n, maxSparse)
}

// Values returns the registers of a dense sketch.
//
// Deprecated: Use [RegisterValues].
func Values(b []byte) []byte { return RegisterValues(b) }
