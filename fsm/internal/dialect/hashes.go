package dialect

// Hashes has the differences in the commands on hashes.
type Hashes struct{}

var hashes70 = Hashes{}

var hashes86 = Hashes{}
