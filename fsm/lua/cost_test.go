package lua

import (
	"fmt"
	"maps"
	"runtime"
	"slices"
	"testing"
	"time"

	lua "github.com/yuin/gopher-lua"
	"golang.org/x/sys/unix"

	"github.com/redraftdb/redraft/fsm/reply"
)

// cpuTime returns the CPU time of the current thread, which other processes on the machine do not affect.
func cpuTime(t testing.TB) time.Duration {
	var used unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &used); err != nil {
		t.Fatal(err)
	}
	return time.Duration(used.Nano())
}

// price is the CPU time of an operation, and the number of steps that it counted.
type price struct {
	cpu   time.Duration
	steps int64
}

// measurePrice measures an operation. It repeats the operation, but not its preparation, until the time is long
// enough to be measured.
func measurePrice(t testing.TB, e *Engine, limits Limits, prepare, operation string) price {
	t.Helper()
	const enough = time.Millisecond
	source := fmt.Sprintf("%s for i = 1, redis.call('mark') do %s end redis.call('mark')", prepare, operation)
	s, err := Compile([]byte(source), true)
	if err != nil {
		t.Errorf("%.100s | %.100s: %v", prepare, operation, err)
		return price{}
	}
	for times := 1; ; {
		var marks []price
		host := &fakeHost{call: func(args [][]byte, out CommandReply) bool {
			if string(args[0]) != "mark" {
				replyOfSize(args, out)
				return true
			}
			marks = append(marks, price{cpuTime(t), e.steps})
			out.Int(int64(times))
			return true
		}}
		var out reply.Recorder
		e.Run(s, Call{Host: host, Limits: limits}, &out)
		if len(marks) != 2 {
			t.Errorf("%.100s | %.100s\n%.300s", prepare, operation, out.String())
			return price{}
		}
		p := price{marks[1].cpu - marks[0].cpu, marks[0].steps - marks[1].steps}
		if p.cpu >= enough || times > 1<<22 {
			return p
		}
		times *= int(min(64, 1+enough/max(1, p.cpu))) // few attempts, because each repeats the preparation
	}
}

// maxPriceRatio is the maximum ratio of an operation's time to the time of its steps. The goal is 3. The rest allows
// for busy machines. An operation that counts no steps exceeds even this value by far.
const maxPriceRatio = 20

// TestEverythingCounts measures all built-in functions and instructions with small and large operands. It fails if
// one of them takes much longer than the steps that it counts, because a script could block all nodes with it.
func TestEverythingCounts(t *testing.T) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	e := NewEngine()
	limits := Limits{Steps: 1 << 40, Memory: 1 << 30, CountAll: true, CountRest: true, Portable: true, Large: true}
	unit := func() float64 {
		e := NewEngine()
		threadOf(e.main).singleStep = true // simple instructions take much less than the time of a step
		p := measurePrice(t, e, limits, "local n = 0", "n = n + 1")
		return float64(p.cpu) / float64(p.steps)
	}()
	t.Logf("a step of a plain loop takes %.1f ns", unit)
	cases := priceCases()
	for _, name := range slices.Sorted(maps.Keys(cases)) {
		for _, c := range cases[name] {
			times := 0.0
			for range 3 { // use the lowest ratio, because the garbage collector may run meanwhile
				p := measurePrice(t, e, limits, c[0], c[1])
				ratio := float64(p.cpu) / float64(p.steps) / unit
				if times == 0 || ratio < times {
					times = ratio
				}
				if times < maxPriceRatio/4 {
					break
				}
			}
			if times > maxPriceRatio {
				t.Errorf("%s takes %.0f times as long as its steps allow: %.100s | %.100s", name, times, c[0], c[1])
			} else if times > 5 {
				t.Logf("%s: %.1f times: %.60s | %.60s", name, times, c[0], c[1])
			}
		}
	}
}

