package dialect

import "github.com/redraftdb/redraft/fsm/value/number"

// SortedSets lists the differences in the commands on sorted sets and geographic points.
type SortedSets struct {
	// ShortScores formats scores and coordinates with Dialect.AppendDouble, in replies and in listpacks.
	// ZSCAN shows 17 digits for a skiplist in both versions.
	ShortScores bool
	// AppendDigested appends the text of a score that DEBUG DIGEST hashes.
	AppendDigested func(dst []byte, score float64) []byte
	// DecimalBounds rejects a bound of a score range if it is hexadecimal or begins with a space.
	DecimalBounds bool
	// ConvertsAhead converts to a skiplist if ZADD names more members than a listpack may have, however many of them are new.
	ConvertsAhead bool
	// ScaledDistances rounds a distance after multiplying it by 10000, which can change the last of its four decimal places.
	ScaledDistances bool
	// RankSyntaxError makes ZRANK with an unknown option return a syntax error, rather than the error for the wrong number of
	// arguments.
	RankSyntaxError bool
}

var sortedSets70 = SortedSets{AppendDigested: number.AppendFloat}

var sortedSets86 = SortedSets{
	ShortScores: true, AppendDigested: number.AppendCompact, DecimalBounds: true, ConvertsAhead: true, ScaledDistances: true,
	RankSyntaxError: true,
}
