package lua

import (
	"fmt"
	"math"

	lua "github.com/yuin/gopher-lua"

	"github.com/redraftdb/redraft/fsm/lua/internal/vm"
	"github.com/redraftdb/redraft/fsm/reply"
)

// What a call leaves in the variables of its library is undone (functions.go). That does no harm to scratch variables and caches, but a
// counter would never get beyond 1. So with Limits.Stateless, a call that returns with changed variables is checked, and fails if later
// calls would have depended on the change:
//
//  1. Another registered function uses what has changed, but has no code that could change it (variables.go).
//  2. The call has replaced a number after using it (variable.accumulates).
//  3. The call behaves differently when it runs again with the variables that it has left: it calls other commands, returns something
//     else, or changes the variables further. The second run executes no commands, but gets the replies of the first (recording.go). It
//     is not needed if the call has only assigned variables before reading them.
//
// Each check depends only on the library and on this call, so all nodes come to the same result.

// A change is a difference between what a library has created and what a call has left.
type change struct {
	variable *variable // nil if a table has changed
	table    *lua.LTable
	key      lua.LValue // lua.LNil for the table's metatable
	value    lua.LValue // the new value
}

// callStateless is like Engine.execute for a function of a library whose variables may change.
func (e *Engine) callStateless(inst *instance, name string, c *Call, keys, args *lua.LTable, out reply.Sink) Outcome {
	e.variables = inst.variables
	e.recording.begin(e.limits.Memory / 4)
	failed := e.invokeWatched(inst.callbacks[name], keys, args)
	if failed == nil {
		e.checkSetup(inst.callbacks[name])
		failed = e.checkChanges(inst, name, c)
	}
	return e.answer(failed, name, out)
}

// invokeWatched is like Engine.invoke, but records how the function uses the variables.
func (e *Engine) invokeWatched(fn *lua.LFunction, args ...lua.LValue) *lua.ApiError {
	e.variables.watch()
	defer e.variables.unwatch()
	return e.invoke(fn, args...)
}

// checkChanges makes the checks for a call that has returned, and stops the run if one of them fails. It leaves the call's result on the
// stack. The error is that of a second run which has exceeded a limit.
func (e *Engine) checkChanges(inst *instance, name string, c *Call) *lua.ApiError {
	changes := e.changes()
	suspect := "" // the name of a variable that the call may have read before changing it
	for _, ch := range changes {
		variable, reader := e.describe(ch)
		switch {
		case reader != "":
			e.reject(fmt.Sprintf(errSharesVariable, variable, reader))
			return nil
		case ch.variable != nil && ch.variable.accumulates():
			e.reject(fmt.Sprintf(errKeepsVariable, variable))
			return nil
		case suspect == "" && (ch.variable == nil || ch.variable.use.readFirst):
			suspect = variable
		}
	}
	switch {
	case e.halted != running, suspect == "" && inst.reusable:
		return nil
	case !e.recording.isComplete():
		e.reject(errUnchecked)
		return nil
	}
	return e.runAgain(inst.callbacks[name], c, changes, suspect)
}

// runAgain makes the third check. suspect is the variable that an error names; it is empty if the library keeps an iterator.
func (e *Engine) runAgain(fn *lua.LFunction, c *Call, changes []change, suspect string) *lua.ApiError {
	problem := errKeepsIterator
	if suspect != "" {
		problem = fmt.Sprintf(errKeepsVariable, suspect)
	}
	prints := fingerprinter{engine: e}
	first := prints.of(e.main.Get(1), changes)
	if e.halted != running {
		return nil
	}

	e.main.SetTop(0)
	settings := e.json // a function may set them only once, and remember that in a variable
	e.resetSettings()
	e.json = settings
	e.random.begin(c.Seed)
	e.recording.replay(problem)
	keys := e.arrayOf(new(vm.Reusable), c.Keys) // a variable may still hold the tables of the first run
	args := e.arrayOf(new(vm.Reusable), c.Args)
	failed := e.invoke(fn, keys, args)
	switch {
	case e.halted == stateful:
	case e.halted != running:
		return failed
	case failed != nil, !e.recording.isFinished(), prints.of(e.main.Get(1), e.changes()) != first:
		e.reject(problem)
	}
	return nil
}

// reject stops the run because the function keeps state, unless it has been stopped already.
func (e *Engine) reject(problem string) {
	if e.halted == running {
		e.halted = stateful
		e.checkpoint = math.MaxInt64
		e.rejection = problem
	}
}

// describe returns the name of the variable that a change belongs to, and that of a function which can only read it, or "".
func (e *Engine) describe(c change) (variable, reader string) {
	if c.variable != nil {
		return c.variable.name, c.variable.reader
	}
	return e.variables.tableNames[c.table], e.variables.readerOf(c.table, c.key)
}

// changes returns the changes that the current call has made so far. They are incomplete if counting their steps has stopped the run.
func (e *Engine) changes() (changes []change) {
	for _, v := range e.variables.assigned {
		if value := v.upvalue.Value(); !isSame(value, v.initial) {
			changes = append(changes, change{variable: v, value: value})
		}
	}
	for table, before := range e.journal.Tables() {
		if table.Metatable != before.Metatable {
			changes = append(changes, change{table: table, key: lua.LNil, value: table.Metatable})
		}
		for key, value := range vm.All(table) {
			if !e.countQuietly(1 + (lengthOf(key)+lengthOf(value))/bytesPerStep) {
				return changes
			}
			if !isSame(value, vm.Get(before, key)) {
				changes = append(changes, change{table: table, key: key, value: value})
			}
		}
		for key := range vm.All(before) {
			if !e.countQuietly(1 + lengthOf(key)/bytesPerStep) {
				return changes
			}
			if vm.IsNil(vm.Get(table, key)) {
				changes = append(changes, change{table: table, key: key, value: lua.LNil})
			}
		}
	}
	return changes
}

// countQuietly counts steps while no function is running that could raise an error. It reports whether the run may continue.
func (e *Engine) countQuietly(steps int) bool {
	e.steps -= int64(steps)
	if e.steps < e.checkpoint && !e.mayContinue() {
		e.checkpoint = math.MaxInt64
	}
	return e.halted == running
}

// isSame is like rawequal, except that NaN equals itself.
func isSame(a, b lua.LValue) bool { return a == b || (isNaN(a) && isNaN(b)) }

func isNaN(v lua.LValue) bool {
	n, _ := v.(lua.LNumber)
	return math.IsNaN(float64(n))
}

// lengthOf returns the length of a string, and 0 for any other value.
func lengthOf(v lua.LValue) int {
	s, _ := v.(lua.LString)
	return len(s)
}
