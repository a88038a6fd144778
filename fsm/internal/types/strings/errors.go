package strings

// Errors of commands on strings.
const (
	errOffset  = "ERR offset is out of range"
	errTooLong = "ERR string exceeds maximum allowed size (proto-max-bulk-len)"
	errNumKeys = "ERR invalid numkeys value"
	errPairs   = "ERR wrong number of key-value pairs"
)

// Errors of conditions.
const (
	errCondition     = "ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE"
	errConditionType = "ERR Key should be of string type if conditions are specified"
	errDigestLength  = "ERR must be exactly 16 hexadecimal characters"
)

// Errors of INCREX.
const (
	errBounds            = "ERR LBOUND can't be greater than UBOUND"
	errENX               = "ERR ENX flag requires an expiration"
	errInfiniteIncrement = "ERR BYFLOAT increment cannot be Infinity"
	errInfiniteValue     = "ERR value cannot be Infinity"
	errAppliedInfinite   = "ERR applied increment would be Infinity"
	errAppliedOverflow   = "ERR applied increment would overflow"
)

// errNoInteger and errNoFloat are the errors for the operand of INCREX with the given name.
func errNoInteger(name string) string { return "ERR " + name + " is not an integer or out of range" }
func errNoFloat(name string) string   { return "ERR " + name + " is not a valid float" }

// Errors of commands on bitmaps.
const (
	errBitOffset    = "ERR bit offset is not an integer or out of range"
	errBit          = "ERR bit is not an integer or out of range"
	errBitArgument  = "ERR The bit argument must be 1 or 0."
	errBitopNot     = "ERR BITOP NOT must be called with a single source key."
	errBitfieldType = "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is."
	errOverflowType = "ERR Invalid OVERFLOW type specified"
	errBitfieldRO   = "ERR BITFIELD_RO only supports the GET subcommand"
)

// errBitopSources is the error for a BITOP operation that needs at least two source keys, but was given only one.
func errBitopSources(operation string) string {
	return "ERR BITOP " + operation + " must be called with at least two source keys."
}

// Errors of commands on HyperLogLogs.
const (
	errOnOrOff   = "ERR Argument must be ON or OFF"
	errNoSketch  = "WRONGTYPE Key is not a valid HyperLogLog string value."
	errSketch    = "INVALIDOBJ Corrupted HLL object detected"
	errNotSparse = "ERR HLL encoding is not sparse"
	errNoKeyHere = "ERR The specified key does not exist"
)
