package fsm

// Errors of the command families that several tests expect.
const (
	errSketch     = "INVALIDOBJ Corrupted HLL object detected"
	errNotCounted = "ERR An LFU maxmemory policy is not selected, access frequency not tracked. " + errAdjusting
	errNotTimed   = "ERR An LFU maxmemory policy is selected, idle time not tracked. " + errAdjusting
	errAdjusting  = "Please note that when switching between policies at runtime LRU and LFU data will take some time to adjust."
	errPayload    = "ERR DUMP payload version or checksum are wrong"
	errBadData    = "ERR Bad data format"
	errStreamGone = "UNBLOCKED the stream key no longer exists"
)
