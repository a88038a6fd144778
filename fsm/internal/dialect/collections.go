package dialect

// Collections lists the differences in lists, sets and blocking commands.
type Collections struct {
	// Listpacks gives small lists and sets the encoding listpack. Lists and sets get this switch through their limits, such as
	// value.SetLimits.
	Listpacks bool
	// SymmetricCounts rejects the smallest integer, which cannot be negated, as the count of LREM and the rank of LPOS.
	SymmetricCounts bool
	// TimeoutRange returns a separate error for a timeout whose deadline does not fit into 64 bits.
	TimeoutRange bool
	// RerunsBlocked lets a blocking pop that has waited look at all its keys again, not only at the one that is ready.
	RerunsBlocked bool
	// LeavesExpired leaves an expired key in place when it is marked as ready for blocked commands, unless its deletion would end a wait.
	LeavesExpired bool
}

var collections70 = Collections{}

var collections86 = Collections{Listpacks: true, SymmetricCounts: true, TimeoutRange: true, RerunsBlocked: true, LeavesExpired: true}
