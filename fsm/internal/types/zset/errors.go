package zset

// Errors of commands on sorted sets.
const (
	errScoreNaN   = "ERR resulting score is not a number (NaN)"
	errBothNXXX   = "ERR XX and NX options at the same time are not compatible"
	errGTLTNX     = "ERR GT, LT, and/or NX options at the same time are not compatible"
	errIncrPairs  = "ERR INCR option supports a single increment-element pair"
	errScoreRange = "ERR min or max is not a float"
	errLexRange   = "ERR min or max not valid string range item"
	errRankLimit  = "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX"
	errLexScores  = "ERR syntax error, WITHSCORES not supported in combination with BYLEX"
	errWeight     = "ERR weight value is not a float"
)

// Errors of geo commands.
const (
	errUnit       = "ERR unsupported unit provided. please use M, KM, FT, MI"
	errRadius     = "ERR need numeric radius"
	errRadiusSign = "ERR radius cannot be negative"
	errWidth      = "ERR need numeric width"
	errHeight     = "ERR need numeric height"
	errBoxSign    = "ERR height or width cannot be negative"
	errGeoMember  = "ERR could not decode requested zset member"
	errGeoCount   = "ERR COUNT must be > 0"
	errGeoAny     = "ERR the ANY argument requires COUNT argument"

	errVertexCount = "ERR invalid number of vertices"
	errFewVertices = "ERR GEOSEARCH BYPOLYGON must have at least 3 vertices"
)

// errInputKeys is the error for ZUNION, ZINTER, ZDIFF or a related command without input keys.
func errInputKeys(name string) string {
	return "ERR at least 1 input key is needed for '" + name + "' command"
}
