package vectorset

import "fmt"

// The errors for clients.
const (
	errVector = "ERR invalid vector specification"
	errEF     = "ERR invalid EF"

	// VADD
	errM            = "ERR invalid M"
	errAddOption    = "ERR invalid option after element"
	errQuantization = "ERR asked quantization mismatch with existing vector set"
	errOtherM       = "ERR asked M value mismatch with existing vector set"
	errNoProjection = "ERR cannot add projection to existing set without projection"
	errProjection   = "ERR the product of the vector's dimension and REDUCE exceeds the limit of 67108864"
	errFull         = "ERR the vector set has reached the limit of 268435456 elements"

	// VSIM
	errNoElement = "ERR element not found in set"
	errCount     = "ERR invalid COUNT"
	errEpsilon   = "ERR invalid EPSILON"
	errFilterEF  = "ERR invalid FILTER-EF"
	errSimOption = "ERR syntax error in VSIM command"

	// VRANGE
	errRangeCount = "ERR invalid COUNT value"
	errRangeStart = "ERR invalid start range format"
	errRangeEnd   = "ERR invalid end range format"
	errRangeOrder = "ERR '-' can only be used as first argument, '+' only as second"

	errNoKey       = "ERR key does not exist"            // VDIM
	errEmbOption   = "ERR invalid option"                // VEMB
	errRandomCount = "ERR COUNT value is not an integer" // VRANDMEMBER
)

func errDimension(got, want int) string {
	return fmt.Sprintf("ERR Vector dimension mismatch - got %d but set has %d", got, want)
}

func errInputDimension(got, want int) string {
	return fmt.Sprintf("ERR Input dimension mismatch for projection - got %d but projection expects %d", got, want)
}
