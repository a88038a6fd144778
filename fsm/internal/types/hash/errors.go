package hash

import (
	"bytes"

	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// Errors of commands on hashes.
const (
	errHashInteger = "ERR hash value is not an integer"
	errHashFloat   = "ERR hash value is not a float"
	errInfinite    = "ERR value is NaN or Infinity"
)

// Errors of commands on fields with deadlines.
const (
	errFields          = "ERR Mandatory argument FIELDS is missing or not at the right position"
	errNumFields       = "ERR Number of fields must be a positive integer"
	errNumFieldsExpire = "ERR Parameter `numFields` should be greater than 0"
	errNumFieldsMatch  = "ERR The `numfields` parameter must match the number of arguments"
	errNumPairs        = "ERR invalid number of fields"
	errFieldTime       = "ERR invalid expire time, must be >= 0"
	errOneCondition    = "ERR Only one of FXX or FNX arguments can be specified"
	errOneExpiration   = "ERR Only one of EX, PX, EXAT, PXAT or KEEPTTL arguments can be specified"
)

// Errors of commands that take their options in any order.
const (
	errOneChange    = "ERR Only one of EX, PX, EXAT, PXAT or PERSIST arguments can be specified"
	errConditions   = "ERR Multiple condition flags specified"
	errNoFields     = "ERR missing FIELDS argument"
	errFieldsTwice  = "ERR FIELDS keyword specified multiple times"
	errFieldsShort  = "ERR FIELDS requires at least numfields and one field argument"
	errTooFewFields = "ERR wrong number of arguments"
	errNoTime       = "ERR missing expire time"
	errUnknown      = "ERR unknown argument"
)

// errUnknownArgument is the error for an argument that is not an option.
func errUnknownArgument(arg []byte) string {
	return bigcopy.Concat(errUnknown+": ", bigcopy.String(arg))
}

// errUnknownWord is like errUnknownArgument, but quotes as Redis does: up to a zero byte, and without trailing line endings.
func errUnknownWord(arg []byte) string {
	arg, _, _ = bytes.Cut(arg, []byte{0})
	return errUnknownArgument(bytes.TrimRight(arg, "\r\n"))
}
