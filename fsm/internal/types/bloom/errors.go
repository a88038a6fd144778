package bloom

// The errors for clients. As in Redis, some do not begin with an error code such as ERR.
const (
	errNotFound = "ERR not found"
	errExists   = "ERR item exists"
	errCreate   = "ERR could not create filter"
	errFull     = "ERR non scaling filter is full"
	errTooLarge = "ERR problem inserting into filter"

	// BF.RESERVE
	errRate           = "ERR bad error rate"
	errRateRange      = "ERR error rate must be in the range " + rateInterval
	errCapacity       = "ERR bad capacity"
	errCapacityRange  = "ERR capacity must be in the range [1, 1073741824]"
	errNoExpansion    = "ERR no expansion"
	errExpansion      = "ERR bad expansion"
	errExpansionRange = "ERR expansion must be in the range [0, 32768]"
	errCannotExpand   = "Nonscaling filters cannot expand"

	// BF.INSERT
	errInsertRate      = "Bad error rate"
	errInsertCapacity  = "Bad capacity"
	errInsertExpansion = "Bad expansion"
	errInsertOption    = "Unknown argument received"

	// BF.INFO
	errInfoField = "Invalid information value"

	// BF.SCANDUMP and BF.LOADCHUNK
	errDumpIterator = "Second argument must be numeric"
	errLoadIterator = "ERR Second argument must be numeric"
	errBadChunk     = "ERR received bad data"
	errChunkOffset  = "ERR invalid offset - no link found"
	errChunkSize    = "ERR invalid chunk - Too big for current filter"
)

const rateInterval = "(0.000000, 1.000000)"
