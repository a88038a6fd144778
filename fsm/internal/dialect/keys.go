package dialect

import "math"

// Keys lists the differences in the commands on strings, bitmaps and keys of any type.
type Keys struct {
	// BitRangeCheckedFirst makes BITCOUNT and BITPOS reject an invalid range before they look at the key.
	BitRangeCheckedFirst bool
	// EmbstrWithKey is the maximum combined size in bytes of a key and its string for the encoding to be reported as embstr.
	EmbstrWithKey int
	// ScanExpiresOnlyMatches makes SCAN leave an expired key that does not match the pattern.
	ScanExpiresOnlyMatches bool
	// RandomKeyExpires makes RANDOMKEY delete the expired keys that it draws.
	RandomKeyExpires bool
	// ExpiresUnnamedSingly sends the deletions of SCAN and RANDOMKEY to replicas without MULTI, because the keys may be in any slots.
	ExpiresUnnamedSingly bool
	// PatternDepth is the greatest glob.Depth of a pattern of KEYS or a scan. A deeper pattern matches nothing.
	PatternDepth int
	// RestoreCountsExpired makes a RESTORE whose deadline has passed count toward expired_keys of INFO.
	RestoreCountsExpired bool
	// OptionalChecksum lets RESTORE accept a payload whose checksum is 0.
	OptionalChecksum bool
	// SortsDecimals makes SORT reject hexadecimal numbers and leading spaces, and accept numbers beyond the range of a double.
	SortsDecimals bool
	// SortsWithinSlot allows patterns of SORT that stay in the slot of its key, in cluster mode and in a sharded cluster.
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
