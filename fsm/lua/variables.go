package lua

import (
	lua "github.com/yuin/gopher-lua"

	"github.com/redraftdb/redraft/fsm/lua/internal/vm"
)

// variables describes what the functions of a library share: its local variables, which are upvalues, and the tables that they lead to.
// It depends only on the library, except for the fields of a variable that describe the current call.
type variables struct {
	mayChange bool // a call may change one of them

	assigned   []*variable // those that some function may assign
	byUpvalue  map[*lua.Upvalue]*variable
	tableNames map[*lua.LTable]string // for each table, the variable that leads to it

	tableReaders map[*lua.LTable][]*reader // the readers that have the table in a variable, and cannot change any table
	mentions     map[lua.LValue]bool       // the string constants of all functions
}

// A variable is a local variable of a library that a function may assign.
type variable struct {
	name    string
	upvalue *lua.Upvalue
	initial lua.LValue // its value after the library has run
	reader  string     // a registered function that uses the variable but cannot assign it, or ""

	use variableUse
}

// variableUse says what the current call has done with a variable.
type variableUse struct {
	readFirst   bool // it has read the variable before assigning it
	compared    bool // that read was for == or ~=
	assignments int
}

// A reader is a registered function that cannot change the tables of its library.
type reader struct {
	name     string
	mentions map[lua.LValue]bool // the string constants in its code
}

// maxReaderWork limits the search for readers, in visited values. Many functions can each lead to many others.
const maxReaderWork = 1 << 18

// A variableFinder builds the variables of a library.
type variableFinder struct {
	variables
	effectScanner
	shared vm.Shared
	work   int // values visited
}

// findVariables describes the variables of a library that has just run, and returns the steps that this took.
func findVariables(registered []registration, shared vm.Shared) (_ *variables, steps int64) {
	f := variableFinder{shared: shared, variables: variables{byUpvalue: map[*lua.Upvalue]*variable{},
		tableNames: map[*lua.LTable]string{}, tableReaders: map[*lua.LTable][]*reader{}, mentions: map[lua.LValue]bool{}}}
	var roots []lua.LValue
	for _, r := range registered {
		roots = append(roots, r.callback)
	}
	closures, tables := f.reach(roots, true)
	for _, fn := range closures {
		f.addVariablesOf(fn, len(tables) > 0)
	}
	if f.mayChange {
		inTables, _ := f.reach(tables, true)
		limit := f.work + maxReaderWork
		for _, r := range registered {
			if f.work < limit {
				f.addReader(r, inTables)
			}
		}
	}
	return new(f.variables), int64(f.work + f.instructions)
}

// reach returns the Lua functions and the shared tables that the roots lead to through upvalues and, if wanted, through tables.
func (f *variableFinder) reach(roots []lua.LValue, throughTables bool) (closures []*lua.LFunction, tables []lua.LValue) {
	var queue []lua.LValue
	seen := map[lua.LValue]bool{}
	add := func(v lua.LValue, name string) {
		f.work++
		table, isTable := v.(*lua.LTable)
		fn, isFunction := v.(*lua.LFunction)
		wanted := (isTable && f.shared.HasTable(table)) || (isFunction && !fn.IsG)
		if !wanted || seen[v] {
			return
		}
		seen[v] = true
		queue = append(queue, v)
		if isTable && f.tableNames[table] == "" {
			f.tableNames[table] = name
		}
	}
	for _, root := range roots {
		add(root, "")
	}
	for i := 0; i < len(queue); i++ {
		switch v := queue[i].(type) {
		case *lua.LFunction:
			closures = append(closures, v)
			for n, u := range v.Upvalues {
				if f.shared.HasUpvalue(u) {
					add(u.Value(), v.Proto.DbgUpvalues[n])
				}
			}
		case *lua.LTable:
			tables = append(tables, v)
			if !throughTables {
				continue
			}
			name := f.tableNames[v]
			add(v.Metatable, name)
			for key, value := range vm.All(v) {
				add(key, name)
				add(value, name)
			}
		}
	}
	return closures, tables
}

