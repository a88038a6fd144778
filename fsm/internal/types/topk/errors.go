package topk

// The errors for clients. As in Redis, most do not begin with an error code such as ERR.
const (
	errNotFound = "TopK: key does not exist"

	// TOPK.RESERVE
	errExists   = "TopK: key already exists"
	errK        = "TopK: invalid k"
	errWidth    = "TopK: invalid width"
	errDepth    = "TopK: invalid depth"
	errDecay    = "TopK: invalid decay value. must be '<= 1' & '> 0'"
	errTooLarge = "ERR Insufficient memory to create topk data structure"

	// TOPK.INCRBY. Redis' text has the same spaces.
	errIncrement = "TopK: increment must be an integer greater or equal to 0                            and smaller or equal to 100,000"

	// TOPK.LIST
	errWithCount = "WITHCOUNT keyword expected"
)
