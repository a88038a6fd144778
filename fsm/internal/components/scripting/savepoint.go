package scripting

import (
	"errors"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/lua"
	"github.com/redraftdb/redraft/fsm/scripts"
)

// A savedStore restores the libraries and the script cache if a transaction that has changed them is rolled back.
//
// EVAL does not save them. Its script stays in the cache even if it is stopped, as in Redis.
type savedStore struct {
	machine   *machine.Machine
	cache     scripts.Cache
	libraries *scripts.Libraries
}

// changingStore must be called before a command changes the libraries, or loads or flushes scripts.
func changingStore(ctx *machine.Context) {
	s := &Of(ctx.Machine).saved
	joined := ctx.Machine.Join(s)
	if joined {
		current := storeOf(ctx.State)
		*s = savedStore{machine: ctx.Machine, cache: current.cache.Clone(), libraries: current.libraries}
	}
}

// Commit implements machine.Participant.
func (s *savedStore) Commit() { *s = savedStore{} }

// Rollback implements machine.Participant.
func (s *savedStore) Rollback() {
	current := storeOf(s.machine.State())
	current.cache = s.cache
	current.libraries = s.libraries
	s.Commit()
}

// noteIfOverLimit rolls back the transaction around a command if err says that its script or library exceeds a limit. err may be nil.
func noteIfOverLimit(ctx *machine.Context, err error) {
	if _, isOver := errors.AsType[lua.OverLimit](err); isOver {
		ctx.ExceedLimit("ERR " + err.Error())
	}
}

// overLimit returns text, the error for a call that a limit of redraft forbids. A script in an entry is stopped, and rolled back.
func (h *Host) overLimit(text string) string {
	if h.ctx.Writing && text != "" {
		h.ctx.Machine.ExceedLimit(text)
	}
	return text
}

// isDoomed reports whether the script must stop because one of its calls has exceeded a limit.
func (h *Host) isDoomed() bool { return h.ctx.Writing && h.ctx.Machine.ExceededLimit() != "" }

// noteLimit must be called when a script has ended inside a savepoint. If a limit has stopped the script, noteLimit makes sure that both
// the client and the machine know. It returns the final outcome.
func (h *Host) noteLimit(engine *lua.Engine, outcome lua.Outcome) lua.Outcome {
	m := h.ctx.Machine
	if outcome == lua.Abandoned && h.isDoomed() {
		h.ctx.Out.Error(m.ExceededLimit())
		h.ErrorRepeated(m.ExceededLimit())
		return lua.Replied
	}
	m.ExceedLimit(engine.LimitError())
	if h.askedNode && engine.Failed() { // a script may catch this error, because scripts use it to find out what a server supports
		m.ExceedLimit(call.ErrScriptForbidden)
	}
	return outcome
}

// endSavepoint ends the savepoint that the script has opened.
func (h *Host) endSavepoint() {
	exceeded := h.ctx.Machine.EndSavepoint()
	if exceeded != "" {
		h.ctx.Result.Changes = 0
	}
}
