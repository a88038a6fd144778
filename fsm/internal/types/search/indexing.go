package search

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/headroom"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/state"
	"github.com/redraftdb/redraft/fsm/internal/types/search/catalog"
)

// roomWithoutLimit is the number of bytes by which the indexes may grow when the leader has set no memory limit on the operation: when keys
// and fields expire, and when an index is defined. A key that needs more is left for BuildIndexes to index.
const roomWithoutLimit = 4 << 20

// groupSearch is the command.Spec.Group of the FT commands.
const groupSearch = "search"

// limits returns the limits that apply at st's feature level, given that the indexes may grow by room bytes.
func limits(st *state.State, room int64) catalog.Limits {
	if st.Level < call.LevelProduction {
		return catalog.Limits{Room: headroom.UnlimitedRoom, Level: st.Level}
	}
	return catalog.Limits{Room: room, Level: st.Level}
}

// roomOfItem returns the number of bytes by which the running log item may grow the indexes. The result may be negative. The limit also
// applies to a slot move or a migration, whose commands must not be rejected: a key that does not fit in an index is still stored, and the
// index becomes incomplete.
func roomOfItem(ctx *machine.Context) int64 {
	entry := ctx.Machine.Entry()
	return entry.FirstGrowth.Room(ctx.State) - entry.Growth.Upload
}

// update indexes the keys that have changed, and returns the work done.
func update(st *state.State, room int64) int64 {
	return indexesOf(st).Update(st.Databases[0], limits(st, room))
}

// updateForCommand indexes the keys that the command has changed so far, and counts the work.
func updateForCommand(ctx *machine.Context) {
	const slack = 1 << 20 // bytes; a small error in the estimate of affordIndexing must not make an index incomplete
	Of(ctx.Machine).savepoint.changing()
	ctx.SpendUnchecked(update(ctx.State, roomOfItem(ctx)+slack))
}

// beforeCommand indexes the keys that were put off (see savepoint.go) if the command uses the indexes. Then it calls affordIndexing.
func (s *Search) beforeCommand(ctx *machine.Context) {
	if s.machine.InSavepoint() && ctx.Spec.Group == groupSearch && indexesOf(ctx.State).Outdated() {
		updateForCommand(ctx)
	}
	affordIndexing(ctx)
}

func (s *Search) finishCommand(ctx *machine.Context) {
	if indexesOf(ctx.State).Outdated() && !s.savepoint.putsOff(ctx) {
		updateForCommand(ctx)
	}
}

// advance indexes the keys that have changed, and then takes a step in building the incomplete indexes that skip does not name. It
// returns a Stall if that step reaches a key that needs more than room bytes, and nil otherwise.
func advance(ctx *machine.Context, room int64, skip ...string) *catalog.Stall {
	st := ctx.State
	if !HasIndexes(st) {
		return nil
	}
	updateForCommand(ctx)
	work, stall := indexesOf(st).Build(st.Databases[0], limits(st, room), skip...)
	ctx.SpendUnchecked(work)
	return stall
}

// BeginBuilding takes the first step of a build, so that an index over a few keys is complete before the next command.
func BeginBuilding(ctx *machine.Context) { advance(ctx, min(roomWithoutLimit, roomOfItem(ctx))) }

// affordIndexing stops a write if updating the indexes would probably exceed the limit on work or memory.
func affordIndexing(ctx *machine.Context) {
	if !HasIndexes(ctx.State) || !ctx.Spec.IsWrite() || ctx.Spec.Is(command.Internal) {
		return
	}
	if ctx.DBNumber == 0 {
		affordWork(&ctx.Context)
	}
	if writesDocuments(ctx.Spec) {
		affordMemory(&ctx.Context, ctx.Machine.Entry().Growth.Room(ctx.State))
	}
}
