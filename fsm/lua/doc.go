// Package lua runs scripts and functions in Redis' variant of Lua 5.1, on the interpreter github.com/yuin/gopher-lua.
//
//	script, err := lua.Compile([]byte("return redis.call('GET', KEYS[1])"), true)
//	engine := lua.NewEngine()
//	engine.Run(script, lua.Call{Keys: keys, Host: host, Limits: limits}, out)
//
// A Script is compiled source code. An Engine runs one script at a time and no run depends on an earlier one. A Host
// connects scripts to the server: it runs their commands.
//
// # Determinism
//
// All nodes run the same script with the same result. A run depends only on the source, the keys and arguments, the Host's replies,
// and the Limits. The interpreter has no clock and no random numbers other than those from the given seed, and scripts cannot see
// memory addresses. pairs() returns the keys of a table's array part first, and then the others in the order in which they were added.
// A script that exceeds its limits is stopped by all nodes at the same instruction.
//
// A function library is reset after each call. A function that would need it to keep its variables fails (stateless.go).
//
// # How limits work
//
// The main loop (execute.go) replaces gopher-lua's. Before an instruction runs, thread.count (thread.go) counts its cost, and raises an
// error if the instruction would exceed a limit or change a read-only table. Simple instructions, which count as one step and cannot
// fail, run in package vm. That package also gives access to unexported fields of the interpreter.
//
// Go functions that loop or allocate count that cost themselves, in steps (Engine.countSteps) and bytes (Engine.countMemory). A
// step is the time of an average instruction. cost.go defines the costs, and TestEverythingCounts measures them. When the counted
// memory reaches the limit, memory.go determines how much of it is still reachable.
//
// Nodes of different versions must count identically. So costs that were introduced by a feature level have their own methods:
// countStepsLevel1 and countStepsLevel2. What countSteps counts must never change.
//
// # Libraries
//
// The libraries of gopher-lua are not used: their results differ from Lua's, and they have no limits. Each library here is
// a file with a function
//
//	func openNAME(e *Engine) *lua.LTable
//
// which is listed in libraries (libraries.go) and returns the table that scripts see. Its functions have the type
//
//	func(e *Engine, L *lua.LState) int
//
// They find their arguments on L, push their results, and return the number of results. Rules for them:
//
//   - Check arguments with checkString, optInt and the others in argument.go. Raise errors with Engine.fail, which adds the
//     position in the script, or badArgument.
//   - Before allocating n bytes call e.countMemory(L, n), and before n cheap steps e.countStepsLevel1(L, n). These do not return
//     if a limit is exceeded. Add test cases for the new costs to priceCases (prices_test.go).
//   - Create tables with e.newTable. Change a script's tables with e.set only, since they may be read-only. Call functions of
//     the script with e.call.
//   - Read tables with vm.Get, vm.Field and vm.All. The methods of lua.LTable cannot see the hash part of small tables.
//     Store a value under a numeric key with rawSet, which follows the rules of the feature level.
//     Call e.journal.BeforeChange before changing a table without e.set: the table may belong to a function library.
//   - Convert between numbers and text with formatNumber and parseNumber. The conversions of gopher-lua differ from Lua's.
//   - A value that is not one of Lua's, such as cjson.null, is an *lua.LUserData made by e.opaque.
//
// An Engine has one copy of the redis and cjson libraries for each Edition (edition.go).
//
// All tables of a library are read-only after its open function has returned. A library keeps no other state between runs.
package lua
