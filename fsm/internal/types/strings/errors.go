package strings

// Errors of commands on strings.
const (
	errOffset  = "ERR offset is out of range"
	errTooLong = "ERR string exceeds maximum allowed size (proto-max-bulk-len)"
)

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

// Errors of commands on HyperLogLogs.
const (
	errNoSketch  = "WRONGTYPE Key is not a valid HyperLogLog string value."
	errSketch    = "INVALIDOBJ Corrupted HLL object detected"
	errNotSparse = "ERR HLL encoding is not sparse"
	errNoKeyHere = "ERR The specified key does not exist"
)