// TestEverythingIsMeasured checks that TestEverythingCounts covers all functions that a script can reach, and all
// instructions.
func TestEverythingIsMeasured(t *testing.T) {
	t.Parallel()
	e := NewEngine()
	cases := priceCases()
	wanted := map[string]bool{}
	var walk func(path string, table *lua.LTable)
	walk = func(path string, table *lua.LTable) {
		for k, v := table.Next(lua.LNil); k != lua.LNil; k, v = table.Next(k) {
			switch v := v.(type) {
			case *lua.LFunction:
				wanted[path+"."+k.String()] = true
			case *lua.LTable:
				if v != e.globals {
					walk(k.String(), v)
				}
			}
		}
	}
	walk("_G", e.globals)
	walk("string", e.stringMetatable.RawGetString("__index").(*lua.LTable))
	if len(instructions) != lua.OP_NOP+1 {
		t.Errorf("the interpreter has %d instructions, the test has names for %d", lua.OP_NOP+1, len(instructions))
	}
	for op, name := range instructions {
		if name == "" {
			t.Errorf("instruction %d has no name in the test", op)
		}
		if !constantTime[name] {
			wanted[name] = true
		}
	}
	for name := range wanted {
		if len(cases[name]) == 0 {
			t.Errorf("%s has no case in priceCases: measure it with the largest operands that it takes", name)
		}
	}
	for name := range cases {
		if !wanted[name] {
			t.Errorf("priceCases has %s, which does not exist", name)
		}
	}
}

// instructions contains the names of the interpreter's instructions.
var instructions = [...]string{
	lua.OP_MOVE: "MOVE", lua.OP_MOVEN: "MOVEN", lua.OP_LOADK: "LOADK", lua.OP_LOADBOOL: "LOADBOOL", lua.OP_LOADNIL: "LOADNIL",
	lua.OP_GETUPVAL: "GETUPVAL", lua.OP_GETGLOBAL: "GETGLOBAL", lua.OP_GETTABLE: "GETTABLE", lua.OP_GETTABLEKS: "GETTABLEKS",
	lua.OP_SETGLOBAL: "SETGLOBAL", lua.OP_SETUPVAL: "SETUPVAL", lua.OP_SETTABLE: "SETTABLE", lua.OP_SETTABLEKS: "SETTABLEKS",
	lua.OP_NEWTABLE: "NEWTABLE", lua.OP_SELF: "SELF", lua.OP_ADD: "ADD", lua.OP_SUB: "SUB", lua.OP_MUL: "MUL", lua.OP_DIV: "DIV",
	lua.OP_MOD: "MOD", lua.OP_POW: "POW", lua.OP_UNM: "UNM", lua.OP_NOT: "NOT", lua.OP_LEN: "LEN", lua.OP_CONCAT: "CONCAT",
	lua.OP_JMP: "JMP", lua.OP_EQ: "EQ", lua.OP_LT: "LT", lua.OP_LE: "LE", lua.OP_TEST: "TEST", lua.OP_TESTSET: "TESTSET",
	lua.OP_CALL: "CALL", lua.OP_TAILCALL: "TAILCALL", lua.OP_RETURN: "RETURN", lua.OP_FORLOOP: "FORLOOP", lua.OP_FORPREP: "FORPREP",
	lua.OP_TFORLOOP: "TFORLOOP", lua.OP_SETLIST: "SETLIST", lua.OP_CLOSE: "CLOSE", lua.OP_CLOSURE: "CLOSURE", lua.OP_VARARG: "VARARG",
	lua.OP_NOP: "NOP",
}

// constantTime contains the instructions whose time does not depend on their operands.
var constantTime = map[string]bool{
	"MOVE": true, "LOADK": true, "LOADBOOL": true, "GETUPVAL": true, "SETUPVAL": true, "NOT": true, "JMP": true, "TEST": true,
	"TESTSET": true, "FORLOOP": true, "FORPREP": true, "TFORLOOP": true, "NOP": true,
}
