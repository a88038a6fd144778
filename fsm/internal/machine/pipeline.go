package machine

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
)

// The commands of a client's pipeline are consecutive items, and some of them say how many follow (logitem.Header.Following). A read
// between two writes "travels" with them: it becomes an item in the log too (logitem.Header.Travels).
//
// The replies stay in memory until all items are applied, and maxmemory was checked only before the first item. So the items share two work
// budgets. When either is used up, the rest of the pipeline is refused (SlotRefuser). The client's node sends the replies so far, runs
// a refused read itself, and proposes the rest again. If only the read were refused, it would see writes that the client sent after it.

const (
	// travelWork limits the work of a pipeline's reads, which every node executes. It allows about 1,200 GETs of short strings, or 2 MiB of
	// replies.
	travelWork = 1 << 15
	// pipelineWork limits the work of all items of a pipeline. Once it is reached, no further item starts. It allows about 7,000 SETs of
	// short strings, or 16 MiB.
	pipelineWork = 1 << 18
)

// pipeline is the state of the pipeline whose items are being applied. It is zero between entries.
type pipeline struct {
	left     int   // items that follow the current one, as far as that is known
	work     int64 // of its items so far
	readWork int64 // of the reads among them
	stopped  bool  // a read has exceeded travelWork, or group 0 has refused an item (see refusesItem)
}

// next is called before each item of an entry. It reports whether the item must be refused.
func (p *pipeline) next() (refused bool) {
	if p.left == 0 {
		*p = pipeline{}
		return false
	}
	p.left--
	return p.stopped || p.work >= pipelineWork
}

// MayTravel reports whether a command may be an item with logitem.Header.Travels.
func MayTravel(spec *command.Spec) bool {
	return spec.IsRead() && len(spec.Keys) > 0 && spec.Script == 0 && spec.Check == nil && !spec.Is(command.MayReplicate)
}

// runTravelling is like Run, but for a read that travels in the log with its pipeline's writes. It limits the read to what is left of
// travelWork.
func (ctx *Context) runTravelling(handler call.Handler, size int) (completed bool) {
	m := ctx.Machine
	p := &m.entry.pipeline
	fullBudget := ctx.Budget
	allowed := min(fullBudget, travelWork-p.readWork)
	ctx.Budget = allowed
	ctx.Retries = true
	ctx.Result.Hits = 0
	ctx.Result.Misses = 0
	completed = ctx.Run(handler, size)

	spent := allowed - ctx.Budget
	p.readWork += spent
	p.stopped = ctx.Again
	ctx.Budget = fullBudget - spent
	ctx.Retries = false
	ctx.Again = false
	if p.stopped {
		RefuseSlot(ctx.Out)
	} else if IsReportedHere(ctx.Out) {
		m.counters.addLookups(ctx)
	}
	return completed
}
