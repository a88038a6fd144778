package cuckoo

// The errors for clients. As in Redis, most do not begin with an error code such as ERR.
const (
	errNotFound        = "ERR not found"
	errDelNotFound     = "Not found"
	errCompactNotFound = "Cuckoo filter was not found"
	errExists          = "ERR item exists"
	errFull            = "Filter is full"
	errMaxLayers       = "Maximum expansions reached"
	errTooLarge        = "ERR Insufficient memory: a cuckoo filter cannot exceed 8 GiB, nor one of its layers 4 GiB"

	// CF.RESERVE, CF.INSERT and CF.INSERTNX
	errCapacity     = "Bad capacity"
	errReserveRange = "Capacity must be in the range [2 * BUCKETSIZE, 1073741824]"
	errInsertRange  = "Capacity must be in the range [cf-bucket-size * 2, 1073741824]"
	errInsertOption = "Unknown argument received"
	errOptionFormat = "Couldn't parse %s"
	errOptionRange  = "%s: value must be in the range [%d, %d]"

	// CF.SCANDUMP and CF.LOADCHUNK
	errIterator   = "Invalid position"
	errHeaderSize = "Invalid header"
	errHeader     = "Couldn't create filter!"
	errChunk      = "Couldn't load chunk!"
)
