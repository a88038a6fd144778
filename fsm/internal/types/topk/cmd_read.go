package topk

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/datatype"
	"github.com/redraftdb/redraft/fsm/value/number"
)

// lookup returns the sketch at the command's key. If there is none, it replies with an error.
func lookup(ctx *call.Context) (s *sketch, ok bool) {
	s, found, ok := datatype.Read[*sketch](ctx, ctx.Args[1])
	if ok && !found {
		ctx.Out.Error(errNotFound)
	}
	return s, ok && found
}

// workOfHash returns the work of hashing an item once.
func workOfHash(item []byte) int64 { return 1 + int64(len(item)/(call.BytesPerUnit/2)) }

// workOfBuckets returns the work of visiting an item's bucket in each row.
func workOfBuckets(s *sketch, item []byte) int64 {
	const workBucket = 2
	return int64(s.depth) * (workBucket + workOfHash(item))
}

// workOfSearch returns the most work that finding an item in the heap can take. heapBytes is at least the total length of the top items.
// The item may have to be compared with all of them, because a client can choose items that have equal fingerprints.
func workOfSearch(s *sketch, item []byte, heapBytes int64) int64 {
	const slotsPerUnit = 8
	compared := min(int64(s.k)*int64(len(item)), heapBytes)
	return workOfHash(item) + int64(s.k/slotsPerUnit) + compared/call.BytesPerUnit
}

func queryCommand(ctx *call.Context) {
	s, ok := lookup(ctx)
	if !ok {
		return
	}
	items := ctx.Args[2:]
	for _, item := range items {
		ctx.Spend(workOfSearch(s, item, s.top.itemBytes))
	}
	ctx.Out.Array(len(items))
	for _, item := range items {
		ctx.Out.Bool(s.isTop(item))
	}
}

func countCommand(ctx *call.Context) {
	s, ok := lookup(ctx)
	if !ok {
		return
	}
	items := ctx.Args[2:]
	for _, item := range items {
		ctx.Spend(workOfBuckets(s, item) + workOfSearch(s, item, s.top.itemBytes))
	}
	ctx.Out.Array(len(items))
	for _, item := range items {
		ctx.Out.Int(int64(s.count(item)))
	}
}

func listCommand(ctx *call.Context) {
	withCount := len(ctx.Args) == 3
	switch {
	case len(ctx.Args) > 3:
		ctx.Out.Error(call.ErrArity(ctx.Name()))
		return
	case withCount && !abbreviates(ctx.Args[2], "WITHCOUNT"):
		ctx.Out.Error(errWithCount)
		return
	}
	s, ok := lookup(ctx)
	if !ok {
		return
	}
	ctx.SpendSorting(s.Len(), 0)
	ctx.Spend(call.WorkVisit*int64(s.k) + s.top.itemBytes/call.BytesPerUnit)
	ctx.KeepReply(int64(s.slotsSize()) + s.top.itemBytes)
	slots := s.top.sorted()
	if withCount {
		ctx.Out.Array(2 * len(slots))
	} else {
		ctx.Out.Array(len(slots))
	}
	for _, sl := range slots {
		ctx.Out.Text(sl.item)
		if withCount {
			ctx.Out.Int(int64(sl.count))
		}
	}
}

// abbreviates reports whether arg is a prefix of a keyword, ignoring case. Redis accepts any such prefix.
func abbreviates(arg []byte, word string) bool {
	return len(arg) <= len(word) && command.IsWord(arg, word[:len(arg)])
}

func infoCommand(ctx *call.Context) {
	s, ok := lookup(ctx)
	if !ok {
		return
	}
	ctx.Out.Map(4)
	ctx.Out.Status("k")
	ctx.Out.Int(int64(s.k))
	ctx.Out.Status("width")
	ctx.Out.Int(int64(s.width))
	ctx.Out.Status("depth")
	ctx.Out.Int(int64(s.depth))
	ctx.Out.Status("decay")
	ctx.Out.Decimal(number.AppendShortest(ctx.Digits[:0], float64(s.decay)))
}
