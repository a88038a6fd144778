package dialect

// SortedSets has the differences in the commands on sorted sets and geographic points.
type SortedSets struct{}

var sortedSets70 = SortedSets{}

var sortedSets86 = SortedSets{}
