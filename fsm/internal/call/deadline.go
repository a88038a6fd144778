package call

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// HasExpired reports whether a key has expired. Commands treat it as absent.
func (ctx *Context) HasExpired(ref keyspace.Ref) bool {
	return ctx.State.HasExpired(ref) && !ctx.FindsExpired()
}

// FindsExpired reports whether the command treats expired keys and fields like any others, for as long as they are not deleted.
func (ctx *Context) FindsExpired() bool {
	return ctx.Parameters.AccessExpired || ctx.copiesOtherServer()
}

// copiesOtherServer reports whether the command replays a write from another server. In that case, that server's clock decides what
// expires.
func (ctx *Context) copiesOtherServer() bool {
	return ctx.State.Foreign || (ctx.Access.Imports && ctx.Parameters.ImportMode)
}

// HasPassed reports whether a deadline that a command is about to set has already passed, so that the key or the field should be deleted
// instead. A command that replays a write from another server stores even a past deadline, unless it is 0 or negative, which cannot be
// stored.
func (ctx *Context) HasPassed(at int64) bool {
	return at <= ctx.Now && !(ctx.copiesOtherServer() && at > 0)
}

// FieldExpiryTime returns the time against which the deadlines of fields are checked. It is 0 if FindsExpired is true, so that
// no field has expired; see value.Hash.HideExpired.
func (ctx *Context) FieldExpiryTime() int64 {
	if ctx.FindsExpired() {
		return 0
	}
	return ctx.Now
}

// RemainingTTL returns the time until a deadline, in ms, according to this node's clock. It is never negative, because the key still
// exists.
func (ctx *Context) RemainingTTL(at int64) int64 { return max(0, at-ctx.Now-ctx.Elapsed) }

// TimeUnit returns the option EX, PX, EXAT or PXAT in upper case, or an empty string if word is none of them.
func TimeUnit(word []byte) string {
	for _, u := range []string{"EX", "PX", "EXAT", "PXAT"} {
		if command.IsWord(word, u) {
			return u
		}
	}
	return ""
}

// ExpireOptions are the conditions NX, XX, GT and LT.
type ExpireOptions struct{ nx, xx, gt, lt bool }

// Parse parses the options. If they are invalid, problem is the error to answer with.
func (o *ExpireOptions) Parse(args [][]byte) (problem string) {
	for _, a := range args {
		switch {
		case command.IsWord(a, "NX"):
			o.nx = true
		case command.IsWord(a, "XX"):
			o.xx = true
		case command.IsWord(a, "GT"):
			o.gt = true
		case command.IsWord(a, "LT"):
			o.lt = true
		default:
			return bigcopy.Concat("ERR Unsupported option ", bigcopy.String(a))
		}
	}
	if o.nx && (o.xx || o.gt || o.lt) {
		return "ERR NX and XX, GT or LT options at the same time are not compatible"
	}
	if o.gt && o.lt {
		return "ERR GT and LT options at the same time are not compatible"
	}
	return ""
}

// Allow reports whether the conditions allow changing a deadline from oldDeadline to newDeadline. oldDeadline is 0 for a key without a
// deadline, which counts as later than any deadline.
func (o *ExpireOptions) Allow(oldDeadline, newDeadline int64) bool {
	if oldDeadline == 0 {
		return !o.xx && !o.gt
	}
	switch {
	case o.nx, o.gt && newDeadline <= oldDeadline, o.lt && newDeadline >= oldDeadline:
		return false
	}
	return true
}
