package fsm

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/reply"
)

// A read between two writes of a pipeline travels with them: it is an item of the same proposal (logitem.Header.Travels). Every node
// executes it, and its reply stays in memory until the entry is done. So the reads of one proposal share the budget travelWork.
//
// A read that needs more than is left is refused (SlotRefuser), and so is the rest of its proposal. The client's node then runs the read
// itself, and proposes the rest again. If the rest ran at once, the read would see writes that the client has sent after it.

// travelWork is in units of work. It allows about 1,200 reads of short strings, or 2 MiB of replies.
const travelWork = 1 << 15

// travel is the state of the proposal whose items are being applied. It is zero between entries.
type travel struct {
	left    int   // items of the proposal that follow the present one; 0 until it has had a read
	spent   int64 // work of its reads
	refuses bool  // one of them was over the budget
}

// next is called before each item of an entry. It reports whether the item must be refused.
func (t *travel) next() (refused bool) {
	if t.left == 0 {
		*t = travel{}
		return false
	}
	t.left--
	return t.refuses
}

// MayTravel reports whether a command may be an item with logitem.Header.Travels.
func MayTravel(spec *command.Spec) bool {
	return spec.IsRead() && len(spec.Keys) > 0 && spec.Script == 0 && spec.Check == nil && !spec.Is(command.MayReplicate)
}

// handleTravelling is handle for a read that travels.
func (ctx *commandContext) handleTravelling(h logitem.Header, size int) (ended bool) {
	m, t := ctx.machine, &ctx.machine.travel
	whole, allowed := ctx.Budget, min(ctx.Budget, travelWork-t.spent)
	ctx.Budget, ctx.retries, ctx.Result.Hits, ctx.Result.Misses = allowed, true, 0, 0
	ended = ctx.handleAndReplicate(m.state.handlerOf(ctx.Spec), size)
	spent := allowed - ctx.Budget
	*t = travel{left: h.Following, spent: t.spent + spent, refuses: ctx.again}
	ctx.Budget, ctx.retries, ctx.again = whole-spent, false, false
	if t.refuses {
		refuseSlot(ctx.Out)
	} else if ctx.Out != reply.Discard {
		m.hits.Add(ctx.Result.Hits)
		m.misses.Add(ctx.Result.Misses)
	}
	return ended
}
