package lua

import (
	"cmp"
	"strings"

	lua "github.com/yuin/gopher-lua"

	"github.com/redraftdb/redraft/fsm/lua/clib"
	"github.com/redraftdb/redraft/fsm/lua/internal/vm"
	"github.com/redraftdb/redraft/fsm/reply"
)

// maxReplyDepth is the maximum nesting of tables in a reply, close to the limit of Lua's stack in Redis.
const maxReplyDepth = 7990

const errDepth = "ERR reached lua stack limit"

// writeReply writes the value that a script returned. It counts the cost of the whole reply first, so that a reply that exceeds a limit
// is not written partially. A table that contains itself can produce such a reply.
func (e *Engine) writeReply(v lua.LValue, out reply.Sink) {
	e.temporaryBytes = 0
	if e.countReply(v, 0) {
		e.writeValue(v, 0, out)
	} else {
		out.Error(cmp.Or(e.memoryError(), "ERR "+e.haltText()))
	}
}

// countReplyElement counts an element of a reply, and reports whether the run may continue.
func (e *Engine) countReplyElement(steps, bytes int) bool {
	e.steps -= int64(steps)
	e.temporaryBytes += int64(bytes)
	if e.temporaryBytes > e.limits.Memory {
		e.halted = tooLarge
		e.neededBytes = e.temporaryBytes
		return false
	}
	return e.steps >= e.checkpoint || e.mayContinue()
}

// countReplyString is like countReplyElement, but for a string. Each occurrence counts, because a reply may repeat a string.
func (e *Engine) countReplyString(s string) bool {
	if !e.limits.CountAll {
		return e.countReplyElement(0, 0)
	}
	return e.countReplyElement(stepsOfElement+len(s)/bytesPerStep, stringSize+len(s))
}

// countReply counts each element of a reply, and reports whether the run may continue.
func (e *Engine) countReply(v lua.LValue, depth int) bool {
	e.steps--
	if s, ok := v.(lua.LString); ok {
		return e.countReplyString(string(s))
	}
	bytes := 0
	if e.limits.Large { // a script that only reads has no limit on steps, so the memory limit must bound its reply
		bytes = 2 * valueSize
	}
	t, isTable := v.(*lua.LTable)
	fits := e.countReplyElement(0, bytes)
	if !fits || !isTable || depth >= maxReplyDepth {
		return fits
	}
	if !e.countReplyText(t) {
		return false
	}
	if inner, ok := vm.Field(t, "map").(*lua.LTable); ok {
		return e.countReplyKeys(inner, depth, true)
	}
	if inner, ok := vm.Field(t, "set").(*lua.LTable); ok {
		return e.countReplyKeys(inner, depth, false)
	}
	for i := 1; ; i++ {
		element := t.RawGetInt(i)
		if element == lua.LNil {
			return true
		}
		if !e.countReply(element, depth+1) {
			return false
		}
	}
}

// countReplyText counts the text in a table that represents a status, an error, or another single value.
func (e *Engine) countReplyText(t *lua.LTable) bool {
	if !e.limits.CountAll {
		return true
	}
	e.steps -= stepsOfElement
	if inner, ok := vm.Field(t, "verbatim_string").(*lua.LTable); ok {
		t = inner
	}
	for _, name := range []string{"err", "ok", "big_number", "string"} {
		if s, ok := vm.Field(t, name).(lua.LString); ok && !e.countReplyString(string(s)) {
			return false
		}
	}
	return e.countReplyElement(0, 0)
}

// countReplyKeys counts the keys of a map or set, and its values too if withValues is set. It reports whether the run may continue.
func (e *Engine) countReplyKeys(t *lua.LTable, depth int, withValues bool) bool {
	if e.limits.CountAll {
		in := vm.TableOf(t)
		e.steps -= 2 * int64(len(in.Array)/visitedValuesPerStep+in.Keys())
	}
	for k, v := range vm.All(t) {
		if !e.countReply(k, depth+1) || (withValues && !e.countReply(v, depth+1)) {
			return false
		}
	}
	return true
}

