package call

// MicrosPerMilli converts between the clock, which counts ms, and the times of single commands, which count µs.
const MicrosPerMilli = 1000

// IsLate reports whether the clock had passed the millisecond of the command's arrival before the command's turn came. That happens if the
// command was held up before it reached the leader, while other clients went on.
func (ctx *Context) IsLate() bool {
	return ctx.State.SampleTime != 0 && ctx.State.SampleTime < ctx.Now
}

// ArrivalAfter returns the time for a record that a late command (IsLate) appends to a key, in ms since the epoch. previous is the time of
// the key's newest record. The result is the first millisecond since the command's arrival that is later than previous, but at most ctx.Now.
func (ctx *Context) ArrivalAfter(previous int64) int64 {
	if previous >= ctx.Now {
		return ctx.Now
	}
	at := max(ctx.State.SampleTime, previous+1)
	if ctx.Result.Effects.Wanted {
		ctx.Result.Effects.Clock = at
	}
	return at
}
