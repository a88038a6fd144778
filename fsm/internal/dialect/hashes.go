package dialect

// Hashes lists the differences in the commands on hashes. Redis 7.0 has no field deadlines, so its dialect follows Redis 7.4 and
// 8.0 wherever those are concerned.
type Hashes struct {
	// AnyOrderErrors gives HEXPIRE, HGETEX and HSETEX the errors of a server that takes their options in any order.
	AnyOrderErrors bool
	// ConvertsAhead changes the encoding based on what a command asks for, regardless of what it actually changes: to a hashtable
	// for more fields than a listpack may have, and to listpackex for any deadline.
	ConvertsAhead bool
	// SortsByDeadline moves a field of a listpack when its deadline changes: fields are sorted by deadline, and fields without one come last.
	SortsByDeadline bool
	// LazyExpiry lets a command delete the expired fields whose values it asks for. HDEL deletes and counts expired fields, too.
	LazyExpiry bool
	// CountsInKeyspace adds the number of hashes with field deadlines to each line of INFO keyspace.
	CountsInKeyspace bool
	// ErrNoValues is the error for NOVALUES in any scan other than HSCAN.
	ErrNoValues string
}

var hashes70 = Hashes{ErrNoValues: "ERR syntax error"}

var hashes86 = Hashes{
	AnyOrderErrors: true, ConvertsAhead: true, SortsByDeadline: true, LazyExpiry: true, CountsInKeyspace: true,
	ErrNoValues: "ERR NOVALUES option can only be used in HSCAN",
}
