package fsm

import (
	"math/bits"

	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/lua"
	"github.com/redraftdb/redraft/fsm/value"
)

// Work is an estimate of the time that a command takes, in units. A unit is about 20 ns. That is the time of one instruction of a
// script (lua.StepsPerSecond), and enough to copy or compare 64 bytes. The work of one command is limited, because all nodes
// apply the command, and apply it again after a restart.
//
// A command must reach the limit at the same point on every node. So work is calculated from numbers of elements and bytes, never
// from time. What differs between nodes does not count: copies for a snapshot, caches, the layout of memory.
//
// A handler calls spend before it changes or answers anything. So a command that exceeds the limit has no effect.
const (
	bytesPerUnit  = 64 // bytes that are copied or compared in a unit
	digitsPerUnit = 8  // digits of a long number that are parsed in a unit

	// The work, in units, of
	workCommand = 10 // any command
	workWord    = 8  // each of its arguments, because a key or a member is looked up
	workVisit   = 4  // visiting an element in order, and answering with it
	workFind    = 10 // looking up an element
	workKey     = 10 // visiting a key
	workCopy    = 15 // copying an element together with all others
	workStore   = 40 // adding an element to a value, or removing one
)

// unboundedWork stands for no limit.
const unboundedWork = 1 << 62

// A meter limits the work of one command, or of several that share it.
type meter struct {
	budget   int64 // units left
	stopping bool  // spend has stopped the handler, and the stack is unwinding
	nonLocal bool  // requireSlot has stopped the handler instead
	retries  bool  // a command that exceeds the budget is not answered with an error: the caller runs it again with a larger one
	again    bool  // the last command exceeded the budget and must be run again
}

// spend counts n units of work that the command is about to do. If that is more than is left, spend does not return, and the
// command answers errTooMuchWork.
func (m *meter) spend(n int64) {
	m.afford(n)
	m.budget -= n
}

// afford checks whether n units are left, like spend, but does not count them. The caller counts them as it does the work.
func (m *meter) afford(n int64) {
	if n > m.budget {
		m.stop()
	}
}

// overspend counts n units of work without stopping the command. It is for work that is already done, and for a command that has
// begun to write its answer. The commands that follow have less left.
func (m *meter) overspend(n int64) { m.budget -= n }

// spendBytes is spend for n bytes that are copied or compared.
func (m *meter) spendBytes(n int) { m.spend(int64(n / bytesPerUnit)) }

// workFinding returns the work of finding an element of size bytes in a value. The bytes are hashed, and compared with those of
// the element that is found.
func (ctx *commandContext) workFinding(size int) int64 {
	if size < bytesPerUnit || !ctx.countsAll() {
		return workFind
	}
	return workFind + int64(size/bytesPerUnit)
}

// longElement is the size in bytes from which on long counts an element.
const longElement = 1 << 10

// long counts the work of answering with an element if the element is long, and returns the element. For short elements the
// average size is enough, which spendElements counts. But one element may have most of the bytes, and a transaction may ask for
// it many times.
func (ctx *commandContext) long(b []byte) []byte {
	if len(b) >= longElement && ctx.countsAll() {
		ctx.overspend(int64(len(b) / bytesPerUnit))
	}
	return b
}

// spendLookups counts the work of looking up the command's arguments in a packed value, such as a listpack, where each lookup
// reads all bytes. In a large value a lookup costs no more than workWord, which is counted for every argument anyway.
func (ctx *commandContext) spendLookups(packed []byte) {
	ctx.spend(int64(len(packed)/bytesPerUnit) * int64(max(1, len(ctx.args)-2)))
}

// visit counts the work of visiting an element, and returns its size in bytes.
func (m *meter) visit(v value.Value) (size int) {
	size = v.Len()
	m.spend(workVisit + int64(size/bytesPerUnit))
	return size
}

// spendAwaited counts the work of looking at each key that blocking commands wait for, when databases are emptied or swapped.
func (ctx *commandContext) spendAwaited() {
	if ctx.countsAll() {
		ctx.spend(2 * workFind * int64(ctx.state.blocked.Waits()))
	}
}

// dropUnfinished frees a value that a command was building when spend stopped the command. It must be deferred.
func (ctx *commandContext) dropUnfinished(l value.Large) {
	if ctx.stopping && l != nil {
		ctx.db.FreeLater(l)
	}
}

