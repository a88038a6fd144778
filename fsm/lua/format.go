package lua

import (
	"math"
	"strings"

	lua "github.com/yuin/gopher-lua"

	"github.com/redraftdb/redraft/fsm/lua/clib"
	"github.com/redraftdb/redraft/fsm/lua/internal/vm"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

func stringFormat(e *Engine, L *lua.LState) int {
	format := checkString(L, 1)
	var out []byte
	arg := 1
	for {
		plain, rest, more := strings.Cut(format, "%")
		e.countTemporary(L, 2*len(plain))
		out = bigcopy.Append(out, plain)
		if !more {
			break
		}
		if strings.HasPrefix(rest, "%") {
			e.countStepsLevel1(L, stepsOfDirective/4)
			out = bigcopy.Append(out, "%")
			format = rest[1:]
			continue
		}
		d, n := e.parseDirective(L, rest)
		format = rest[n:]
		arg++
		if arg > L.GetTop() {
			badArgument(L, arg, "no value")
		}
		e.countStepsLevel1(L, stepsOfDirective)
		s := e.formatValue(L, d, arg)
		e.countTemporary(L, 2*len(s))
		out = bigcopy.Append(out, s)
	}
	return e.push(L, vm.StringOf(out))
}

// parseDirective parses the conversion at the beginning of s, which is the text after a %. n is the number of bytes that it has read.
func (e *Engine) parseDirective(L *lua.LState, s string) (d clib.Conversion, n int) {
	for ; n < len(s) && strings.IndexByte("-+ #0", s[n]) >= 0; n++ {
		switch s[n] {
		case '-':
			d.Minus = true
		case '+':
			d.Plus = true
		case ' ':
			d.Space = true
		case '#':
			d.Alternate = true
		case '0':
			d.Zero = true
		}
	}
	if n > 5 {
		e.fail(L, "invalid format (repeated flags)")
	}
	digits := func() (value int) {
		for i := 0; i < 2 && n < len(s) && clib.IsDigit(s[n]); i++ {
			value = value*10 + int(s[n]-'0')
			n++
		}
		return value
	}
	d.Width = digits()
	d.Precision = -1
	if n < len(s) && s[n] == '.' {
		n++
		d.Precision = digits()
	}
	if n < len(s) && clib.IsDigit(s[n]) {
		e.fail(L, "invalid format (width or precision too long)")
	}
	if n < len(s) {
		d.Letter = s[n]
		n++
	}
	return d, n
}

func (e *Engine) formatValue(L *lua.LState, d clib.Conversion, arg int) string {
	switch d.Letter {
	case 'c':
		return d.Pad(string([]byte{byte(checkInt(L, arg))}))
	case 'd', 'i':
		return d.Int(clib.ToInt64(checkNumber(L, arg)))
	case 'o', 'u', 'x', 'X':
		return d.Uint(unsigned(checkNumber(L, arg)))
	case 'e', 'E', 'f', 'g', 'G':
		f := checkNumber(L, arg)
		if d.Precision > 15 || math.Abs(f) > 1e15 {
			e.countStepsLevel1(L, stepsOfDigits)
		}
		return d.Float(f)
	case 'q':
		s := checkString(L, arg)
		e.countScanning(L, s)
		return quote(s, e.limits)
	case 's':
		s := checkString(L, arg)
		if d.Precision >= 0 && len(s) > d.Precision {
			s = s[:d.Precision]
		}
		return d.Pad(s)
	}
	e.fail(L, "invalid option '%%%s' to 'format'", string(d.Letter))
	return ""
}

// unsigned converts a number to unsigned as C does.
func unsigned(f float64) uint64 {
	if f >= math.Exp2(63) && f < math.Exp2(64) {
		return uint64(f)
	}
	return uint64(clib.ToInt64(f))
}

// quote returns s as a Lua string literal, for %q. With Limits.Large it stops early once the result is so long that it will exceed the
// memory limit in stringFormat anyway.
func quote(s string, limits Limits) string {
	out := []byte{'"'}
	for s != "" && (!limits.Large || 2*int64(len(out)) <= limits.Memory) {
		n := min(len(s), pieceSize)
		out = bigcopy.Append(out, quoter.Replace(s[:n]))
		s = s[n:]
	}
	return vm.StringOf(bigcopy.Append(out, `"`))
}

var quoter = strings.NewReplacer(`"`, `\"`, `\`, `\\`, "\n", "\\\n", "\r", `\r`, "\x00", `\000`)
