package cms

// The errors for clients. As in Redis, they do not begin with an error code such as ERR.
const (
	errNotFound = "CMS: key does not exist"

	// CMS.INITBYDIM and CMS.INITBYPROB
	errExists      = "CMS: key already exists"
	errWidth       = "CMS: invalid width"
	errDepth       = "CMS: invalid depth"
	errError       = "CMS: invalid overestimation value"
	errProbability = "CMS: invalid prob value"
	errDimensions  = "CMS: invalid init arguments"
	errTooLarge    = "CMS: Insufficient memory to create the key"

	// CMS.INCRBY
	errIncrement = "CMS: Cannot parse number"
	errNegative  = "CMS: Number cannot be negative"
	errSaturated = "CMS: INCRBY overflow"

	// CMS.MERGE
	errNumKeys     = "CMS: invalid numkeys"
	errNoKeys      = "CMS: Number of keys must be positive"
	errKeyCount    = "CMS: wrong number of keys"
	errWeightCount = "CMS: wrong number of keys/weights"
	errWeight      = "CMS: invalid weight value"
	errUnequal     = "CMS: width/depth is not equal"
	errOverflow    = "CMS: MERGE overflow"
)
