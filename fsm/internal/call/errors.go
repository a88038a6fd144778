package call

import (
	"bytes"
	"fmt"
	"strings"

	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// Errors shared by several kinds of commands. The errors in this file, and in the errors.go of each command family, use Redis' exact
// wording, because clients compare the text. Exceptions are noted in comments.
const (
	ErrWrongType   = "WRONGTYPE Operation against a key holding the wrong kind of value"
	ErrSyntax      = "ERR syntax error"
	ErrNotInteger  = "ERR value is not an integer or out of range"
	ErrNotFloat    = "ERR value is not a valid float"
	ErrOverflow    = "ERR increment or decrement would overflow"
	errNaN         = "ERR increment would produce NaN or Infinity"
	ErrNoSuchKey   = "ERR no such key"
	ErrDBIndex     = "ERR DB index is out of range"
	errCursor      = "ERR invalid cursor"
	ErrNotPositive = "ERR value is out of range, must be positive"
	ErrOutOfRange  = "ERR value is out of range"
	ErrNumKeys     = "ERR numkeys should be greater than 0"
	ErrCount       = "ERR count should be greater than 0"
	ErrTooManyKeys = "ERR Number of keys can't be greater than number of args"
	ErrLimit       = "ERR LIMIT can't be negative"
)

// Errors of blocking commands. Redis does not have ErrManyWait.
const (
	errTimeout         = "ERR timeout is not a float or out of range"
	ErrManyWait        = "ERR clients wait for too many keys already: for 500,000 of them, or with commands of 256 MB"
	ErrTimeoutNegative = "ERR timeout is negative"
	ErrTimeoutRange    = "ERR timeout is out of range"
)

// errManyWait returns ErrManyWait. From LevelSizes on, it appends the size of the command.
func (ctx *Context) errManyWait(keys int) string {
	if !ctx.HasLevelSizes() {
		return ErrManyWait
	}
	return fmt.Sprintf("%s. This command would add %d keys and %d bytes", ErrManyWait, keys, len(ctx.Waiting.Item))
}

// ErrManyDrawn is the error for a request to draw more than MaxDrawn random elements. Redis does not have it.
func ErrManyDrawn(ctx *Context, n int64) string {
	if !ctx.HasLevelSizes() {
		return ErrOutOfRange
	}
	return fmt.Sprintf("%s: %d elements, and the limit is %d", ErrOutOfRange, n, MaxDrawn)
}

// ErrScriptForbidden is the error for a command that scripts must not call.
const ErrScriptForbidden = "ERR This Redis command is not allowed from script"

// ErrOtherGroup is the error for a command that needs a database of another group. Redis does not have it.
const ErrOtherGroup = "ERR Database 0 cannot be used together with other databases in a spread cluster"

// ErrArity is the error for a number of arguments that the usage line allows, but the command does not.
func ErrArity(name string) string {
	return "ERR wrong number of arguments for '" + name + "' command"
}

// ErrBetween is the error for an integer out of range.
func ErrBetween(low, high int64) string {
	return fmt.Sprintf("ERR value is out of range, value must between %d and %d", low, high)
}

// ErrExpire is the error for a deadline that is too large.
func ErrExpire(name string) string {
	return "ERR invalid expire time in '" + name + "' command"
}

// ErrSubcommand is the error for invalid arguments of a subcommand.
func ErrSubcommand(ctx *Context) string {
	const maxQuoted = 128 // maximum bytes of the subcommand's name to quote
	word := Quoted(ctx.Args[1])
	return "ERR unknown subcommand or wrong number of arguments for '" + word[:min(len(word), maxQuoted)] +
		"'. Try " + strings.ToUpper(string(ctx.Args[0])) + " HELP."
}

// Quoted returns an argument in the form that error messages quote: cut off at the first zero byte.
func Quoted(arg []byte) string {
	text, _, _ := bytes.Cut(arg, []byte{0})
	return bigcopy.String(text)
}