// addVariablesOf adds the variables that a function may assign. hasTables says whether the library has any shared table.
func (f *variableFinder) addVariablesOf(fn *lua.LFunction, hasTables bool) {
	isNewCode := f.known[fn.Proto] == nil
	code := f.effectsOf(fn.Proto)
	f.mayChange = f.mayChange || (hasTables && code.stores)
	if isNewCode {
		for _, name := range code.names {
			f.mentions[name] = true
		}
	}
	for i, u := range fn.Upvalues {
		if !code.assigns[i] || !f.shared.HasUpvalue(u) || f.byUpvalue[u] != nil {
			continue
		}
		v := &variable{name: fn.Proto.DbgUpvalues[i], upvalue: u, initial: u.Value()}
		f.assigned = append(f.assigned, v)
		f.byUpvalue[u] = v
		f.mayChange = true
	}
}

// addReader records what a registered function uses but cannot change, and can therefore only expect from an earlier call.
//
// inTables are the functions that any table leads to. To avoid rejecting a correct library, addReader assumes that those functions may
// change things on behalf of the registered one, but that they read nothing for it.
func (f *variableFinder) addReader(r registration, inTables []*lua.LFunction) {
	closures, tables := f.reach([]lua.LValue{r.callback}, false)
	writers := closures
	if len(tables) > 0 {
		writers = append(writers, inTables...)
	}
	mayAssign := map[*lua.Upvalue]bool{}
	stores := false
	for _, fn := range writers {
		f.work += 1 + len(fn.Upvalues)
		code := f.effectsOf(fn.Proto)
		stores = stores || code.storesInOld
		for i, u := range fn.Upvalues {
			mayAssign[u] = mayAssign[u] || code.assigns[i]
		}
	}
	for _, fn := range closures {
		for _, u := range fn.Upvalues {
			if v := f.byUpvalue[u]; v != nil && !mayAssign[u] {
				v.reader = r.Name
			}
		}
	}
	if !stores && len(tables) > 0 {
		f.addTableReader(r.Name, closures, tables)
	}
}

// addTableReader records that a registered function, which consists of the given functions, only reads the given tables.
func (f *variableFinder) addTableReader(name string, closures []*lua.LFunction, tables []lua.LValue) {
	r := &reader{name: name, mentions: map[lua.LValue]bool{}}
	for _, fn := range closures {
		for _, name := range f.effectsOf(fn.Proto).names {
			f.work++
			r.mentions[name] = true
		}
	}
	for _, t := range tables {
		table := t.(*lua.LTable)
		f.tableReaders[table] = append(f.tableReaders[table], r)
	}
}

// readerOf returns the name of a registered function that cannot change a table but may read the given key in it, or "". A key that the
// library's code names is taken for the field of a record, which only the functions that name it read.
func (vs *variables) readerOf(table *lua.LTable, key lua.LValue) string {
	for _, r := range vs.tableReaders[table] {
		if r.mentions[key] || !vs.mentions[key] {
			return r.name
		}
	}
	return ""
}

// watch starts to record how a call uses the variables. It sets them to Go's nil, for which vm.State.RunSimple leaves the instruction to
// the main loop. So only the first read of a variable takes longer. The caller must call unwatch.
func (vs *variables) watch() {
	for _, v := range vs.assigned {
		v.use = variableUse{}
		v.upvalue.SetValue(nil)
	}
}

// unwatch gives the variables that the call has not used their values back.
func (vs *variables) unwatch() {
	for _, v := range vs.assigned {
		v.reveal()
	}
}

func (v *variable) reveal() {
	if v.upvalue.Value() == nil {
		v.upvalue.SetValue(v.initial)
	}
}

// beforeRead must be called before an upvalue is read outside of vm.State.RunSimple. next is the instruction that follows. vs may be nil.
func (vs *variables) beforeRead(u *lua.Upvalue, next uint32) {
	if vs == nil || u.Value() != nil {
		return
	}
	if v := vs.byUpvalue[u]; v != nil {
		v.reveal()
		v.use.readFirst = true
		v.use.compared = opcode(next) == lua.OP_EQ
	}
}

// beforeAssignment must be called before an upvalue is assigned. vs may be nil.
func (vs *variables) beforeAssignment(u *lua.Upvalue) {
	if vs == nil {
		return
	}
	if v := vs.byUpvalue[u]; v != nil {
		v.reveal()
		v.use.assignments++
	}
}

// accumulates reports whether the call has replaced a number after using it, as in "if x > highest then highest = x end". A cache that
// begins with a number compares it for equality instead, and a scratch counter is reset before it counts.
func (v *variable) accumulates() bool {
	return v.initial.Type() == lua.LTNumber && v.use.readFirst && !v.use.compared && v.use.assignments == 1
}
