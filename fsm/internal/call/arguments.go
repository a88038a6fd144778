package call

import "github.com/redraftdb/redraft/fsm/value/number"

// Integer parses an integer argument, or answers with an error.
func (ctx *Context) Integer(arg []byte) (int64, bool) {
	n, ok := number.ParseInt(arg)
	if !ok {
		ctx.Out.Error(ErrNotInteger)
	}
	return n, ok
}

// AtLeast parses an integer that must not be less than minimum. If arg is invalid, it answers with errText as the error.
func (ctx *Context) AtLeast(minimum int64, arg []byte, errText string) (int, bool) {
	n, ok := number.ParseInt(arg)
	if !ok || n < minimum {
		ctx.Out.Error(errText)
		return 0, false
	}
	return int(n), true
}

// AddFloat adds the command's increment to a floating-point number, or answers with an error. The result is in
// ctx.Scratch.
func (ctx *Context) AddFloat(old *number.LongDouble, increment []byte) ([]byte, bool) {
	by, ok := number.ParseLongDouble(increment)
	if !ok {
		ctx.Out.Error(ErrNotFloat)
		return nil, false
	}
	sum, ok := old.Add(by)
	if !ok || sum.IsInf() {
		ctx.Out.Error(errNaN)
		return nil, false
	}
	ctx.Scratch = sum.Append(ctx.Scratch[:0])
	return ctx.Scratch, true
}