// spendCopy counts the work of copying the value at ref.
func (ctx *commandContext) spendCopy(ref keyspace.Ref) {
	ctx.spendGrowth(0, int(ctx.db.Size(ref)))
	ctx.spend(int64(ctx.db.LargeLen(ref)) * workCopy)
}

// spendSorting counts the work of sorting n elements that have size bytes together: each is compared about log n times.
func (m *meter) spendSorting(n, size int) {
	m.spend(int64(n+size/bytesPerUnit) * int64(bits.Len(uint(n))))
}

// spendElements counts the work on n elements of the value at ref, which has size elements: each units for every element, and the
// bytes of an average element.
func (ctx *commandContext) spendElements(ref keyspace.Ref, n, size int, each int64) {
	if n > 0 {
		ctx.spend(int64(n) * (each + ctx.db.Size(ref)/int64(max(size, 1))/bytesPerUnit))
	}
}

// stop stops the handler by a panic, from which handle recovers.
func (m *meter) stop() {
	m.stopping = true
	panic("fsm: a command is over the limit of work, and the panic that stops it was not recovered")
}

// handle runs a handler. size is the size of the command's arguments in bytes. It returns false if spend has stopped the handler.
// Then the command was answered with an error, or again is set and it must be run again.
func (ctx *commandContext) handle(do handler, size int) (ended bool) {
	defer ctx.recoverStopped()
	ctx.spend(workCommand + workWord*int64(len(ctx.args)) + int64(size/bytesPerUnit))
	do(ctx)
	return true
}

// handleUnlimited is handleAndReplicate without a limit. The work counts for the entry nevertheless.
func (ctx *commandContext) handleUnlimited(do handler, size int) (ended bool) {
	budget := ctx.budget
	ctx.budget = unboundedWork
	ended = ctx.handleAndReplicate(do, size)
	ctx.budget = budget - (unboundedWork - ctx.budget)
	return ended
}

// runCheck runs a checker. If that exceeds the limit of work, the command is refused.
func (ctx *commandContext) runCheck(check checker) (problem string) {
	defer func() {
		if ctx.stopping {
			ctx.stopping = false
			_ = recover()
			problem = errTooMuchWork
		}
	}()
	return check(ctx)
}

// recoverStopped recovers from the panic of stop, but from no other. It must be deferred.
func (ctx *commandContext) recoverStopped() {
	if ctx.stopping {
		ctx.stopping = false
		_ = recover()
		if ctx.nonLocal {
			ctx.nonLocal = false
			ctx.out.Error(errNonLocal)
		} else if ctx.again = ctx.retries; !ctx.again {
			ctx.out.Error(errTooMuchWork)
		}
	}
}

// itemWork returns the limit for an item of an entry.
func (st *state) itemWork() int64 {
	if st.level < levelBoundedWork {
		return unboundedWork
	}
	return st.readWork()
}

// entryWork returns the limit for an entry. The items that remain when the limit is reached must wait for another entry.
func (st *state) entryWork() int64 {
	if st.level < levelAllWork {
		return st.itemWork()
	}
	return st.itemWork() / 10
}

// bounded reports whether the command's work is limited. At feature level 0 the work of entries is not, because nodes of an
// earlier version must get the same result. Reads and checks concern only this node, so they always have a limit.
func (ctx *commandContext) bounded() bool { return !ctx.writing || ctx.state.level >= levelBoundedWork }

// countsAll reports whether the command counts all of its work: also that which counts only from levelAllWork on.
func (ctx *commandContext) countsAll() bool { return !ctx.writing || ctx.state.level >= levelAllWork }

// readWork returns the limit for a command that Read runs. No other node runs it, so the feature level does not matter. Scripts
// and other commands have different parameters. The limit is the larger one.
func (st *state) readWork() int64 { return max(st.parameters.commandWork, st.parameters.luaSteps) }

// callWork returns the limit for a command that a script calls: the instructions that the script has left.
func (h *scripting) callWork(out lua.CommandReply) int64 {
	if h.ctx.state.level >= levelBoundedWork {
		return min(h.ctx.budget, out.Left())
	}
	return h.ctx.budget
}
