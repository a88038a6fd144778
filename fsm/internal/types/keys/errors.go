package keys

import "fmt"

// errSameObject is the error for a COPY or MOVE whose destination is the same as its source.
const errSameObject = "ERR source and destination objects are the same"

// errSortScore is the error for a numeric SORT that encounters a value that is not a number.
const errSortScore = "ERR One or more scores can't be converted into double"

// Errors of OBJECT FREQ and OBJECT IDLETIME.
const (
	errUseInScript = "ERR OBJECT IDLETIME and OBJECT FREQ are not allowed from script, because a script cannot know the reads of other nodes"

	errNotCounted = "ERR An LFU maxmemory policy is not selected, access frequency not tracked. " + errAdjusting
	errNotTimed   = "ERR An LFU maxmemory policy is selected, idle time not tracked. " + errAdjusting
	errAdjusting  = "Please note that when switching between policies at runtime LRU and LFU data will take some time to adjust."
)

// Errors of DUMP and RESTORE.
const (
	errBusyKey  = "BUSYKEY Target key name already exists."
	errTTL      = "ERR Invalid TTL value, must be >= 0"
	errIdleTime = "ERR Invalid IDLETIME value, must be >= 0"
	errFreq     = "ERR Invalid FREQ value, must be >= 0 and <= 255"
	errPayload  = "ERR DUMP payload version or checksum are wrong"
	errBadData  = "ERR Bad data format"

	errUnsupportedData = errBadData + ": redraft has no place for "
)

// errSortElements returns the error for a SORT whose result of n elements would exceed maxSortElements. Redis has no such error.
func errSortElements(n int) string {
	return fmt.Sprintf("ERR the result of SORT with several GET patterns would have %d elements, and the limit is %d", n, maxSortElements)
}

// errLinkSlots is the error for a key that would be linked to a key in another slot of a sharded cluster. Redis does not have it.
const errLinkSlots = "CROSSSLOT A rule links the key to a key in another slot. Give the keys the same hash tag, or delete the rule"
