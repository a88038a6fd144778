package machine

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/headroom"
	"github.com/redraftdb/redraft/fsm/logitem"
)

// This file keeps writes to maxmemory while the leader evicts keys. Package headroom has the rules.

// mustWeigh reports whether the command is a long write that evictions may be unable to make room for.
func (ctx *Context) mustWeigh() bool {
	g := &ctx.Machine.entry.Growth
	return g.Share != 0 && ctx.Writing && g.MustWeigh(ctx.State, ctx.DB, ctx.Spec, ctx.Args)
}

// handleWeighed calls a handler, and dooms the open savepoint if the result is too large.
func (ctx *Context) handleWeighed(handler call.Handler) {
	g := &ctx.Machine.entry.Growth
	spare := g.Spare(ctx.State)
	before := headroom.Weigh(ctx.DB, ctx.Spec, ctx.Args)
	handler(&ctx.Context)
	after := headroom.Weigh(ctx.DB, ctx.Spec, ctx.Args)
	ctx.Machine.ExceedLimit(g.RefusalOfWeight(ctx.State, before, after.Total, spare))
}

// The leader evicts before it admits a write, but the short commands that it has admitted together may copy any amount:
//
//  1. The state counts the bytes that such commands store beyond the share (State.Overdraft).
//  2. Each item says which count the leader knew. If the count has grown too much since, the item is refused. So are the later items of
//     clients in its entry, which keeps pipelines in order.
//  3. Their nodes propose them again, and the leader admits them once it has chosen victims for the overdraft.
//
// An item is refused only because others have run, so the writes make progress.

// beginOverdraft must be called before an item of size bytes runs. It does step 2.
func (m *Machine) beginOverdraft(size int) {
	const expansion = 8 // what an ordinary write stores for each byte of its item
	e := &m.entry
	e.prepaid = expansion * int64(size)
	if size < headroom.LargeValue && e.Growth.IsOvertaken(m.state) { // a long item would be expensive to propose again
		e.refusals.any = true
		e.refusals.all = true
	}
}

// countGrowth must be called when a command has got room for bytes. It does step 1.
func (m *Machine) countGrowth(bytes int64) {
	e := &m.entry
	if !e.Growth.ReliesOnEvictions(m.state) || !m.MayOverdraw(e.Growth.ExceedsShare()) || e.Growth.Upload > 0 {
		return
	}
	prepaid := min(bytes, e.prepaid)
	e.prepaid -= prepaid
	m.CountOverdraft(bytes - prepaid)
}

// MayOverdraw reports whether copies count as overdraft. In a data group they always do: its share includes the node's free memory, which the
// other groups may be filling at the same time.
func (m *Machine) MayOverdraw(exceedsShare bool) bool { return exceedsShare || m.group != 0 }

// CountCall must be called when a script has got room for a command that stores its arguments. They may be copies of other values.
func (m *Machine) CountCall(spec *command.Spec, args [][]byte) {
	if m.entry.Growth.Share != 0 && !spec.Is(command.Amplifies) {
		m.countGrowth(int64(logitem.Size(args)))
	}
}

// CountOverdraft records that a command has stored bytes that its item does not contain; see MayOverdraw.
func (m *Machine) CountOverdraft(bytes int64) {
	e := &m.entry
	m.state.Overdraft += bytes
	e.overdraft += bytes
	e.Overdrawn = e.Overdrawn || e.overdraft >= e.Growth.AllowedOverdraft()
}

// Overdraft returns State.Overdraft after the last entry. It takes no lock.
func (m *Machine) Overdraft() int64 { return m.memory.overdraft.Load() }
