package dialect

// Collections has the differences in lists, sets and blocking commands.
type Collections struct {
	// Listpacks gives small lists and sets the encoding listpack. Values read it from their limits, such as value.SetLimits.
	Listpacks bool
	// SymmetricCounts refuses the least integer, which has no negation, as the count of LREM and the rank of LPOS.
	SymmetricCounts bool
	// TimeoutRange gives a timeout whose end does not fit into 64 bits an error of its own.
	TimeoutRange bool
	// RerunsBlocked lets a blocking pop that has waited look at all its keys again, not only at the one that is ready.
	RerunsBlocked bool
	// LeavesExpired does not delete a key that has expired when it becomes ready, unless a command waits for its deletion.
	LeavesExpired bool
}

var collections70 = Collections{}

var collections86 = Collections{Listpacks: true, SymmetricCounts: true, TimeoutRange: true, RerunsBlocked: true, LeavesExpired: true}