func (e *Engine) writeValue(v lua.LValue, depth int, out reply.Sink) {
	switch v := v.(type) {
	case lua.LString:
		out.Text(string(v))
	case lua.LNumber:
		out.Int(clib.ToInt64(float64(v)))
	case lua.LBool:
		switch {
		case e.protocol == 3:
			out.Bool(bool(v))
		case bool(v):
			out.Int(1)
		default:
			out.Null()
		}
	case *lua.LTable:
		if depth >= maxReplyDepth {
			out.Error(errDepth)
			return
		}
		e.writeTable(v, depth, out)
	default:
		out.Null()
	}
}

// writeTable writes a table. A table with one of the special fields (err, ok, double, map and so on) becomes the type of reply that the
// field stands for. Any other table becomes an array.
func (e *Engine) writeTable(t *lua.LTable, depth int, out reply.Sink) {
	if text, ok := vm.Field(t, "err").(lua.LString); ok {
		if depth == 0 {
			e.failed = true
			e.reportRepeated(t, string(text))
		}
		out.Error(string(text))
		return
	}
	if text, ok := vm.Field(t, "ok").(lua.LString); ok {
		out.Status(replaceLineEnds(string(text)))
		return
	}
	if n, ok := vm.Field(t, "double").(lua.LNumber); ok {
		e.writeDouble(float64(n), out)
		return
	}
	if n, ok := vm.Field(t, "big_number").(lua.LString); ok {
		out.BigNumber(replaceLineEnds(string(n)))
		return
	}
	if inner, ok := vm.Field(t, "verbatim_string").(*lua.LTable); ok {
		format, ok1 := vm.Field(inner, "format").(lua.LString)
		text, ok2 := vm.Field(inner, "string").(lua.LString)
		if ok1 && ok2 {
			out.Verbatim(string(format), string(text))
			return
		}
	}
	if inner, ok := vm.Field(t, "map").(*lua.LTable); ok {
		out.Map(numKeys(inner))
		for k, v := range vm.All(inner) {
			e.writeValue(k, depth+1, out)
			e.writeValue(v, depth+1, out)
		}
		return
	}
	if inner, ok := vm.Field(t, "set").(*lua.LTable); ok {
		out.Set(numKeys(inner))
		for k := range vm.All(inner) {
			e.writeValue(k, depth+1, out)
		}
		return
	}
	n := 0
	for t.RawGetInt(n+1) != lua.LNil {
		n++
	}
	out.Array(n)
	for i := range n {
		e.writeValue(t.RawGetInt(i+1), depth+1, out)
	}
}

// writeDouble writes a number with as many digits as the configured redis-version would.
func (e *Engine) writeDouble(f float64, out reply.Sink) {
	if e.dialect.Scripts.ShortNumbers {
		out.Decimal(e.dialect.AppendDouble(make([]byte, 0, argumentSize), f))
	} else {
		out.Double(f)
	}
}

// numKeys returns the number of keys of a table.
func numKeys(t *lua.LTable) (n int) {
	for range vm.All(t) {
		n++
	}
	return n
}

// replaceLineEnds replaces CR and LF with spaces.
func replaceLineEnds(s string) string {
	return lineEnds.Replace(s)
}

var lineEnds = strings.NewReplacer("\r", " ", "\n", " ")

// errorText returns the error reply for a script that has raised an error. name is the name of the script or function.
func (e *Engine) errorText(object lua.LValue, name string) string {
	text := "ERR unknown error"
	switch v := object.(type) {
	case lua.LString:
		text = vm.Join("ERR ", string(v))
	case lua.LNumber:
		text = "ERR " + formatNumber(float64(v))
	case *lua.LTable:
		if s, ok := vm.Field(v, "err").(lua.LString); ok {
			text = string(s)
		}
	case lua.LBool, *lua.LNilType:
		text = "ERR " + v.String()
	}
	if e.errorPlace.source != "" {
		text = vm.Join(text, " script: "+name+", on @"+e.errorPlace.source+":"+formatNumber(float64(e.errorPlace.line))+".")
	}
	return text
}

// reportRepeated calls Host.ErrorRepeated if the script's reply is a command's error, which is already in the Host's statistics.
func (e *Engine) reportRepeated(object lua.LValue, text string) {
	if t, ok := object.(*lua.LTable); ok && vm.Field(t, errorCountedField) == lua.LTrue {
		e.host.ErrorRepeated(text)
	}
}
