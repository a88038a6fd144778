package geo

// Place is the former name of a type.
//
// Deprecated: Use [Point].
type Place = Point

// BitsOf returns the number that a score stands for.
//
// Deprecated: Use [BitsOfScore].
func BitsOf(score float64) uint64 { return BitsOfScore(score) }
