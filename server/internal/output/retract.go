package output

// tentative is the state of a Buffer at BeginTentative, apart from the length of Buf.
type tentative struct {
	errors, refusals, times int
	overflowed              bool
}

// BeginTentative implements reply.Sink.
func (o *Buffer) BeginTentative() {
	o.Writer.BeginTentative()
	o.tentative = tentative{errors: o.Errors, refusals: len(o.Refusals), times: len(o.Times), overflowed: o.Overflowed}
}

// Retract implements reply.Sink.
func (o *Buffer) Retract() {
	o.Writer.Retract()
	o.Errors = o.tentative.errors
	o.Refusals = o.Refusals[:o.tentative.refusals]
	o.Times = o.Times[:o.tentative.times]
	o.Overflowed = o.tentative.overflowed
	o.forecast.elements = 0
}
