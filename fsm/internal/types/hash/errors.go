package hash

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
