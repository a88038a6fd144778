package lua

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	lua "github.com/yuin/gopher-lua"

	"github.com/redraftdb/redraft/fsm/reply"
)

// composer creates scripts from arbitrary bytes. Each byte selects a function, an operator or an operand.
type composer struct {
	functions []string
	choices   []byte
}

// next returns the next choice, a number less than n.
func (c *composer) next(n int) int {
	if len(c.choices) == 0 {
		return 0
	}
	b := c.choices[0]
	c.choices = c.choices[1:]
	return int(b) % n
}

// operands are the operands of operations: variables of the preparation, constants, and r, the result of the
// previous operation.
var operands = []string{
	"r", "s", "u", "digits", "spaces", "pattern", "format", "json", "array", "holes", "hash", "chain", "f", "co", "nil", "true",
	"0", "1", "-1", "2", "100", "7000", "1e5", "0.1", "1e300", "1.7976931348623157e308", "1.5e-323", "'%s'", "'a'", "''", "'.-b'", "'i'",
}

const preparation = `local size = %d
local s, u = string.rep('a', size), string.rep('a', size)
local digits, spaces, pattern, format = string.rep('1', size), string.rep(' ', size), string.rep('a?', size / 2), string.rep('%%d', size / 2)
local json = '[' .. string.rep('{"a":1},', size / 8) .. '1]'
local array, holes, hash, chain = {}, {}, {}, {f = type}
for i = 1, math.min(size, 2000) do array[i] = i holes[i] = i hash['k' .. i] = i end
for i = 2, math.min(size, 2000) do holes[i] = nil hash['k' .. i] = nil end
for i = 1, 50 do chain = setmetatable({}, {__index = chain, __newindex = chain}) end
local function f(...) return ... end
local co = coroutine.create(function(...) while true do coroutine.yield(...) end end)
local r
while true do
`

func (c *composer) operand() string { return operands[c.next(len(operands))] }

// statement returns a statement with one operation. Its errors are caught, so that the script continues.
func (c *composer) statement() string {
	binary := []string{"==", "~=", "<", "<=", "..", "+", "-", "*", "/", "%", "^", "and", "or"}
	expression := ""
	switch c.next(8) {
	case 0:
		expression = c.operand() + " " + binary[c.next(len(binary))] + " " + c.operand()
	case 1:
		expression = []string{"#", "- ", "not "}[c.next(3)] + c.operand()
	case 2:
		expression = "(" + c.operand() + ")[" + c.operand() + "]"
	case 3:
		return fmt.Sprintf("pcall(function() local t = %s t[%s] = %s end)", c.operand(), c.operand(), c.operand())
	case 4:
		return fmt.Sprintf("pcall(function() for k, v in pairs(%s) do r = k end end)", c.operand())
	default:
		call := "local ok ok, r = pcall(" + c.functions[c.next(len(c.functions))]
		for range c.next(5) {
			call += ", " + c.operand()
		}
		return call + ")"
	}
	return "pcall(function() r = " + expression + " end)"
}

// script returns a script that repeats up to 20 statements in an endless loop.
func (c *composer) script() string {
	source := fmt.Sprintf(preparation, 1<<c.next(17))
	for n := 0; len(c.choices) > 0 && n < 20; n++ {
		source += "do " + c.statement() + " end\n"
	}
	return source + "end"
}

// quietHost replies OK to every command.
type quietHost struct{ noHost }

func (quietHost) Call(_ [][]byte, out CommandReply) bool { out.Status("OK"); return true }

// FuzzCostlyScript searches for scripts that take much longer than their steps allow.
func FuzzCostlyScript(f *testing.F) {
	if testing.Short() {
		f.Skip("skipped with -short: the race detector takes time that is not counted")
	}
	e := NewEngine()
	functions := builtins(e)
	for i := range len(functions) {
		f.Add([]byte{16, 7, byte(i), 2, 1, 2, 7, byte(i), 3, 8, 17, 1})
	}
	for i := range 13 {
		f.Add([]byte{16, 0, 1, byte(i), 2})
		f.Add([]byte{16, 0, 25, byte(i), 26})
	}
	f.Add([]byte{16, 1, 9, 0, 2, 11, 28, 3, 8, 1, 2, 4, 10})
	f.Fuzz(func(t *testing.T, choices []byte) {
		c := composer{functions: functions, choices: choices}
		source := c.script()
		for range 3 { // because the garbage collector may run meanwhile
			if took := howCostly(t, e, source); took <= costlyMost {
				return
			}
		}
		t.Errorf("%d steps take more than %v\n%s", costlySteps, costlyMost, source)
	})
}

// costlySteps is the number of steps after which a composed script ends, and costlyMost the longest time that it
// may take. The limit is 50 times the normal time, because fuzzing instruments the binary, and machines may be
// busy.
const (
	costlySteps = 400_000
	costlyMost  = 50 * costlySteps * time.Second / StepsPerSecond
)

// howCostly returns the CPU time in which a script uses up its steps. It stops the script soon after costlyMost.
func howCostly(t *testing.T, e *Engine, source string) time.Duration {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	s, err := Compile([]byte(source), true)
	if err != nil {
		t.Fatalf("%v\n%s", err, source)
	}
	from := cpuTime(t)
	host := &killer{t: t, after: from + costlyMost}
	limits := Limits{Steps: costlySteps, Memory: 32 << 20, CountAll: true, CountRest: true, Portable: true, Large: true}
	e.Run(s, Call{Host: host, Limits: limits}, reply.Discard)
	return cpuTime(t) - from
}

// builtins returns the names of the functions in libraries that scripts can use.
func builtins(e *Engine) (names []string) {
	for name := range priceCases() {
		if library, _, ok := strings.Cut(name, "."); ok && e.globals.RawGetString(library) != lua.LNil {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

var costlyFor = flag.Duration("costly.for", 0, "how long TestCostliestScripts looks for costly scripts")

// TestCostliestScripts creates random scripts, and logs the ten that take longest for their steps.
func TestCostliestScripts(t *testing.T) {
	if *costlyFor == 0 {
		t.Skip("-costly.for is not set")
	}
	seed := uint64(time.Now().UnixNano())
	t.Logf("seed %d", seed)
	random := rand.New(rand.NewPCG(seed, 0))
	type find struct {
		took   time.Duration
		source string
	}
	var worst []find
	e := NewEngine()
	functions := builtins(e)
	for end := time.Now().Add(*costlyFor); time.Now().Before(end); {
		choices := make([]byte, 4+random.IntN(12))
		for i := range choices {
			choices[i] = byte(random.Uint32())
		}
		c := composer{functions: functions, choices: choices}
		source := c.script()
		worst = append(worst, find{min(howCostly(t, e, source), howCostly(t, e, source)), source})
		slices.SortFunc(worst, func(a, b find) int { return cmp.Compare(b.took, a.took) })
		worst = worst[:min(10, len(worst))]
	}
	for _, w := range worst {
		_, body, _ := strings.Cut(w.source, "while true do\n")
		size, _, _ := strings.Cut(w.source, "\n")
		t.Logf("%.1f times as long as its steps allow: %s\n%s",
			float64(w.took)/float64(costlySteps*time.Second/StepsPerSecond), size, body)
	}
}
