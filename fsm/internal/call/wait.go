package call

import (
	"math"
	"slices"

	"github.com/redraftdb/redraft/fsm/blocked"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/value/number"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// Waiting is what the machine and a blocking command tell each other; see Context.Await.
type Waiting struct {
	Item   []byte          // the command's item
	Origin *logitem.Origin // the client that may wait; nil if the command must not wait
	Ready  []byte          // for a command that has waited: the key that is ready
	Served bool            // the key had something for the command
	Retry  int64           // if not Served: when to try again even if the key is unchanged, in ms since the epoch; 0 for never
}

// A Reader is a command that waits and changes no data, such as XREAD BLOCK. Only the client's node knows of it; see Host.Follow.
type Reader interface {
	// Keys returns the keys that the command waits for.
	Keys() [][]byte
	// Timeout returns how long the command waits, in ms; 0 for no limit.
	Timeout() int64
	// Serve answers the command from its i-th key and returns true, or returns false if the key has nothing for it.
	Serve(ctx *Context, i int) bool
	// Resume returns a copy of the command's arguments with which it can be sent again without missing anything.
	Resume(args [][]byte) [][]byte
}

// A Wait says what a blocking command waits for.
type Wait struct {
	Keys     [][]byte
	Type     keyspace.Type         // the type of value that the command can use
	Timeout  int64                 // ms; 0 for none
	Serve    func(key []byte) bool // answers the command and returns true, or returns false if the key has nothing for it
	NeedsKey bool                  // see blocked.Command
	Retry    int64                 // see blocked.Command
	Empty    func(out reply.Sink)  // answers a command that must not wait; nil for NullArray
}

// Await answers a blocking command from the first key that has something for it. If there is none, the command waits. A command
// that has waited is run again when one of its keys is ready (ctx.Waiting.Ready).
func (ctx *Context) Await(w Wait) {
	if ctx.Waiting.Ready != nil {
		ctx.Waiting.Served = ctx.serveReady(w)
		return
	}
	for _, key := range w.Keys {
		if w.Serve(key) {
			return
		}
	}
	ctx.Block(w)
}

// serveReady answers a command that has waited, and returns true, if the ready key has something for it.
func (ctx *Context) serveReady(w Wait) bool {
	if ref, found := ctx.LookupWrite(ctx.Waiting.Ready); !found || ref.Type() != w.Type {
		return false
	}
	if ctx.Dialect().Collections.RerunsBlocked {
		return slices.ContainsFunc(w.Keys, w.Serve)
	}
	return w.Serve(ctx.Waiting.Ready)
}

// Block makes a blocking command wait. If the command is not allowed to wait, Block answers it immediately.
func (ctx *Context) Block(w Wait) {
	if ctx.Waiting.Origin == nil {
		if w.Empty != nil {
			w.Empty(ctx.Out)
		} else {
			ctx.Out.NullArray()
		}
		return
	}
	if ctx.CountsAllWork() {
		if !ctx.State.Blocked.HasRoom(len(w.Keys), len(ctx.Waiting.Item)) {
			ctx.Out.Error(ctx.errManyWait(len(w.Keys)))
			return
		}
		ctx.Spend(WorkStore * int64(len(w.Keys)))
	}
	c := &blocked.Command{Origin: *ctx.Waiting.Origin, Item: bigcopy.Clone(ctx.Waiting.Item), NeedsKey: w.NeedsKey, Retry: w.Retry}
	for _, key := range w.Keys {
		c.Keys = append(c.Keys, blocked.Key{DB: ctx.DBNumber, Name: bigcopy.String(key)})
	}
	if w.Timeout > 0 {
		c.Deadline = ctx.Now + min(w.Timeout, math.MaxInt64-ctx.Now)
	}
	ctx.State.Blocked.Add(c)
}

// Timeout parses a timeout in seconds and returns it in ms. If arg is invalid, it answers with an error.
func (ctx *Context) Timeout(arg []byte) (ms int64, ok bool) {
	if ctx.Waiting.Ready != nil {
		return 0, true // the command already has its deadline, and must not fail because the clock or redis-version has changed
	}
	ranged := ctx.Dialect().Collections.TimeoutRange
	seconds, numeric := number.ParseFloat(arg)
	if !numeric && ranged {
		seconds, numeric = parseExtreme(arg)
	}
	ceiling := math.Ceil(seconds * 1000)
	switch {
	case !numeric:
		ctx.Out.Error(errTimeout)
	case ranged && ceiling >= float64(math.MaxInt64-ctx.Now):
		ctx.Out.Error(ErrTimeoutRange)
	case ceiling < 0 || ceiling >= 1<<63: // Redis gets -2^63 when the conversion overflows
		ctx.Out.Error(ErrTimeoutNegative)
	default:
		return int64(ceiling), true
	}
	return 0, false
}

// parseExtreme parses a number that fits into a long double, but not into a double. It returns an infinity, or, for a tiny number, the
// smallest nonzero double with the same sign.
func parseExtreme(arg []byte) (f float64, ok bool) {
	if _, ok := number.ParseLongDouble(arg); !ok {
		return 0, false
	}
	f, _ = number.Strtod(arg)
	return math.Copysign(max(math.Abs(f), math.SmallestNonzeroFloat64), f), true
}
