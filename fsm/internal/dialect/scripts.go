package dialect

// Scripts has the differences in scripts and functions.
type Scripts struct{}

var scripts70 = Scripts{}

var scripts86 = Scripts{}
