// Package vm is the part of the interpreter that depends on unexported details of gopher-lua. It knows nothing about Redis or
// feature levels.
//
//   - layout.go gives access to the registers, calls and tables of gopher-lua, and lets the caller run its own main loop.
//   - simple.go executes the instructions that count one step and cannot fail, several times faster than gopher-lua does.
//   - table.go reads and writes tables, and stores small ones without maps.
//   - array.go decides which integer keys of a sparse table are in its array.
//   - journal.go undoes changes to tables and upvalues that outlive a run.
package vm
