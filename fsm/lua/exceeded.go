package lua

import "cmp"

// An OverLimit is an error of compiling or loading that is due to a limit that Redis does not have.
type OverLimit struct{ Err error }

// Error returns the text of e.Err.
func (e OverLimit) Error() string { return e.Err.Error() }

// Unwrap returns e.Err.
func (e OverLimit) Unwrap() error { return e.Err }

// LimitError returns the error of the last run if that was stopped by one of its Limits, and otherwise an empty string. Unlike the
// run's reply, it does not say where the script was stopped.
func (e *Engine) LimitError() string { return e.limitError }

// Failed reports whether the last script that has run has raised or returned an error.
func (e *Engine) Failed() bool { return e.failed }

// noteLimitError sets the result of LimitError. It needs the Host, so it must be called before the run ends.
func (e *Engine) noteLimitError() {
	e.limitError = ""
	switch e.halted {
	case running, killed, abandoned, broken:
	default:
		e.limitError = cmp.Or(e.memoryError(), "ERR "+e.haltText())
	}
}

// BeginTentative implements reply.Sink. Only the reply to a transaction is tentative, and a script cannot run one.
func (*commandReply) BeginTentative() {}

// Retract implements reply.Sink.
func (*commandReply) Retract() { panic("lua: the reply to a script's command is retracted") }
