package call

import "github.com/redraftdb/redraft/fsm/reply"

// IndexHooks are the command.Spec.Hooks of a command that finds its keys in an index: a search index, or the tags of values. Such a command
// covers all groups, even in cluster mode, and its handler checks the user's permissions. Each function may be nil.
type IndexHooks struct {
	SlotHooks
	// Merge writes the reply to a query from the partial results of all groups. It writes an error instead if merging needs more than
	// maxWork units of work, or more memory than ReserveFor(out) grants.
	Merge func(args, results [][]byte, out reply.Sink, maxWork int64)
	// NextRound returns the arguments with which all groups must run a query again, before their results can be merged. It returns nil
	// if the results are ready, and an error text if they are unusable. args are the arguments that produced the results.
	NextRound func(args, results [][]byte) (next [][]byte, problem string)
	Cursor    CursorOption
	// DeletesKeys reports whether the arguments ask to delete the keys of the index.
	DeletesKeys func(args [][]byte) bool
	// DropOnly returns the arguments that drop the index once its keys are deleted. It is set if DeletesKeys is.
	DropOnly func(args [][]byte) [][]byte
	// ForIndex returns the arguments with which the server runs the command. spreadTemporary says whether it names a temporary index of a
	// sharded cluster.
	ForIndex func(args [][]byte, spreadTemporary bool) [][]byte
}

// A CursorOption reports whether a query asks for its rows in pages of count rows. The machine still answers with all rows, and the server
// stores them for the cursor.
type CursorOption func(args [][]byte) (count int, maxIdleMS int64, ok bool)

// A ReservingSink is the sink of IndexHooks.Merge if the merge has to reserve its working memory.
type ReservingSink struct {
	reply.Sink
	Reserve func(bytes, allocated int64) bool // like Limiter.ReserveLocally
}

// ReserveFor returns the function with which a merge that writes to out reserves memory.
func ReserveFor(out reply.Sink) func(bytes, allocated int64) bool {
	if s, ok := out.(ReservingSink); ok {
		return s.Reserve
	}
	return func(int64, int64) bool { return true }
}
