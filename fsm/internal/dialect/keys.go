package dialect

// Keys has the differences in the commands on strings, bitmaps and keys of any type.
type Keys struct{}

var keys70 = Keys{}

var keys86 = Keys{}
