package dialect

import "math"

// Keys lists the differences in the commands on strings, bitmaps and keys of any type.
type Keys struct {
	// BitRangeCheckedFirst makes BITCOUNT and BITPOS reject an invalid range before they look at the key.
	BitRangeCheckedFirst bool
	// EmbstrWithKey is a size in bytes. If a key and its string value together are longer, the encoding is not reported as embstr.
	EmbstrWithKey int
	// ScanExpiresOnlyMatches makes SCAN delete an expired key only if the key matches the pattern.
	ScanExpiresOnlyMatches bool
	// RandomKeyExpires makes RANDOMKEY delete the expired keys that it draws.
	RandomKeyExpires bool
	// ExpiresUnnamedSingly concerns the expired keys that SCAN and RANDOMKEY delete. It sends these deletions to replicas without MULTI,
	// because the keys may be in different slots.
	ExpiresUnnamedSingly bool
	// PatternDepth is the greatest glob.Depth of a pattern of KEYS or a scan. A deeper pattern matches nothing.
	PatternDepth int
	// RestoreCountsExpired makes a RESTORE whose deadline has passed count toward expired_keys of INFO.
	RestoreCountsExpired bool
	// OptionalChecksum lets RESTORE accept a payload whose checksum is 0.
	OptionalChecksum bool
	// SortsDecimals makes SORT reject hexadecimal numbers and leading spaces, and accept numbers beyond the range of a double.
	SortsDecimals bool
	// SortsWithinSlot allows SORT patterns in cluster mode and in a sharded cluster, if they can only refer to the slot of the sorted key.
	SortsWithinSlot bool
	// SortDenied follows "BY" or "GET" in the error for a pattern that cluster mode rejects.
	SortDenied string
}

var keys70 = Keys{
	EmbstrWithKey: math.MaxInt,
	PatternDepth:  math.MaxInt,
	SortDenied:    " option of SORT denied in Cluster mode.",
}

var keys86 = Keys{
	BitRangeCheckedFirst:   true,
	EmbstrWithKey:          41,
	ScanExpiresOnlyMatches: true,
	PatternDepth:           1000,
	RandomKeyExpires:       true,
	ExpiresUnnamedSingly:   true,
	RestoreCountsExpired:   true,
	OptionalChecksum:       true,
	SortsDecimals:          true,
	SortsWithinSlot:        true,
	SortDenied:             " option of SORT denied in Cluster mode when keys formed by the pattern may be in different slots.",
}
